package io.weir.node.host;

import io.weir.model.Settings;
import java.nio.file.Path;
import java.util.Optional;

/** The directory for what outlives a reboot: systemd's state directory, or the same default path without systemd. */
public final class StateDirectory {

    private StateDirectory() {}

    /** Each data path of a host is a node of its own, so it has its own files. */
    public static Path file(String name, Path pinPath) {
        Path directory = Optional.ofNullable(System.getenv("STATE_DIRECTORY"))
                .map(Path::of)
                .orElse(Path.of("/var/lib/weir"));
        return directory.resolve(
                pinPath.equals(Settings.DEFAULT.pinPath())
                        ? name
                        : "%s-%08x".formatted(name, PinLock.position(pinPath)));
    }
}
