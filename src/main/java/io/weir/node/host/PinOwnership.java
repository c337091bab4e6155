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

    /** Whether nothing is pinned at this path. Root may have created an empty directory there before Weir started. */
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

    /** @throws IllegalStateException if another node uses the pin directory */
    public static PinOwnership acquire(Path path) {
        return new PinOwnership(path, PinLock.acquire(path), !isEmpty(path));
    }

    public void release(boolean detach) {
        try {
            if (detach && Files.exists(path)) {
                Detach.everythingUnder(path);
            }
        } finally {
            lock.close();
        }
    }

    public void undoStart() {
        release(!isAdopted);
    }
}
