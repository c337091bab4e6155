package io.weir.node.host;

import io.weir.model.Settings;
import java.nio.file.Path;

/** The directory for files that survive a reboot: systemd's state directory, or /var/lib/weir. */
public final class StateDirectory {

    private StateDirectory() {}

    /**
     * Returns the path of a state file. Several nodes can run on one host, each with its own BPF pin path. To keep
     * their files apart, a hash of the pin path is appended to the file name, unless the pin path is the default.
     */
    public static Path file(String name, Path pinPath) {
        Path directory = Path.of(System.getenv().getOrDefault("STATE_DIRECTORY", "/var/lib/weir"));
        boolean isDefault = pinPath.equals(Settings.DEFAULT.pinPath());
        return directory.resolve(isDefault ? name : "%s-%08x".formatted(name, PinLock.position(pinPath)));
    }
}
