// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.ConfigFrame.Status;
import io.weir.cluster.revision.ConfigFrame.Verdict;
import io.weir.cluster.revision.Revision.Header;
import io.weir.engine.RefusedException;
import io.weir.model.NodeId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Makes all nodes run the same configuration revision. Not thread-safe.
 *
 * <p>A new revision is committed once every live peer has agreed. Nodes that were offline fetch it later.
 */
public final class Agreement {

    private static final long STATUS_INTERVAL_MS = 1000;
    private static final long FETCH_TIMEOUT_MS = 3000;

    /** How long to wait for an answer from a peer that is still a live cluster member. */
    private static final long TIMEOUT_MS = 30_000;

    public interface Peers {
        Set<NodeId> live();

        /** Returns false if the frame is dropped. */
        boolean send(NodeId peer, ConfigFrame frame);

        String nameOf(NodeId peer);

        /** Whether this node is currently unable to take over a VIP. */
        boolean isSelfUnready();
    }

    /**
     * The result of a configuration change.
     *
     * @param stranded the number of connections to removed targets, by proxy
     * @param nodes how many nodes validated the change
     * @param failures the errors from applying it
     * @param timedOut the peers that did not respond
     */
    public record Outcome(
            Header revision, Map<String, Long> stranded, int nodes, List<String> failures, List<String> timedOut) {}

    /**
     * An immutable snapshot of this node's configuration revisions.
     *
     * @param deadline when an unconfirmed revision will be rolled back
     * @param behind a status message, if this node lacks some revisions
     * @param hasFitPeer whether a peer can take over the VIPs
     * @param isCatchingUp whether a peer has newer revisions
     */
    public record View(
            History history,
            String running,
            Optional<LocalRevisions.Refusal> refusal,
            Optional<Long> deadline,
            Set<NodeId> peers,
            Optional<String> behind,
            boolean hasFitPeer,
            boolean isCatchingUp) {}

    private static final class Proposal {
        private final ConfigFrame.Check check;
        private final Verdict localVerdict;
        private final long deadline;
        private final Map<NodeId, Verdict> verdicts = new TreeMap<>();
        private final CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        private boolean isStored;

        Proposal(ConfigFrame.Check check, Verdict localVerdict, long deadline) {
            this.check = check;
            this.localVerdict = localVerdict;
            this.deadline = deadline;
        }
    }

    /** This node's vote for a proposed revision. Until that proposal is decided, the node refuses other proposers. */
    private record Promise(NodeId proposer, Revision revision) {}

    private final LocalRevisions revisions;
    private final Peers peers;
    private final Map<NodeId, Status> statuses = new TreeMap<>();
    private final Set<String> fetching = new HashSet<>();
    private Set<NodeId> livePeers = Set.of();
    private Optional<Proposal> proposal = Optional.empty();
    private Optional<Promise> promise = Optional.empty();
    private Optional<Status> lastSent = Optional.empty();
    private long lastSentAt;
    private long fetchDeadline;

    public Agreement(LocalRevisions revisions, Peers peers) {
        this.revisions = revisions;
        this.peers = peers;
    }

    /** Asks all nodes to apply a new configuration. If any node refuses, none applies it. */
    public CompletableFuture<Outcome> propose(Revision revision, boolean isDryRun, long now) {
        tick(now);
        ConfigFrame.Check check = new ConfigFrame.Check(revision, isDryRun);
        Verdict verdict = proposal.isPresent() ? busy(revision) : validate(check);
        if (!verdict.refusal().isEmpty()) {
            return CompletableFuture.failedFuture(refused(verdict.refusal()));
        }
        Proposal next = new Proposal(check, verdict, now + TIMEOUT_MS);
        proposal = Optional.of(next);
        livePeers.forEach(peer -> peers.send(peer, check));
        tick(now);
        return next.outcome;
    }

    private Verdict validate(ConfigFrame.Check check) {
        Revision revision = check.revision();
        String head = revisions.history().head().map(Header::id).orElse("");
        if (!head.equals(revision.header().parent())) {
            return new Verdict(revision.id(), supersededBy(Revision.numberOf(head)), Map.of());
        }
        boolean isProposing = proposal.isPresent() && !proposal.get().check.isDryRun() && !proposal.get().isStored;
        return (promise.isPresent() || isProposing) && !check.isDryRun()
                ? busy(revision)
                : revisions.validate(revision, check.isDryRun());
    }

    private static String supersededBy(int number) {
        return "revision " + number + " was applied in the meantime: see 'weir history', and make the change again";
    }

