package io.weir.node.host;

import io.weir.model.Settings;
import java.nio.file.Path;

/** The directory for files that survive a reboot: systemd's $STATE_DIRECTORY if set, otherwise /var/lib/weir. */
public final class StateDirectory {

    private StateDirectory() {}

    /** Returns a state file's path. If the node has a custom pin path, a hash of it makes the file name unique. */
    public static Path file(String name, Path pinPath) {
        Path directory = Path.of(System.getenv().getOrDefault("STATE_DIRECTORY", "/var/lib/weir"));
        boolean isDefault = pinPath.equals(Settings.DEFAULT.pinPath());
        return directory.resolve(isDefault ? name : "%s-%08x".formatted(name, PinLock.pathHash(pinPath)));
    }
}
