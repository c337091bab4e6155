package io.weir.admin.views;

import io.weir.admin.HttpErrors;
import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.flow.ReplicationStatus;
import io.weir.model.NodeId;
import io.weir.policy.FactCounts;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The cluster as JSON. */
public final class ClusterViews {

    private static final double NANOS_PER_MS = 1e6;

    private ClusterViews() {}

    /**
     * @param status {@code running}, {@code disabled}, or {@code stood-back}: another member has the same name
     * @param nodeId this node's id; like {@code nodeName}, {@code boot} and {@code address} null without a cluster
     * @param nodeName what people call this node
     * @param nodeNames what people call each node, by its id
     * @param boot a new id for each start
     * @param address where peers reach it
     * @param clusterSize number of members, including this node
     * @param nodes number of nodes in each state
     * @param seeds peers that are asked first
     * @param insecure whether it runs without keys on an address that other hosts can reach
     * @param keys number of keys in the keyring
     * @param behind what this node must still receive from peers before it is ready; null once it was in sync
     * @param trouble why it is not a member, or which seeds do not answer while it is alone; null: no trouble
     * @param facts health, circuits and drains
     * @param sync connections
     * @param refused refused connections and frames of peers, by reason
     * @param withoutForwardSecrecy peers whose version has encrypted links without forward secrecy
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
     * @param inSync whether connections and facts of all peers are known here
     * @param own connections of this node, which it tells its peers
     * @param shadows connections of peers held ready here
     * @param capacity largest number of shadows
     * @param shadowsByOwner by the node that has the connections
     * @param unprotected connections of {@code own} that no living peer has acknowledged yet
     * @param promoted connections of peers that this node took over since the data path was loaded
     * @param lagP50Ms median time until a peer holds a new connection ready; 0 without new connections in the last minute
     * @param lagP99Ms the 99th percentile of the same
     * @param malformed dropped invalid messages
     * @param otherVersion dropped messages of nodes with another version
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
     * @param name its host name if its id is generated, with the id beside it if two are alike; else its id
     * @param state {@code alive}, {@code suspected}, {@code dead} or {@code left}
     * @param self whether it is this node
     * @param boot a new id for each start
     * @param address where peers reach it
     * @param sinceMs time in its present state
     * @param inSync whether its facts and connections are known here
     * @param shadows its connections held ready here
     */
    public record ClusterNodeView(
            String name,
            ClusterNode.State state,
            boolean self,
            String boot,
            String address,
            long sinceMs,
            boolean inSync,
            long shadows) {}

    /**
     * @param inSync whether facts and connections of all peers are known here
     * @param sync connections
     * @param facts health, circuits and drains
     * @param peers by id
     */
    public record ClusterSyncView(boolean inSync, FlowsView sync, FactCounts facts, Map<String, PeerView> peers) {}

    /**
     * @param factsDrawn whether its facts are known here
     * @param linked whether the link for connections is up
     * @param told whether it knows all connections of this node
     * @param inSync whether its connections are all held ready here
     * @param shadows its connections held ready here
     * @param underwayBytes sent to it and not acknowledged yet
     * @param sentBytes since the link came up
     * @param receivedBytes since this node started
     * @param restarts how often all connections had to be sent again, in either direction
     * @param repairs how often it sent some connections again
     * @param refused its connections that found no room here
     * @param kept its connections that this node has taken over
     * @param unknown its connections whose target is not configured here
     */
    record PeerView(
            boolean factsDrawn,
            boolean linked,
            boolean told,
            boolean inSync,
            long shadows,
            long underwayBytes,
            long sentBytes,
            long receivedBytes,
            long restarts,
            long repairs,
            long refused,
            long kept,
            long unknown) {}

    private static final ReplicationStatus.Peer SILENT =
            new ReplicationStatus.Peer(false, false, false, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    public static ClusterView status(Cluster cluster) {
        ClusterStatus status = cluster.status();
        Optional<ClusterNode> self = status.node().flatMap(status::find);
        return new ClusterView(
                HttpErrors.kebab(status.state()),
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
            counts.put(HttpErrors.kebab(state), 0);
        }
        status.nodes().forEach(node -> counts.merge(HttpErrors.kebab(node.state()), 1, Integer::sum));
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
                millis(flows.lagMedian()),
                millis(flows.lag99()),
                flows.malformed(),
                flows.otherVersion());
    }

    private static double millis(Duration time) {
        return time.toNanos() / NANOS_PER_MS;
    }

    public static Map<String, ClusterNodeView> nodes(Cluster cluster) {
        ClusterStatus status = cluster.status();
        return status.nodes().stream()
                .sorted(Comparator.comparing(ClusterNode::node))
                .collect(Collectors.toMap(
                        node -> node.node().name(),
                        node -> node(status, node, cluster.nameOf(node.node())),
                        (one, _) -> one,
                        LinkedHashMap::new));
    }

    private static ClusterNodeView node(ClusterStatus status, ClusterNode node, String name) {
        boolean self = status.node().equals(Optional.of(node.node()));
        return new ClusterNodeView(
                name,
                node.state(),
                self,
                node.boot().toString(),
                node.address(),
                node.since().toMillis(),
                node.state().isPresent() && (self || status.isInSync(node.node())),
                peer(status, node.node()).shadows());
    }

    private static ReplicationStatus.Peer peer(ClusterStatus status, NodeId node) {
        return Optional.ofNullable(status.flows().peers().get(node)).orElse(SILENT);
    }

    public static ClusterSyncView sync(ClusterStatus status) {
        Map<String, PeerView> peers = new TreeMap<>();
        status.nodes().stream()
                .filter(node -> node.state().isPresent() && !status.node().equals(Optional.of(node.node())))
                .forEach(node -> peers.put(node.node().name(), peerView(status, node.node())));
        return new ClusterSyncView(
                status.isInSync(), flows(status), status.facts().counts(), peers);
    }

    private static PeerView peerView(ClusterStatus status, NodeId node) {
        ReplicationStatus.Peer peer = peer(status, node);
        return new PeerView(
                !status.facts().undrawn().contains(node),
                peer.linked(),
                peer.told(),
                peer.inSync(),
                peer.shadows(),
                peer.underwayBytes(),
                peer.sentBytes(),
                peer.receivedBytes(),
                peer.restarts(),
                peer.repairs(),
                peer.refused(),
                peer.kept(),
                peer.unknown());
    }
}
