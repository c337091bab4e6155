package io.weir.admin.views;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.flow.ReplicationStatus;
import io.weir.model.NodeId;
import io.weir.policy.FactCounts;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;

public final class ClusterViews {

    private static final double NANOS_PER_MS = 1e6;

    private ClusterViews() {}

    /**
     * The JSON form of a {@link ClusterStatus}. Without a cluster, nodeId, nodeName, boot and address are null.
     *
     * @param nodeNames the display name of each node, by id
     * @param nodes the number of nodes in each state
     */
    public record ClusterView(
            ClusterStatus.State status,
            Optional<String> nodeId,
            Optional<String> nodeName,
            Map<String, String> nodeNames,
            Optional<String> boot,
            Optional<String> address,
            int clusterSize,
            Map<String, Integer> nodes,
            List<String> seeds,
            boolean insecure,
            int keys,
            Optional<String> behind,
            Optional<String> trouble,
            FactCounts facts,
            FlowsView sync,
            Map<String, Long> refused,
            List<String> withoutForwardSecrecy) {}

    /**
     * The state of connection replication; see {@link ReplicationStatus} and {@link ClusterStatus}. The lag percentiles
     * are 0 if there was no new connection in the last minute.
     */
    public record FlowsView(
            boolean inSync,
            long own,
            long shadows,
            long capacity,
            Map<String, Long> shadowsByOwner,
            long unprotected,
            long promoted,
            double lagP50Ms,
            double lagP99Ms,
            long malformed,
            long otherVersion) {}

    /**
     * A cluster member, as seen by this node.
     *
     * @param name the member's configured id, or else its host name
     * @param inSync whether we have received the member's state
     * @param shadows how many of the member's connections are replicated here
     * @param peerRoles the member's VRRP roles; empty unless it is a live peer that reports them
     */
    public record ClusterNodeView(
            String name,
            ClusterNode.State state,
            boolean self,
            String boot,
            String address,
            long sinceMs,
            boolean inSync,
            long shadows,
            List<String> peerRoles) {}

    public record ClusterSyncView(boolean inSync, FlowsView sync, FactCounts facts, Map<String, PeerView> peers) {}

    /** @param factsDrawn whether this node has received the peer's health, circuit and drain states */
    record PeerView(boolean factsDrawn, @JsonUnwrapped ReplicationStatus.Peer flows) {}

    private static final ReplicationStatus.Peer NO_PEER_DATA =
            new ReplicationStatus.Peer(false, false, false, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    public static ClusterView status(Cluster cluster) {
        ClusterStatus status = cluster.status();
        Optional<ClusterNode> self = status.node().flatMap(status::find);
        Map<String, String> names = new TreeMap<>();
        Map<String, Integer> counts = new TreeMap<>();
        List.of(ClusterNode.State.values()).forEach(state -> counts.put(ViewJson.kebab(state), 0));
        for (ClusterNode node : status.nodes()) {
            names.put(node.node().name(), cluster.nameOf(node.node()));
            counts.merge(ViewJson.kebab(node.state()), 1, Integer::sum);
        }
        return new ClusterView(
                status.state(),
                status.node().map(NodeId::name),
                status.node().map(cluster::nameOf),
                names,
                self.map(node -> node.boot().toString()),
                self.map(ClusterNode::address),
                status.size(),
                counts,
                status.seeds(),
                status.insecure(),
                status.keys(),
                status.behind(),
                status.trouble(),
                status.facts().counts(),
                flows(status),
                status.refused(),
                status.withoutForwardSecrecy().stream().map(NodeId::name).toList());
    }

    private static FlowsView flows(ClusterStatus status) {
        ReplicationStatus flows = status.flows();
        Map<String, Long> owners = new TreeMap<>();
        flows.peers().forEach((owner, peer) -> owners.put(owner.name(), peer.shadows()));
        return new FlowsView(
                status.isInSync(),
                flows.own(),
                flows.shadows(),
                flows.capacity(),
                owners,
                flows.unprotected(),
                status.promoted(),
                flows.lagMedian().toNanos() / NANOS_PER_MS,
                flows.lag99().toNanos() / NANOS_PER_MS,
                flows.malformed(),
                flows.otherVersion());
    }

    public static Map<String, ClusterNodeView> nodes(Cluster cluster, Function<NodeId, List<String>> peerRoles) {
        ClusterStatus status = cluster.status();
        Map<String, ClusterNodeView> nodes = new TreeMap<>();
        for (ClusterNode node : status.nodes()) {
            NodeId id = node.node();
            boolean self = status.node().equals(Optional.of(id));
            ClusterNodeView view = new ClusterNodeView(
                    cluster.nameOf(id),
                    node.state(),
                    self,
                    node.boot().toString(),
                    node.address(),
                    node.since().toMillis(),
                    node.state().isPresent() && (self || status.isInSync(id)),
                    peer(status, id).shadows(),
                    !self && node.state() == ClusterNode.State.ALIVE ? peerRoles.apply(id) : List.of());
            nodes.putIfAbsent(id.name(), view);
        }
        return nodes;
    }

    private static ReplicationStatus.Peer peer(ClusterStatus status, NodeId node) {
        return status.flows().peers().getOrDefault(node, NO_PEER_DATA);
    }

    public static ClusterSyncView sync(ClusterStatus status) {
        Map<String, PeerView> peers = new TreeMap<>();
        for (ClusterNode node : status.nodes()) {
            NodeId id = node.node();
            if (node.state().isPresent() && !status.node().equals(Optional.of(id))) {
                peers.put(id.name(), new PeerView(!status.facts().undrawn().contains(id), peer(status, id)));
            }
        }
        return new ClusterSyncView(
                status.isInSync(), flows(status), status.facts().counts(), peers);
    }
}