    private static Verdict busy(Revision revision) {
        return new Verdict(revision.id(), "another change is in progress: try again", Map.of());
    }

    public void onFrame(NodeId from, ConfigFrame frame, long now) {
        updatePeers();
        switch (frame) {
            case ConfigFrame _ when !livePeers.contains(from) -> {}
            case Status status -> onStatus(from, status, now);
            case ConfigFrame.Check check -> onCheck(from, check);
            case Verdict verdict ->
                proposal.filter(pending -> pending.check.revision().id().equals(verdict.id()))
                        .ifPresent(pending -> pending.verdicts.put(from, verdict));
            case ConfigFrame.Fetch(List<String> ids) -> {
                for (String id : ids) {
                    Optional<Revision> revision = revisions.read(id);
                    if (revision.isPresent() && !peers.send(from, new ConfigFrame.FetchReply(revision.get()))) {
                        break; // the send queue is full; the peer will ask again
                    }
                }
            }
            case ConfigFrame.FetchReply(Revision revision) -> store(revision, now);
            default -> {} // ignore frames that are unrelated to configuration revisions
        }
        tick(now);
    }

    /** Votes on a peer's proposed revision. */
    private void onCheck(NodeId from, ConfigFrame.Check check) {
        Revision revision = check.revision();
        if (promise.equals(Optional.of(new Promise(from, revision)))) {
            peers.send(from, new Verdict(revision.id(), "", Map.of()));
            return;
        }
        promise = promise.filter(vote -> !vote.proposer().equals(from) || check.isDryRun());
        String parent = revision.header().parent();
        if (parent.isEmpty() || revisions.history().get(parent).isPresent()) {
            Verdict verdict = validate(check);
            if (verdict.refusal().isEmpty() && !check.isDryRun()) {
                promise = Optional.of(new Promise(from, revision));
            }
            peers.send(from, verdict);
        } else {
            revisions
                    .refusal()
                    .ifPresent(refusal -> peers.send(from, new Verdict(revision.id(), refusal.text(), Map.of())));
        }
    }

    private void onStatus(NodeId from, Status status, long now) {
        statuses.put(from, status);
        promise.map(Promise::revision)
                .filter(revision -> status.stored().contains(revision.id()))
                .ifPresent(revision -> store(revision, now));
        promise = promise.filter(
                vote -> !vote.proposer().equals(from) || vote.revision().id().equals(status.proposed()));
        proposal.filter(pending -> !pending.isStored && !pending.verdicts.containsKey(from))
                .ifPresent(pending -> peers.send(from, pending.check));
        List<String> missing = missing(status);
        if (!missing.isEmpty() && !isFetching(now)) {
            fetching.clear();
            fetching.addAll(missing);
            fetchDeadline = now + FETCH_TIMEOUT_MS;
            peers.send(from, new ConfigFrame.Fetch(missing));
        }
    }

    /**
     * Lists the revisions to fetch from a peer, oldest first. Any other order would leave a gap in the history, which
     * would look like a conflict.
     */
    private List<String> missing(Status status) {
        History history = revisions.history();
        int floor = history.pruneLimit();
        return status.stored().stream()
                .filter(id -> history.get(id).isEmpty() && Revision.numberOf(id) > floor)
                .sorted(Comparator.comparing(Revision::numberOf).thenComparing(id -> id))
                .toList();
    }

    private boolean isFetching(long now) {
        return !fetching.isEmpty() && now < fetchDeadline;
    }

    private void store(Revision revision, long now) {
        revisions.addCommitted(revision, now);
        fetching.remove(revision.id());
        fetchDeadline = now + FETCH_TIMEOUT_MS;
        promise = promise.filter(vote -> !vote.revision().equals(revision));
    }

    /** Call this a few times a second. */
    public void tick(long now) {
        updatePeers();
        proposal.filter(pending -> !pending.isStored).ifPresent(pending -> decide(pending, now));
        if (!isFetching(now)) {
            revisions.applyNewest(now);
        }
        proposal.filter(pending -> pending.isStored).ifPresent(pending -> finishIfApplied(pending, now));
        sendStatus(now);
    }

    private void updatePeers() {
        Set<NodeId> present = new TreeSet<>(peers.live());
        lastSent = lastSent.filter(_ -> livePeers.containsAll(present));
        livePeers = present;
        statuses.keySet().retainAll(livePeers);
        promise = promise.filter(vote -> livePeers.contains(vote.proposer()));
    }

