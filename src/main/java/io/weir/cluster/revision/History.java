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

/** A node's stored configuration revisions. Nodes with the same history choose the same active revision. */
public record History(Map<String, Header> byId) {

    static final int MAX_KEPT = 200;

    /** Limits the total size of the stored revisions, which can contain large access lists. */
    private static final int MAX_TOTAL_BYTES = 128 << 20;

    private static final int MIN_KEPT = 10;

    /**
     * Chooses between revisions after the history has diverged, as in a network partition. The longer branch wins. On a
     * tie, an operator's revision wins over an automatic rollback. If still tied, the earlier revision wins.
     */
    private static final Comparator<Header> PRECEDENCE = Comparator.comparing(Header::number)
            .thenComparing(header -> !header.isAutomatic())
            .thenComparing(header -> -header.origin().timeMs())
            .thenComparing(Header::id);

    public History {
        byId = Map.copyOf(byId);
    }

    History with(Header header) {
        Map<String, Header> copy = new HashMap<>(byId);
        copy.put(header.id(), header);
        return new History(copy);
    }

    History without(Header header) {
        Map<String, Header> copy = new HashMap<>(byId);
        copy.remove(header.id());
        return new History(copy);
    }

    public Optional<Header> get(String id) {
        return Optional.ofNullable(byId.get(id));
    }

    /** The revision that all nodes should run. */
    public Optional<Header> head() {
        return byId.values().stream().max(PRECEDENCE);
    }

    /** Returns the revision that all nodes should run, followed by its ancestors, newest first. */
    public List<Header> chain() {
        return Stream.iterate(head(), Optional::isPresent, header -> header.flatMap(child -> get(child.parent())))
                .map(Optional::orElseThrow)
                .toList();
    }

    /** Whether this revision repeats the text of an earlier one. Confirmations and rollbacks do so. */
    boolean repeatsText(Header header) {
        return byId.values().stream()
                .anyMatch(other ->
                        other.number() < header.number() && other.textHash().equals(header.textHash()));
    }

    /** Whether a revision changes the configuration text back to an earlier version. */
    public boolean isRollback(Header header) {
        return repeatsText(header)
                && get(header.parent())
                        .filter(parent -> parent.textHash().equals(header.textHash()))
                        .isEmpty();
    }

    public List<Header> newestFirst() {
        return byId.values().stream().sorted(PRECEDENCE.reversed()).toList();
    }

    /**
     * When two nodes make conflicting changes, only one wins. Returns the losing revisions that no operator has
     * acknowledged yet.
     */
    public List<Header> lost() {
        List<Header> chain = chain();
        if (chain.size() == byId.size()) {
            return List.of();
        }
        Set<String> settled = byId.values().stream()
                .flatMap(header -> header.discards().stream())
                .collect(Collectors.toSet());
        // Identify discarded initial revisions by their content, because a reinstalled node resubmits its initial
        // revision under a new id.
        Set<String> settledFirstTexts = byId.values().stream()
                .filter(header -> header.parent().isEmpty() && settled.contains(header.id()))
                .map(Header::baseHash)
                .collect(Collectors.toSet());
        Set<String> onChain = chain.stream().map(Header::id).collect(Collectors.toSet());
        return byId.values().stream()
                .filter(header ->
                        !onChain.contains(header.id()) && !header.isAutomatic() && !settled.contains(header.id()))
                .filter(header -> chain.stream()
                        .noneMatch(winner -> winner.number() >= header.number()
                                && winner.textHash().equals(header.textHash())))
                .filter(header -> !header.parent().isEmpty() || !settledFirstTexts.contains(header.baseHash()))
                .filter(header -> !header.parent().isEmpty() || !differsOnlyInLists(header, chain))
                .filter(header -> !mayBeAncestor(header, chain))
                .sorted(PRECEDENCE.reversed())
                .toList();
    }

    /**
     * Whether a node's initial revision duplicates a revision in {@code chain}, ignoring access lists. Reinstalling or
     * upgrading a node creates such duplicates, and they are harmless.
     */
    private static boolean differsOnlyInLists(Header first, List<Header> chain) {
        return chain.stream()
                // In a new cluster, differing access lists do count: each node may have been given its own lists.
                .filter(winner -> chain.size() > 1 || !first.isFirstWithLists() || !winner.isFirstWithLists())
                .anyMatch(winner -> first.baseHash().equals(winner.baseHash()));
    }

    /**
     * Whether {@code header} may be an ancestor of the revisions in {@code chain}. This is a guess based on revision
     * numbers, because the revisions in between may be missing.
     */
    private static boolean mayBeAncestor(Header header, List<Header> chain) {
        Header oldest = chain.getLast();
        // With a pruned history, also compare creation times: an ancestor cannot be newer than its descendant.
        boolean isNewerChange = chain.size() >= retention(chain.getFirst())
                && !header.parent().isEmpty()
                && header.origin().timeMs() > oldest.origin().timeMs();
        return header.number() < oldest.number() && !isNewerChange;
    }

    /** Returns the newest revision and its ancestors. Unlike {@link #chain}, continues past a missing revision. */
    public List<Header> ancestry() {
        List<Header> chain = chain();
        Map<String, Header> earlier = new HashMap<>(byId);
        earlier.values().removeIf(header -> !mayBeAncestor(header, chain));
        return earlier.isEmpty()
                ? chain
                : Stream.concat(chain.stream(), new History(earlier).ancestry().stream())
                        .toList();
    }

    private static int retention(Header head) {
        return Math.clamp(MAX_TOTAL_BYTES / head.size(), MIN_KEPT, MAX_KEPT);
    }

    /** Returns the highest revision number that is safe to delete. */
    int pruneLimit() {
        int limit = head().map(head -> head.number() - retention(head)).orElse(0);
        return limit <= 0
                ? 0
                : lost().stream().mapToInt(header -> header.number() - 1).reduce(limit, Math::min);
    }

    public Optional<Header> find(String name) {
        return get(name)
                .or(() -> ancestry().stream()
                        .filter(header -> name.equals(String.valueOf(header.number())))
                        .findFirst());
    }
}
