// SPDX-License-Identifier: Apache-2.0
package io.weir.node.reload;

import io.weir.config.Changes;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Plural;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Tracks API changes that are not in the configuration file. The next reload or restart would undo them. With revisions
 * (a stored configuration history), every change is saved, so there is nothing to track.
 */
public final class UnsavedChanges {

    private final Supplier<Desired> running;
    private Optional<Desired> file = Optional.empty();
    private Optional<Desired> compared = Optional.empty();
    private List<Change> changes = List.of();
    private boolean isReloading;

    UnsavedChanges(Supplier<Desired> running) {
        this.running = running;
    }

    /** Records the content of the configuration file after it was applied, as the baseline for comparisons. */
    public synchronized void read(Desired desired) {
        file = Optional.of(desired).filter(_ -> !desired.settings().revisions());
        compared = Optional.empty();
    }

    /** Suspends the comparison with the file during a reload, whose changes must not count as API changes. */
    synchronized void reloading(boolean now) {
        isReloading = now;
    }

    /** Returns how the file differs from the running configuration. Empty if there is no file or revisions are on. */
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
                .map(
                        all -> "the node's file lacks " + Plural.of(all.size(), "change")
                                + " made through an API, which a reload or a restart would undo: 'weir cluster diff' shows the differences");
    }
}
