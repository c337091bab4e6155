package io.weir.node.host;

import io.weir.dataplane.attach.Detach;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * Exclusive use of the pinned data path by one node, from its start until it stops.
 *
 * @param isAdopted whether a data path was already pinned when this process started
 */
public record PinOwnership(Path path, PinLock lock, boolean isAdopted) {

    /** Whether the pin directory is missing or empty. Root may create an empty one before the service starts. */
    public static boolean isEmpty(Path path) {
        if (!Files.isDirectory(path)) {
            return !Files.exists(path);
        }
        try (Stream<Path> pins = Files.list(path)) {
            return pins.findAny().isEmpty();
        } catch (IOException unreadable) {
            return false;
        }
    }

    /** Locks the pin directory. Throws IllegalStateException if another node uses it. */
    public static PinOwnership acquire(Path path) {
        return new PinOwnership(path, PinLock.acquire(path), !isEmpty(path));
    }

    /** Unlocks the pin directory. The data path keeps forwarding, unless {@code detach} is true. */
    public void release(boolean detach) {
        try {
            if (detach && Files.exists(path)) {
                Detach.everythingUnder(path);
            }
        } finally {
            lock.close();
        }
    }

    /** Unlocks the pin directory after a failed start. Removes the data path if this start created it. */
    public void undoStart() {
        release(!isAdopted);
    }
}
