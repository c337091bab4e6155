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
 * Makes all nodes run the same revision of the configuration. Not thread-safe.
 *
 * <p>A node that proposes a revision asks each live peer to check it. A peer that agrees will not agree to another
 * proposal until this one is decided. When all peers have agreed, the proposer commits the revision by storing it. Each
 * node regularly reports which revisions it has, and the other nodes fetch any that they lack. All nodes therefore end
 * up with the same {@link History}, even after a lost frame, a crash or a partition.
 */
public final class Agreement {

    private static final long STATUS_EVERY_MS = 1000;
    private static final long FETCH_TIMEOUT_MS = 3000;

    /** How long to wait for an answer from a peer that is still a live cluster member. */
    private static final long TIMEOUT_MS = 30_000;

    public interface Peers {
        Set<NodeId> living();

        /** Returns false if the frame is dropped. */
        boolean send(NodeId peer, ConfigFrame frame);

        String nameOf(NodeId peer);

        /** Whether this node is currently unable to take over a VIP. */
        boolean isSelfOut();
    }

    /**
     * The result of a configuration change that the cluster has accepted.
     *
     * @param stranded each proxy's number of connections to removed targets, summed over all nodes
     * @param nodes the number of nodes that checked the revision
     * @param failures the errors of nodes that accepted the revision but failed to apply it
     * @param silent the peers that did not report their result in time
     */
    public record Outcome(
            Header revision, Map<String, Long> stranded, int nodes, List<String> failures, List<String> silent) {}

    /**
     * An immutable snapshot of this node's configuration revisions, for other threads.
     *
     * @param deadline when the newest revision will be rolled back, unless an operator confirms it
     * @param behind a status message, present while this node must still fetch revisions from a peer
     * @param hasFitPeer whether at least one peer can take over the VIPs
     * @param isCatchingUp whether a peer has newer revisions. If so, alerts based on this snapshot may be outdated
     */
    public record View(
            History history,
            String running,
            Optional<Replica.Refusal> refusal,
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

        Proposal(ConfigFrame.Check check, Verdict own, long deadline) {
            this.check = check;
            this.localVerdict = own;
            this.deadline = deadline;
        }
    }

    private record Promise(NodeId to, Revision revision) {}

    private final Replica replica;
    private final Peers peers;
    private final Map<NodeId, Status> statuses = new TreeMap<>();
    private final Set<String> fetching = new HashSet<>();
    private Set<NodeId> living = Set.of();
    private Optional<Proposal> proposal = Optional.empty();
    private Optional<Promise> promise = Optional.empty();
    private Optional<Status> lastSent = Optional.empty();
    private long lastSentAt;
    private long fetchingUntil;

    public Agreement(Replica replica, Peers peers) {
        this.replica = replica;
        this.peers = peers;
    }

    /** Proposes a revision to the cluster. After a {@link RefusedException}, no node has applied it. */
    public CompletableFuture<Outcome> propose(Revision revision, boolean isDryRun, long now) {
        step(now);
        ConfigFrame.Check check = new ConfigFrame.Check(revision, isDryRun);
        Verdict own = proposal.isPresent() ? busy(revision) : examine(check);
        if (!own.refusal().isEmpty()) {
            return CompletableFuture.failedFuture(refused(own.refusal()));
        }
        Proposal next = new Proposal(check, own, now + TIMEOUT_MS);
        proposal = Optional.of(next);
        living.forEach(peer -> peers.send(peer, check));
        step(now);
        return next.outcome;
    }

    private Verdict examine(ConfigFrame.Check check) {
        Revision revision = check.revision();
        String head = replica.history().head().map(Header::id).orElse("");
        if (!head.equals(revision.header().parent())) {
            return new Verdict(revision.id(), overtakenBy(Revision.numberOf(head)), Map.of());
        }
        boolean isProposing = proposal.isPresent() && !proposal.get().check.isDryRun() && !proposal.get().isStored;
        return (promise.isPresent() || isProposing) && !check.isDryRun()
                ? busy(revision)
                : replica.examine(revision, check.isDryRun());
    }

    private static String overtakenBy(int number) {
        return "revision " + number + " was applied in the meantime: see 'weir history', and make the change again";
    }

    private static Verdict busy(Revision revision) {
        return new Verdict(revision.id(), "another change is in progress: try again", Map.of());
    }