    private void decide(Proposal pending, long now) {
        List<String> awaited = namesExcept(pending.verdicts::containsKey);
        Optional<String> refusal = findRefusal(pending);
        if (refusal.isEmpty() && !awaited.isEmpty()) {
            if (now < pending.deadline) {
                return;
            }
            refusal =
                    Optional.of(String.join(", ", awaited) + " is alive but does not answer: see its log, or stop it");
        }
        if (refusal.isEmpty() && !pending.check.isDryRun()) {
            refusal = revisions.add(pending.check.revision(), now); // storing the revision commits it
        }
        if (refusal.isPresent()) {
            proposal = Optional.empty();
            pending.outcome.completeExceptionally(refused(refusal.get()));
        } else if (pending.check.isDryRun()) {
            finish(pending, List.of(), List.of());
        } else {
            pending.isStored = true;
            sendStatus(now); // notify the peers first, so that all nodes apply the revision in parallel
        }
    }

    private Optional<String> findRefusal(Proposal pending) {
        for (var verdict : pending.verdicts.entrySet()) {
            String refusal = verdict.getValue().refusal();
            if (!refusal.isEmpty()) {
                return Optional.of(peers.nameOf(verdict.getKey()) + " refuses it: " + refusal);
            }
        }
        String parent = pending.check.revision().header().parent();
        return revisions
                .history()
                .head()
                .filter(head -> !head.id().equals(parent))
                .map(head -> supersededBy(head.number()));
    }

    private void finishIfApplied(Proposal pending, long now) {
        Header revision = pending.check.revision().header();
        List<String> awaited = peersWithout(status ->
                status.refused().equals(revision.id()) || Revision.numberOf(status.running()) >= revision.number());
        if (awaited.isEmpty() && !isFetching(now) || now >= pending.deadline) {
            List<String> failures = new ArrayList<>();
            revisions
                    .refusal()
                    .filter(refusal -> refusal.id().equals(revision.id()))
                    .ifPresent(refusal -> failures.add("this node: " + refusal.reason()));
            statuses.forEach((peer, status) -> {
                if (status.refused().equals(revision.id()) && pending.verdicts.containsKey(peer)) {
                    failures.add(peers.nameOf(peer) + ": " + status.refusal());
                }
            });
            finish(pending, failures, awaited);
        }
    }

    private void finish(Proposal pending, List<String> failures, List<String> timedOut) {
        Map<String, Long> stranded = new TreeMap<>(pending.localVerdict.stranded());
        for (Verdict verdict : pending.verdicts.values()) {
            verdict.stranded().forEach((proxy, count) -> stranded.merge(proxy, count, Long::sum));
        }
        proposal = Optional.empty();
        pending.outcome.complete(new Outcome(
                pending.check.revision().header(), stranded, 1 + pending.verdicts.size(), failures, timedOut));
    }

    private void sendStatus(long now) {
        Status status = new Status(
                revisions.history().byId().keySet(),
                revisions.running(),
                revisions.refusal().map(LocalRevisions.Refusal::id).orElse(""),
                revisions.refusal().map(LocalRevisions.Refusal::reason).orElse(""),
                proposal.map(pending -> pending.check.revision().id()).orElse(""),
                peers.isSelfUnready());
        if (!lastSent.equals(Optional.of(status)) || now - lastSentAt >= STATUS_INTERVAL_MS) {
            lastSent = Optional.of(status);
            lastSentAt = now;
            livePeers.forEach(peer -> peers.send(peer, status));
        }
    }

    public View view() {
        boolean hasRefused = revisions.refusal().isPresent();
        List<String> unfetched =
                peersWithout(status -> hasRefused || missing(status).isEmpty());
        return new View(
                revisions.history(),
                revisions.running(),
                revisions.refusal(),
                revisions.deadline(),
                livePeers,
                unfetched.stream().findFirst().map(peer -> "the revisions of " + peer + " are not fetched yet"),
                statuses.values().stream().anyMatch(Status::canTakeOver),
                !hasRefused && peerHasNewerRevision());
    }

    private List<String> peersWithout(Predicate<Status> expected) {
        return namesExcept(peer -> statuses.containsKey(peer) && expected.test(statuses.get(peer)));
    }

    private List<String> namesExcept(Predicate<NodeId> excluded) {
        return livePeers.stream().filter(excluded.negate()).map(peers::nameOf).toList();
    }

    private boolean peerHasNewerRevision() {
        int newest = revisions.history().head().map(Header::number).orElse(0);
        return statuses.values().stream()
                .flatMap(status -> status.stored().stream())
                .anyMatch(id -> Revision.numberOf(id) > newest);
    }

    private static RefusedException refused(String reason) {
        return new RefusedException(RefusedException.Reason.NOT_NOW, "nothing has changed, because " + reason);
    }
}
