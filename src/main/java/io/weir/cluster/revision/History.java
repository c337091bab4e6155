// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.Revision.Header;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The revisions that a node has. Every result depends only on this set, so nodes with the same set agree. */
public record History(Map<String, Header> all) {

    public static final History EMPTY = new History(Map.of());

    /** The number of revisions to keep. */
    static final int KEPT = 200;

    /** The size limit for kept revisions. Each contains the client lists, so fewer are kept if they are large. */
    private static final int KEPT_BYTES = 128 << 20;

    private static final int MIN_KEPT = 10;

    /**
     * After a split, the side with more revisions wins. On a tie, an operator's revision beats an automatic rollback,
     * and then the earlier revision wins.
     */
    private static final Comparator<Header> PRECEDENCE = Comparator.comparing(Header::number)
            .thenComparing(header -> !header.isByTimer())
            .thenComparing(header -> -header.origin().time())
            .thenComparing(Header::id);

    public History {
        all = Map.copyOf(all);
    }

    History with(Header header) {
        Map<String, Header> more = new HashMap<>(all);
        more.put(header.id(), header);
        return new History(more);
    }

    History without(Header header) {
        Map<String, Header> fewer = new HashMap<>(all);
        fewer.remove(header.id());
        return new History(fewer);
    }

    public Optional<Header> get(String id) {
        return Optional.ofNullable(all.get(id));
    }

    /** The revision that all nodes should run. */
    public Optional<Header> head() {
        return all.values().stream().max(PRECEDENCE);
    }

    /** The head and its ancestors, the newest first. */
    public List<Header> chain() {
        return Stream.iterate(head(), Optional::isPresent, header -> header.flatMap(child -> get(child.parent())))
                .map(Optional::orElseThrow)
                .toList();
    }

    /** Whether an earlier revision has the same text as this one, which is so for rollbacks and confirmations. */
    boolean repeatsText(Header header) {
        return all.values().stream()
                .anyMatch(other ->
                        other.number() < header.number() && other.content().equals(header.content()));
    }

    /** Whether a revision differs from its parent and restores the text of an earlier revision. */
    public boolean isRollback(Header header) {
        return repeatsText(header)
                && get(header.parent())
                        .filter(parent -> parent.content().equals(header.content()))
                        .isEmpty();
    }

    public List<Header> newestFirst() {
        return all.values().stream().sorted(PRECEDENCE.reversed()).toList();
    }

    /**
     * The revisions that lost in a split and that no operator has acknowledged. A revision does not count if the
     * winning side has the same text.
     */
    public List<Header> lost() {
        List<Header> chain = chain();
        if (chain.size() == all.size()) {
            return List.of();
        }
        Set<String> settled = all.values().stream()
                .flatMap(header -> header.settles().stream())
                .collect(Collectors.toSet());
        // A reinstalled node recreates its first revision from the same file. That is not a new split.
        Set<String> settledFirstTexts = all.values().stream()
                .filter(header -> header.parent().isEmpty() && settled.contains(header.id()))
                .map(Header::withoutLists)
                .collect(Collectors.toSet());
        Set<String> onChain = chain.stream().map(Header::id).collect(Collectors.toSet());
        return all.values().stream()
                .filter(header ->
                        !onChain.contains(header.id()) && !header.isByTimer() && !settled.contains(header.id()))
                .filter(header -> chain.stream()
                        .noneMatch(won ->
                                won.number() >= header.number() && won.content().equals(header.content())))
                .filter(header -> !header.parent().isEmpty() || !settledFirstTexts.contains(header.withoutLists()))
                .filter(header -> !header.parent().isEmpty() || !differsOnlyInLists(header, chain))
                .filter(header -> !mayBeAncestor(header, chain))
                .sorted(PRECEDENCE.reversed())
                .toList();
    }

    /**
     * Whether a first revision differs from one on the chain only in its client lists, which is not a split: a
     * reinstalled node stores newer lists, and an earlier version stores none. Lists count only if the chain has one
     * revision and both revisions store lists.
     */
    private static boolean differsOnlyInLists(Header first, List<Header> chain) {
        return chain.stream()
                .filter(won -> chain.size() > 1 || !first.isFirstWithLists() || !won.isFirstWithLists())
                .anyMatch(won -> first.withoutLists().equals(won.withoutLists()));
    }

    /**
     * Whether a revision may be an ancestor that a gap (a damaged file, or pruning) has cut off from the chain.
     * Revisions older than the chain do not indicate a split, because a node that was offline or replaced has them too.
     * The exception is a change made later than the oldest revision of a chain that has its maximum length.
     */
    private static boolean mayBeAncestor(Header header, List<Header> chain) {
        Header oldest = chain.getLast();
        boolean isNewerChange = chain.size() >= kept(chain.getFirst())
                && !header.parent().isEmpty()
                && header.origin().time() > oldest.origin().time();
        return header.number() < oldest.number() && !isNewerChange;
    }

    /** The chain, followed by the revisions before a gap in it, the newest first. */
    public List<Header> ancestry() {
        List<Header> chain = chain();
        Map<String, Header> earlier = new HashMap<>(all);
        earlier.values().removeIf(header -> !mayBeAncestor(header, chain));
        return earlier.isEmpty()
                ? chain
                : Stream.concat(chain.stream(), new History(earlier).ancestry().stream())
                        .toList();
    }

    private static int kept(Header head) {
        return Math.clamp(KEPT_BYTES / head.size(), MIN_KEPT, KEPT);
    }

    /** The revision number up to which revisions are pruned. It stays below every {@link #lost} revision. */
    int floor() {
        int floor = head().map(head -> head.number() - kept(head)).orElse(0);
        return floor <= 0
                ? 0
                : lost().stream().mapToInt(header -> header.number() - 1).reduce(floor, Math::min);
    }

    /** Finds a revision by its id or, if it is in the {@link #ancestry}, by its number. */
    public Optional<Header> called(String name) {
        return get(name)
                .or(() -> ancestry().stream()
                        .filter(header -> name.equals(String.valueOf(header.number())))
                        .findFirst());
    }
}
