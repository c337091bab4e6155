// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import java.time.Duration;
import java.util.List;
import java.util.function.BiConsumer;

/** The persistence table in the kernel, which the data path also writes. Thread-safe. */
public interface PersistenceTable {
    /** Removes expired entries. Passes every other entry to the visitor, with the time since its last local change. */
    void sweep(BiConsumer<PersistenceEntry, Duration> visitor);

    /** Merges a peer's entries into the table while there is space. Merged entries do not count as local changes. */
    void merge(List<PersistenceEntry> received);

    /** Marks these entries as cleared, so that their clients are no longer tied to a target. */
    void clear(List<PersistenceEntry> entries);
}
