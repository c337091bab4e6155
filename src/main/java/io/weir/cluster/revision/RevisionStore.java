// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.Revision.Header;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A node's storage for revisions. Each revision is stored atomically. */
public interface RevisionStore {

    /** All revisions, each with the time at which it was stored here, in milliseconds since 1970. */
    Map<Header, Long> list();

    /** The ids of revisions whose files could not be read. */
    default List<String> unreadable() {
        return List.of();
    }

    Revision read(Header header) throws IOException;

    /** Reserves disk space for a revision that may be added next. */
    void stage(Revision revision) throws IOException;

    void add(Revision revision) throws IOException;

    void remove(Header header) throws IOException;

    /** The id of the revision that the node runs because it cannot run the newest. */
    Optional<String> fallback();

    void fallback(Optional<String> id) throws IOException;

    default History history() {
        return new History(list().keySet().stream().collect(Collectors.toMap(Header::id, header -> header)));
    }

    /** The id of the revision that the node ran last. */
    Optional<String> lastRun();

    /**
     * Detects deleted revisions, and writes those that exist only in memory.
     *
     * @return whether {@link #list} has changed
     */
    default boolean repair() {
        return false;
    }

    /** The revisions that a node may start with, the best first. None is older than the last one that ran, unless a confirmation timer has expired. */
    default List<Header> candidates(long wall) {
        History history = history();
        Optional<Header> newest = history.head()
                .map(head -> isOverdue(head, wall) ? history.get(head.parent()).orElse(head) : head);
        // Prefer the last revision that ran: on a full disk, the stored fallback could not be updated.
        Optional<String> fallback = fallback().map(id -> lastRun().orElse(id));
        return Stream.of(fallback.flatMap(history::get), newest, lastRun().flatMap(history::get))
                .flatMap(Optional::stream)
                .distinct()
                .toList();
    }

    default boolean isOverdue(Header header, long wall) {
        return header.confirmSeconds() > 0 && millisLeft(header, list().getOrDefault(header, wall), wall) == 0;
    }

    /**
     * The time until an unconfirmed revision is rolled back. If the clock jumped back, this is at most the full
     * timeout.
     */
    static long millisLeft(Header header, long storedAt, long wall) {
        long whole = 1000L * header.confirmSeconds();
        return Math.clamp(storedAt + whole - wall, 0, whole);
    }
}
