package io.weir.node.host;

import io.weir.model.Settings;
import java.nio.file.Path;

/** The directory for files that survive a reboot: systemd's state directory, or /var/lib/weir. */
public final class StateDirectory {

    private StateDirectory() {}

    /**
     * Several nodes can run on one host, each with its own BPF pin path. A hash of that path keeps their files apart.
     */
    public static Path file(String name, Path pinPath) {
        Path directory = Path.of(System.getenv().getOrDefault("STATE_DIRECTORY", "/var/lib/weir"));
        boolean isDefault = pinPath.equals(Settings.DEFAULT.pinPath());
        return directory.resolve(isDefault ? name : "%s-%08x".formatted(name, PinLock.position(pinPath)));
    }
}
