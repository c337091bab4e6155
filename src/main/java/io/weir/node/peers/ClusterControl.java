package io.weir.node.peers;

import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.api.FactStatus;
import io.weir.api.SyncResult;
import io.weir.cluster.Member;
import io.weir.cluster.Membership;
import io.weir.cluster.SharedFacts;
import io.weir.cluster.link.LinkRefusal;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import io.weir.cluster.revision.ConfigFrame;
import io.weir.engine.Notice.MemberNotice;
import io.weir.engine.RefusedException;
import io.weir.engine.loop.Engine;
import io.weir.flow.ReplicationStatus;
import io.weir.model.Cluster.Seed;
import io.weir.model.Interrupts;
import io.weir.model.NodeId;
import io.weir.model.Subscription;
import io.weir.policy.Decision;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Verdict;
import io.weir.stats.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

public record ClusterControl(ClusterService service, Engine engine, DataPathCounts counts) implements Cluster {

    private static final long POLL_MILLIS = 20;

    @Override
    public ClusterStatus status() {
        Membership membership = service.membership();
        SharedFacts facts = service.facts();
        Links links = membership.links();
        int keys = service.keys().size();
        boolean insecure = keys == 0 && !service.settings().bindAddress().isLoopback();
        return new ClusterStatus(
                membership.olderDuplicate().isPresent() ? ClusterStatus.State.STOOD_BACK : ClusterStatus.State.RUNNING,
                Optional.of(membership.self()),
                membership.members().stream().map(ClusterControl::node).toList(),
                service.settings().seeds().stream().map(Seed::toString).toList(),
                insecure,
                keys,
                service.syncBlocker(),
                service.exclusion().or(membership::isolationReason),
                new FactStatus(facts.unsynchronizedPeers(), facts.counts()),
                service.replication(),
                takenOverFlows(),
                Arrays.stream(LinkRefusal.values()).collect(Collectors.toMap(LinkRefusal::label, links::refusalCount)),
                links.withoutForwardSecrecy());
    }

    @Override
    public Optional<String> behind() {
        return service.syncBlocker();
    }

    @Override
    public String nameOf(NodeId node) {
        return service.membership().nameOf(node);
    }

    private static ClusterNode node(Member member) {
        ClusterNode.State state = switch (member.state()) {
            case ALIVE -> ClusterNode.State.ALIVE;
            case SUSPECT -> ClusterNode.State.SUSPECTED;
            case DEAD -> ClusterNode.State.DEAD;
            case LEFT -> ClusterNode.State.LEFT;
        };
        return new ClusterNode(
                member.node(), state, member.bootId(), member.address().toString(), member.timeInState());
    }

    private long takenOverFlows() {
        return counts.verdicts().stream()
                .filter(verdict -> verdict.reason().equals(Reason.PROMOTED.text()))
                .mapToLong(Verdict::packets)
                .sum();
    }

    @Override
    public SyncResult synchronise() {
        return synchronise(SyncResult.PATIENCE);
    }

    SyncResult synchronise(Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        if (!await(() -> joining().isEmpty(), deadline)) {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW,
                    "not in sync after " + timeout.toSeconds() + " s, because a node has not joined yet: check the"
                            + " load and the log of the node at " + joining() + ", and try again");
        }
        Set<NodeId> peers = service.membership().peers();
        service.facts().exchangeWithAll();
        CompletableFuture<Void> comparison = service.compareFlows();
        await(() -> comparison.isDone() && syncResult(peers).behind().isEmpty(), deadline);
        return comparison.isDone()
                ? syncResult(peers)
                : SyncResult.of(peers, service.membership().peers(), _ -> true);
    }

    private List<PeerAddress> joining() {
        List<PeerAddress> joining = new ArrayList<>(service.membership().joining());
        service.membership().members().stream()
                .filter(member -> member.state() == Member.State.DEAD)
                .forEach(dead -> joining.remove(dead.address()));
        return joining;
    }

    /** Reports which peers are in sync. Reads the member list last, to notice peers that die during this call. */
    private SyncResult syncResult(Set<NodeId> peers) {
        Set<NodeId> withFacts = peers.stream().filter(service.facts()::isInSync).collect(Collectors.toSet());
        ReplicationStatus flows = service.replication();
        return SyncResult.of(
                peers, service.membership().peers(), peer -> !withFacts.contains(peer) || !flows.isInSync(peer));
    }

    private static boolean await(BooleanSupplier condition, long deadline) {
        Interrupts.await(() -> {
            while (!condition.getAsBoolean() && System.nanoTime() - deadline < 0) {
                Thread.sleep(POLL_MILLIS);
            }
        });
        return System.nanoTime() - deadline < 0;
    }

    @Override
    public void broadcast(Decision decision) {
        if (!service.facts().broadcast(decision)) {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW,
                    "cannot broadcast the state of " + decision.target()
                            + ": this kind of state is not shared (:sync-… of :cluster), or the limit is reached for targets that are"
                            + " not configured here");
        }
    }

    @Override
    public void forget(NodeId node) {
        Membership membership = service.membership();
        if (!membership.forget(node)) {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW,
                    nameOf(node) + " is not a dead node: stop it first, and see 'weir cluster nodes'");
        }
        membership.configs().peers().forEach(peer -> membership.configs().send(peer, new ConfigFrame.Forget(node)));
    }

    @Override
    public Subscription<MemberNotice> subscribe(int capacity) {
        return engine.subscribe(capacity, MemberNotice.class);
    }
}
