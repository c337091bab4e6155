// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.Revision.Header;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A node's storage for configuration revisions. Each revision is stored atomically. */
public interface RevisionStore {

    /** Returns all configuration revisions, each with the time at which this node stored it (Unix milliseconds). */
    Map<Header, Long> list();

    List<String> unreadable();

    Revision read(Header header) throws IOException;

    /** Reserves disk space for a revision that may be added next. */
    void stage(Revision revision) throws IOException;

    void add(Revision revision) throws IOException;

    void remove(Header header) throws IOException;

    /** If the newest revision failed to apply, returns the id of the older revision that the node runs instead. */
    Optional<String> fallback();

    void fallback(Optional<String> id) throws IOException;

    default History history() {
        return new History(list().keySet().stream().collect(Collectors.toMap(Header::id, header -> header)));
    }

    Optional<String> lastRun();

    /** Tries to restore missing revision files. Returns whether the list of revisions changed. */
    boolean repair();

    /** Lists the configuration revisions to try at startup, in order of preference. */
    default List<Header> candidates(long wallMs) {
        History history = history();
        Optional<Header> newest = history.head()
                .map(head ->
                        isOverdue(head, wallMs) ? history.get(head.parent()).orElse(head) : head);
        // The fallback is the revision that kept running when a newer one failed to apply. Prefer the id from
        // lastRun(), because that record is updated even when the disk is full.
        Optional<String> fallback = fallback().map(id -> lastRun().orElse(id));
        return Stream.of(fallback.flatMap(history::get), newest, lastRun().flatMap(history::get))
                .flatMap(Optional::stream)
                .distinct()
                .toList();
    }

    default boolean isOverdue(Header header, long wallMs) {
        return header.confirmSeconds() > 0 && millisLeft(header, list().getOrDefault(header, wallMs), wallMs) == 0;
    }

    /** Returns the time until the automatic rollback. The result is clamped, because the wall clock can jump back. */
    static long millisLeft(Header header, long storedAt, long wallMs) {
        long timeoutMs = 1000L * header.confirmSeconds();
        return Math.clamp(storedAt + timeoutMs - wallMs, 0, timeoutMs);
    }
}