    public void received(NodeId from, ConfigFrame frame, long now) {
        updatePeers();
        switch (frame) {
            case ConfigFrame _ when !living.contains(from) -> {}
            case Status status -> onStatus(from, status, now);
            case ConfigFrame.Check check -> answer(from, check);
            case Verdict verdict ->
                proposal.filter(own -> own.check.revision().id().equals(verdict.id()))
                        .ifPresent(own -> own.verdicts.put(from, verdict));
            case ConfigFrame.Want(List<String> ids) -> {
                for (String id : ids) {
                    Optional<Revision> revision = replica.read(id);
                    if (revision.isPresent() && !peers.send(from, new ConfigFrame.Copy(revision.get()))) {
                        break; // the send queue is full; the peer will ask again
                    }
                }
            }
            case ConfigFrame.Copy(Revision revision) -> take(revision, now);
            default -> {} // ignore frames that are unrelated to configuration revisions
        }
        step(now);
    }

    /** Votes on a peer's proposed revision. If its parent revision is unknown here, refuses or does not reply. */
    private void answer(NodeId from, ConfigFrame.Check check) {
        Revision revision = check.revision();
        if (promise.equals(Optional.of(new Promise(from, revision)))) {
            peers.send(from, new Verdict(revision.id(), "", Map.of()));
            return;
        }
        promise = promise.filter(given -> !given.to().equals(from) || check.isDryRun());
        String parent = revision.header().parent();
        if (parent.isEmpty() || replica.history().get(parent).isPresent()) {
            Verdict verdict = examine(check);
            if (verdict.refusal().isEmpty() && !check.isDryRun()) {
                promise = Optional.of(new Promise(from, revision));
            }
            peers.send(from, verdict);
        } else {
            replica.refusal()
                    .ifPresent(refusal -> peers.send(from, new Verdict(revision.id(), refusal.text(), Map.of())));
        }
    }

    private void onStatus(NodeId from, Status status, long now) {
        statuses.put(from, status);
        promise.map(Promise::revision)
                .filter(revision -> status.held().contains(revision.id()))
                .ifPresent(revision -> take(revision, now));
        promise = promise.filter(
                given -> !given.to().equals(from) || given.revision().id().equals(status.proposed()));
        proposal.filter(own -> !own.isStored && !own.verdicts.containsKey(from))
                .ifPresent(own -> peers.send(from, own.check));
        List<String> missing = missing(status);
        if (!missing.isEmpty() && !isFetching(now)) {
            fetching.clear();
            fetching.addAll(missing);
            fetchingUntil = now + FETCH_TIMEOUT_MS;
            peers.send(from, new ConfigFrame.Want(missing));
        }
    }

    /**
     * Lists the revisions to fetch from a peer, oldest first. Any other order would leave a gap in the history, which
     * would look like a conflict.
     */
    private List<String> missing(Status status) {
        History history = replica.history();
        int floor = history.floor();
        return status.held().stream()
                .filter(id -> history.get(id).isEmpty() && Revision.numberOf(id) > floor)
                .sorted(Comparator.comparing(Revision::numberOf).thenComparing(id -> id))
                .toList();
    }

    private boolean isFetching(long now) {
        return !fetching.isEmpty() && now < fetchingUntil;
    }

    private void take(Revision revision, long now) {
        replica.addCommitted(revision, now);
        fetching.remove(revision.id());
        fetchingUntil = now + FETCH_TIMEOUT_MS;
        promise = promise.filter(given -> !given.revision().equals(revision));
    }

    /** Call this a few times a second. */
    public void step(long now) {
        updatePeers();
        proposal.filter(own -> !own.isStored).ifPresent(own -> decide(own, now));
        if (!isFetching(now)) {
            replica.follow(now);
        }
        proposal.filter(own -> own.isStored).ifPresent(own -> conclude(own, now));
        sendStatus(now);
    }

    private void updatePeers() {
        Set<NodeId> present = new TreeSet<>(peers.living());
        lastSent = lastSent.filter(_ -> living.containsAll(present));
        living = present;
        statuses.keySet().retainAll(living);
        promise = promise.filter(given -> living.contains(given.to()));
    }

