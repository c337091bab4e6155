package io.weir.testing;

import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.api.FactStatus;
import io.weir.api.SyncResult;
import io.weir.engine.Notice.MemberNotice;
import io.weir.flow.ReplicationStatus;
import io.weir.model.Feed;
import io.weir.model.NodeId;
import io.weir.model.Subscription;
import io.weir.policy.Decision;
import io.weir.policy.FactCounts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** A fake cluster. It has no peers at first, and two peers after {@link #join}. */
public final class FakeCluster implements Cluster {

    public static final NodeId SELF = new NodeId("lb-1");
    public static final NodeId PEER = new NodeId("lb-2");
    public static final NodeId THIRD = new NodeId("lb-3");

    public final List<Decision> broadcasts = new ArrayList<>();
    private volatile ClusterStatus status = NONE.status();
    private volatile Set<NodeId> laggingPeers = Set.of();
    private volatile Set<NodeId> deadPeers = Set.of();
    private volatile Optional<String> notReadyReason = Optional.empty();

    public void join() {
        status = threeNodeStatus(ClusterNode.State.ALIVE);
    }

    /** Simulates slow peers: a request to synchronize the cluster will time out for these peers. */
    public void setLaggingPeers(NodeId... peers) {
        laggingPeers = Set.of(peers);
    }

    /** Simulates peer failures: a request to synchronize the cluster will report that these peers have died. */
    public void setDeadPeers(NodeId... peers) {
        deadPeers = Set.of(peers);
    }

    public void setNotReadyReason(String reason) {
        notReadyReason = Optional.of(reason);
    }

    public void setStatus(ClusterStatus newStatus) {
        status = newStatus;
    }

    /** Returns the status of a three-node cluster. The third node has the given state. */
    public static ClusterStatus threeNodeStatus(ClusterNode.State thirdState) {
        boolean isPresent = thirdState.isPresent();
        ReplicationStatus.Peer peer =
                new ReplicationStatus.Peer(true, true, true, 40, 100, 2_000, 3_000, 1, 2, 3, 4, 5);
        return new ClusterStatus(
                ClusterStatus.State.RUNNING,
                Optional.of(SELF),
                List.of(
                        node(SELF, ClusterNode.State.ALIVE),
                        node(PEER, ClusterNode.State.ALIVE),
                        node(THIRD, thirdState)),
                List.of("10.0.0.12:7946"),
                true,
                0,
                Optional.empty(),
                Optional.empty(),
                new FactStatus(isPresent ? Set.of(THIRD) : Set.of(), new FactCounts(7, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10)),
                new ReplicationStatus(
                        Map.of(PEER, peer), true, 60, 40, 1_000, 3, Duration.ofMillis(2), Duration.ofMillis(7), 11, 12),
                5,
                Map.of("wrong_key", 2L, "replayed", 0L),
                Set.of(THIRD));
    }

    /** Returns the status of a two-node cluster. The peer has the given state and replicates nothing. */
    public static ClusterStatus twoNodeStatus(ClusterNode.State peerState) {
        return new ClusterStatus(
                ClusterStatus.State.RUNNING,
                Optional.of(SELF),
                List.of(node(SELF, ClusterNode.State.ALIVE), node(PEER, peerState)),
                List.of(),
                false,
                1,
                Optional.empty(),
                Optional.empty(),
                new FactStatus(Set.of(), FactCounts.NONE),
                ReplicationStatus.NONE,
                0,
                Map.of(),
                Set.of());
    }

    private static ClusterNode node(NodeId name, ClusterNode.State state) {
        return new ClusterNode(
                name,
                state,
                new UUID(0, name.hashCode()),
                "10.0.0." + name.name().charAt(3) + ":7946",
                Duration.ofSeconds(90));
    }

    @Override
    public ClusterStatus status() {
        return status;
    }

    @Override
    public Optional<String> behind() {
        return notReadyReason;
    }

    @Override
    public SyncResult synchronise() {
        return status.state() == ClusterStatus.State.RUNNING
                ? SyncResult.of(peers(_ -> true), peers(peer -> !deadPeers.contains(peer)), laggingPeers::contains)
                : NONE.synchronise();
    }

    private Set<NodeId> peers(Predicate<NodeId> filter) {
        return status.nodes().stream()
                .filter(node -> node.state().isPresent())
                .map(ClusterNode::node)
                .filter(node -> !node.equals(SELF) && filter.test(node))
                .collect(Collectors.toUnmodifiableSet());
    }

    public final List<NodeId> forgottenNodes = new CopyOnWriteArrayList<>();

    @Override
    public void forget(NodeId node) {
        forgottenNodes.add(node);
    }

    @Override
    public void broadcast(Decision decision) {
        broadcasts.add(decision);
    }

    @Override
    public Subscription<MemberNotice> subscribe(int capacity) {
        return new Feed<MemberNotice>().subscribe(capacity);
    }
}
