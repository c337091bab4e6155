package io.weir.node.host;

import io.weir.model.Settings;
import java.nio.file.Path;

/** The directory for files that survive a reboot: systemd's $STATE_DIRECTORY if set, otherwise /var/lib/weir. */
public final class StateDirectory {

    private StateDirectory() {}

    /** Returns a state file's path. A custom BPF pin path is hashed into the name, so nodes can share a host. */
    public static Path file(String name, Path pinPath) {
        Path directory = Path.of(System.getenv().getOrDefault("STATE_DIRECTORY", "/var/lib/weir"));
        boolean isDefault = pinPath.equals(Settings.DEFAULT.pinPath());
        return directory.resolve(isDefault ? name : "%s-%08x".formatted(name, PinLock.position(pinPath)));
    }
}
