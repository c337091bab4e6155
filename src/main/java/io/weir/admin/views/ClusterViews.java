package io.weir.admin.views;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.flow.ReplicationStatus;
import io.weir.model.NodeId;
import io.weir.policy.FactCounts;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;

public final class ClusterViews {

    private static final double NANOS_PER_MS = 1e6;

    private ClusterViews() {}

    /**
     * @param status {@code running}, {@code disabled}, or {@code stood-back} (another member has this node's name)
     * @param nodeId this node's id. Without a cluster, this field, nodeName, boot and address are null.
     * @param nodeName this node's display name
     * @param nodeNames the display name of each node, by id
     * @param boot an id that changes with each start
     * @param address the address at which peers reach this node
     * @param clusterSize the number of members, including this node
     * @param nodes the number of nodes in each state
     * @param seeds the peers that this node contacts to join the cluster
     * @param insecure whether the node runs without keys on an address that other hosts can reach
     * @param keys the number of keys in the keyring
     * @param behind the data that this node still needs from peers to be ready; null after the first complete sync
     * @param trouble why this node has no peers: a failed join, or seeds that do not answer; null if there is no error
     * @param facts counters for the exchange of health, circuit and drain states
     * @param sync the state of connection replication
     * @param refused refused peer connections and frames, by reason
     * @param withoutForwardSecrecy peers whose version encrypts links without forward secrecy
     */
    public record ClusterView(
            String status,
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
     * The state of connection replication.
     *
     * @param inSync whether this node has received the connections and target states of all peers
     * @param own the number of connections that this node replicates to its peers
     * @param shadows the number of connections replicated from peers
     * @param capacity the maximum number of connections that can be replicated from peers
     * @param shadowsByOwner the number of connections replicated from each peer
     * @param unprotected this node's connections that no live peer has acknowledged yet
     * @param promoted connections taken over from peers since the data path was loaded
     * @param lagP50Ms the median replication delay; 0 if there was no new connection in the last minute
     * @param lagP99Ms the 99th percentile of the replication delay
     * @param malformed the number of invalid messages that were dropped
     * @param otherVersion the number of dropped messages from nodes of another version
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
     * @param name the node's configured id, or else its host name. Duplicate host names get a unique suffix
     * @param state {@code alive}, {@code suspected}, {@code dead} or {@code left}
     * @param self whether the listed node is the node that answers the request
     * @param boot an id that changes with each start
     * @param address the address at which peers reach the node
     * @param sinceMs the time spent in the current state
     * @param inSync whether this node has received the listed node's target states and connections
     * @param shadows the number of the listed node's connections that are replicated to this node
     * @param peerRoles the peer's distinct VRRP roles, such as {@code master}. Empty for this node and for peers that
     *     are not alive. Also empty if the peer has no VRRP, or its Weir version does not report roles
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

    /**
     * @param inSync whether this node has received the target states and connections of all peers
     * @param sync the state of connection replication
     * @param facts counters for the exchange of health, circuit and drain states
     * @param peers the state of each peer, by id
     */
    public record ClusterSyncView(boolean inSync, FlowsView sync, FactCounts facts, Map<String, PeerView> peers) {}

    /**
     * The synchronization state of one peer.
     *
     * @param factsDrawn whether this node has received the peer's health, circuit and drain states
     */
    record PeerView(boolean factsDrawn, @JsonUnwrapped ReplicationStatus.Peer flows) {}

    private static final ReplicationStatus.Peer NO_PEER_DATA =
            new ReplicationStatus.Peer(false, false, false, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    public static ClusterView status(Cluster cluster) {
        ClusterStatus status = cluster.status();
        Optional<ClusterNode> self = status.node().flatMap(status::find);
        return new ClusterView(
                ViewJson.kebab(status.state()),
                status.node().map(NodeId::name),
                status.node().map(cluster::nameOf),
                names(status, cluster),
                self.map(node -> node.boot().toString()),
                self.map(ClusterNode::address),
                status.size(),
                counts(status),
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

    private static Map<String, String> names(ClusterStatus status, Cluster cluster) {
        Map<String, String> names = new TreeMap<>();
        status.nodes().forEach(node -> names.put(node.node().name(), cluster.nameOf(node.node())));
        return names;
    }

    private static Map<String, Integer> counts(ClusterStatus status) {
        Map<String, Integer> counts = new TreeMap<>();
        for (ClusterNode.State state : ClusterNode.State.values()) {
            counts.put(ViewJson.kebab(state), 0);
        }
        status.nodes().forEach(node -> counts.merge(ViewJson.kebab(node.state()), 1, Integer::sum));
        return counts;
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
        Map<String, ClusterNodeView> nodes = new LinkedHashMap<>();
        status.nodes().stream()
                .sorted(Comparator.comparing(ClusterNode::node))
                .forEach(node -> nodes.putIfAbsent(
                        node.node().name(),
                        node(status, node, cluster.nameOf(node.node()), peerRoles.apply(node.node()))));
        return nodes;
    }

    private static ClusterNodeView node(ClusterStatus status, ClusterNode node, String name, List<String> roles) {
        boolean self = status.node().equals(Optional.of(node.node()));
        return new ClusterNodeView(
                name,
                node.state(),
                self,
                node.boot().toString(),
                node.address(),
                node.since().toMillis(),
                node.state().isPresent() && (self || status.isInSync(node.node())),
                peer(status, node.node()).shadows(),
                !self && node.state() == ClusterNode.State.ALIVE ? roles : List.of());
    }

    private static ReplicationStatus.Peer peer(ClusterStatus status, NodeId node) {
        return status.flows().peers().getOrDefault(node, NO_PEER_DATA);
    }

    public static ClusterSyncView sync(ClusterStatus status) {
        Map<String, PeerView> peers = new TreeMap<>();
        status.nodes().stream()
                .filter(node -> node.state().isPresent() && !status.node().equals(Optional.of(node.node())))
                .map(ClusterNode::node)
                .forEach(id -> peers.put(
                        id.name(), new PeerView(!status.facts().undrawn().contains(id), peer(status, id))));
        return new ClusterSyncView(
                status.isInSync(), flows(status), status.facts().counts(), peers);
    }
}