    private void decide(Proposal own, long now) {
        List<String> silent = namesExcept(own.verdicts::containsKey);
        Optional<String> refusal = objection(own);
        if (refusal.isEmpty() && !silent.isEmpty()) {
            if (now < own.deadline) {
                return;
            }
            refusal = Optional.of(String.join(", ", silent) + " is alive but does not answer: see its log, or stop it");
        }
        if (refusal.isEmpty() && !own.check.isDryRun()) {
            refusal = replica.add(own.check.revision(), now); // storing the revision commits it
        }
        if (refusal.isPresent()) {
            proposal = Optional.empty();
            own.outcome.completeExceptionally(refused(refusal.get()));
        } else if (own.check.isDryRun()) {
            finish(own, List.of(), List.of());
        } else {
            own.isStored = true;
            sendStatus(now); // notify the peers first, so that all nodes apply the revision in parallel
        }
    }

    private Optional<String> objection(Proposal own) {
        for (var verdict : own.verdicts.entrySet()) {
            String refusal = verdict.getValue().refusal();
            if (!refusal.isEmpty()) {
                return Optional.of(peers.nameOf(verdict.getKey()) + " refuses it: " + refusal);
            }
        }
        String parent = own.check.revision().header().parent();
        return replica.history()
                .head()
                .filter(head -> !head.id().equals(parent))
                .map(head -> overtakenBy(head.number()));
    }

    private void conclude(Proposal own, long now) {
        Header revision = own.check.revision().header();
        List<String> silent = peersWithout(status ->
                status.refused().equals(revision.id()) || Revision.numberOf(status.running()) >= revision.number());
        if (silent.isEmpty() && !isFetching(now) || now >= own.deadline) {
            List<String> failures = new ArrayList<>();
            replica.refusal()
                    .filter(refusal -> refusal.id().equals(revision.id()))
                    .ifPresent(refusal -> failures.add("this node: " + refusal.reason()));
            statuses.forEach((peer, status) -> {
                if (status.refused().equals(revision.id()) && own.verdicts.containsKey(peer)) {
                    failures.add(peers.nameOf(peer) + ": " + status.refusal());
                }
            });
            finish(own, failures, silent);
        }
    }

    private void finish(Proposal own, List<String> failures, List<String> silent) {
        Map<String, Long> stranded = new TreeMap<>(own.localVerdict.stranded());
        for (Verdict verdict : own.verdicts.values()) {
            verdict.stranded().forEach((proxy, count) -> stranded.merge(proxy, count, Long::sum));
        }
        proposal = Optional.empty();
        own.outcome.complete(
                new Outcome(own.check.revision().header(), stranded, 1 + own.verdicts.size(), failures, silent));
    }

    private void sendStatus(long now) {
        Status status = new Status(
                replica.history().all().keySet(),
                replica.running(),
                replica.refusal().map(Replica.Refusal::id).orElse(""),
                replica.refusal().map(Replica.Refusal::reason).orElse(""),
                proposal.map(own -> own.check.revision().id()).orElse(""),
                peers.isSelfOut());
        if (!lastSent.equals(Optional.of(status)) || now - lastSentAt >= STATUS_EVERY_MS) {
            lastSent = Optional.of(status);
            lastSentAt = now;
            living.forEach(peer -> peers.send(peer, status));
        }
    }

    public View view() {
        boolean hasRefused = replica.refusal().isPresent();
        List<String> unfetched =
                peersWithout(status -> hasRefused || missing(status).isEmpty());
        return new View(
                replica.history(),
                replica.running(),
                replica.refusal(),
                replica.deadline(),
                living,
                unfetched.stream().findFirst().map(peer -> "the revisions of " + peer + " are not fetched yet"),
                statuses.values().stream().anyMatch(Status::canTakeOver),
                !hasRefused && peerHasNewerRevision()); // a node that has refused a revision is stuck, not catching up
    }

    private List<String> peersWithout(Predicate<Status> expected) {
        return namesExcept(peer -> statuses.containsKey(peer) && expected.test(statuses.get(peer)));
    }

    private List<String> namesExcept(Predicate<NodeId> excluded) {
        return living.stream().filter(excluded.negate()).map(peers::nameOf).toList();
    }

    private boolean peerHasNewerRevision() {
        int newest = replica.history().head().map(Header::number).orElse(0);
        return statuses.values().stream()
                .flatMap(status -> status.held().stream())
                .anyMatch(id -> Revision.numberOf(id) > newest);
    }

    private static RefusedException refused(String reason) {
        return new RefusedException(RefusedException.Reason.NOT_NOW, "nothing has changed, because " + reason);
    }
}
