// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.revision.Revision.Header;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests the detection of lost configuration revisions. If the revision histories of two nodes diverge, the cluster
 * keeps one history. A revision is lost if it exists only in the discarded history.
 *
 * <p>In these tests, revision N of the kept history has the timestamp N.
 */
class HistoryTest {

    private static Header revision(Optional<Header> parent, long time, String text, String... resolvedIds) {
        return Revision.of(parent, new Revision.Origin("root", "lb-1", time, ""), 0, List.of(resolvedIds), text)
                .header();
    }

    private static List<Header> chain(int length) {
        List<Header> chain = new ArrayList<>();
        for (int i = 1; i <= length; i++) {
            chain.add(revision(chain.isEmpty() ? Optional.empty() : Optional.of(chain.getLast()), i, "text " + i));
        }
        return chain;
    }

    private static History historyOf(List<Header> headers) {
        History history = new History(Map.of());
        for (Header header : headers) {
            history = history.with(header);
        }
        return history;
    }

    @Test
    void a_damaged_revision_does_not_affect_the_rest_of_the_history() {
        List<Header> chain = chain(6);
        History history = historyOf(chain).without(chain.get(1)).without(chain.get(3));

        assertThat(history.lost()).isEmpty();
        assertThat(history.ancestry()).extracting(Header::number).containsExactly(6, 5, 3, 1);
        assertThat(history.find("3")).contains(chain.get(2));
    }

    @Test
    void conflicting_revisions_are_detected_even_if_an_older_revision_is_unreadable() {
        List<Header> chain = chain(5);
        Header other = revision(Optional.of(chain.get(2)), 9, "other");

        assertThat(historyOf(chain).without(chain.get(1)).with(other).lost()).containsExactly(other);
    }

    @Test
    void pruning_old_revisions_causes_no_false_conflicts() {
        List<Header> chain = chain(210);
        History kept = historyOf(chain.subList(10, 210));

        assertThat(kept.with(revision(Optional.empty(), 999, "text 1")).lost()).isEmpty();
        assertThat(kept.with(chain.get(0)).with(chain.get(1)).lost()).isEmpty();
        assertThat(kept.with(chain.get(0)).pruneLimit()).isEqualTo(10);
    }

    @Test
    void different_access_lists_on_the_nodes_of_a_new_cluster_are_reported_as_a_conflict() {
        Header withoutList = revision(Optional.empty(), 1, "text\n");
        Header first = revision(Optional.empty(), 1, "text\n;; weir-list 1 old\n");
        Header later = revision(Optional.empty(), 9, "text\n;; weir-list 1 new\n");

        assertThat(historyOf(List.of(first, later)).lost()).containsExactly(later);
        assertThat(historyOf(List.of(withoutList, later)).lost()).isEmpty();
        assertThat(historyOf(List.of(first, revision(Optional.of(first), 2, "second"), later))
                        .lost())
                .isEmpty();
    }

    /**
     * Newer Weir versions embed the access lists in a configuration revision, and older versions do not. So two nodes
     * can create different revisions from the same file. That difference must not count as a conflict.
     */
    @Test
    void adding_access_lists_to_the_first_revision_does_not_cause_a_conflict() {
        for (String file : List.of("text\n", "text")) {
            for (long time : List.of(1L, 9L)) {
                Header withoutList = revision(Optional.empty(), time, file);
                Header withList = revision(Optional.empty(), 5, "text\n;; weir-list 1 staff\n");

                assertThat(historyOf(List.of(withoutList, withList)).lost()).isEmpty();
            }
        }
    }

    @Test
    void fewer_revisions_are_kept_if_they_are_large() {
        List<Header> chain = chain(99);
        Header large = revision(Optional.of(chain.getLast()), 100, "x".repeat(4_000_000));

        assertThat(historyOf(chain).with(large).pruneLimit()).isEqualTo(100 - 33);
    }

    @Test
    void a_conflicting_revision_is_still_reported_after_the_history_is_pruned() {
        // The revision "other" branches off from revision 1. Revisions 2 to 10 have been pruned.
        List<Header> chain = chain(210);
        Header other = revision(Optional.of(chain.getFirst()), 100, "other");

        assertThat(historyOf(chain.subList(10, 210))
                        .with(chain.getFirst())
                        .with(other)
                        .lost())
                .containsExactly(other);
    }

    @Test
    void a_resolved_conflict_is_not_reported_again() {
        Header first = chain(1).getFirst();
        Header other = revision(Optional.empty(), 2, "other");
        History history = historyOf(List.of(first, other));
        assertThat(history.lost()).containsExactly(other);

        History resolved = history.with(revision(Optional.of(first), 3, "text 1", other.id()));

        assertThat(resolved.with(revision(Optional.empty(), 4, "other")).lost()).isEmpty();
    }
}
