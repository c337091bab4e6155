// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import java.time.Duration;
import java.util.List;
import java.util.function.BiConsumer;

/** Port: the table in the data path, which also writes it. For any thread. */
public interface PersistenceTable {
    /**
     * Visits the entries that have not expired, and removes the others.
     *
     * @param visitor also gets the time since this node has changed the entry
     */
    void sweep(BiConsumer<PersistenceEntry, Duration> visitor);

    /** Replaces an entry by what a peer's makes of it, or adds the peer's if there is room. That is no change of this node. */
    void merge(List<PersistenceEntry> told);

    /** Forgets the clients' servers. */
    void clear(List<PersistenceEntry> entries);
}
