// SPDX-License-Identifier: Apache-2.0
package io.weir.node.reload;

import io.weir.config.Changes;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Plural;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** The changes by an API that are not in the node's file, and that the next reload or start undoes. Revisions have none. */
public final class UnsavedChanges {

    private final Supplier<Desired> running;
    private Optional<Desired> file = Optional.empty();
    private Optional<Desired> compared = Optional.empty();
    private List<Change> changes = List.of();
    private boolean isReloading;

    UnsavedChanges(Supplier<Desired> running) {
        this.running = running;
    }

    /** The file has been applied. */
    public synchronized void read(Desired desired) {
        file = Optional.of(desired).filter(_ -> !desired.settings().revisions());
        compared = Optional.empty();
    }

    /** While a file is being applied, the node differs from the last one by no API's doing. */
    synchronized void reloading(boolean now) {
        isReloading = now;
    }

    /** From the running configuration to the file; empty if the node has no such file. */
    public synchronized Optional<List<Change>> toFile() {
        Desired present = running.get();
        if (!isReloading && file.isPresent() && !compared.equals(Optional.of(present))) {
            changes = Changes.between(present, file.get());
            compared = Optional.of(present);
        }
        return file.map(_ -> changes);
    }

    public Optional<String> warning() {
        return toFile().filter(all -> !all.isEmpty())
                .map(all -> "the node's file lacks " + Plural.of(all.size(), "change")
                        + " by an API, which a reload or a restart would undo: 'weir cluster diff' says where");
    }
}
