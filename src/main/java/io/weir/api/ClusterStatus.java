package io.weir.api;

import io.weir.flow.ReplicationStatus;
import io.weir.model.NodeId;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The state of the cluster, as this node sees it.
 *
 * @param node this node's name; empty without a cluster
 * @param nodes all members and the last former ones, by name, including this node
 * @param seeds peers that are asked first, and again while they are missing
 * @param insecure whether this node runs without keys on an address that other hosts can reach
 * @param keys number of keys in the keyring; 0: links are not encrypted
 * @param behind what this node must still receive from peers before it is ready; empty once it was in sync since its start
 * @param trouble why this node is not a member although the cluster is enabled, or which seeds do not answer while it is alone
 * @param facts state of the exchange of facts
 * @param flows state of the replication of connections; NONE if disabled
 * @param promoted connections of peers that this node took over since the data path was loaded
 * @param refused refused connections and frames of peers, by reason
 * @param withoutForwardSecrecy peers whose version has encrypted links without forward secrecy
 */
public record ClusterStatus(
        State state,
        Optional<NodeId> node,
        List<ClusterNode> nodes,
        List<String> seeds,
        boolean insecure,
        int keys,
        Optional<String> behind,
        Optional<String> trouble,
        FactStatus facts,
        ReplicationStatus flows,
        long promoted,
        Map<String, Long> refused,
        Set<NodeId> withoutForwardSecrecy) {

    public enum State {
        /** The settings do not enable a cluster. */
        DISABLED,
        RUNNING,
        /** Another member has the same name, so this node does not join. */
        STOOD_BACK
    }

    static final ClusterStatus DISABLED = new ClusterStatus(
            State.DISABLED,
            Optional.empty(),
            List.of(),
            List.of(),
            false,
            0,
            Optional.empty(),
            Optional.empty(),
            FactStatus.NONE,
            ReplicationStatus.NONE,
            0,
            Map.of(),
            Set.of());

    /** A status in which all peers have forward secrecy. */
    public ClusterStatus(
            State state,
            Optional<NodeId> node,
            List<ClusterNode> nodes,
            List<String> seeds,
            boolean insecure,
            int keys,
            Optional<String> behind,
            Optional<String> trouble,
            FactStatus facts,
            ReplicationStatus flows,
            long promoted,
            Map<String, Long> refused) {
        this(state, node, nodes, seeds, insecure, keys, behind, trouble, facts, flows, promoted, refused, Set.of());
    }

    public ClusterStatus {
        nodes = List.copyOf(nodes);
        seeds = List.copyOf(seeds);
        refused = Collections.unmodifiableMap(new TreeMap<>(refused));
        withoutForwardSecrecy = Collections.unmodifiableSet(new TreeSet<>(withoutForwardSecrecy));
    }

    /** Empty if the node is unknown. */
    public Optional<ClusterNode> find(NodeId wanted) {
        return nodes.stream().filter(known -> known.node().equals(wanted)).findFirst();
    }

    /** The number of members, including this node. */
    public int size() {
        return Math.toIntExact(
                nodes.stream().filter(known -> known.state().isPresent()).count());
    }

    /** Whether this node knows all facts and connections of a living peer. */
    public boolean isInSync(NodeId peer) {
        return !facts.undrawn().contains(peer) && flows.isInSync(peer);
    }

    /** Whether this node knows all facts and connections of all peers. */
    public boolean isInSync() {
        return nodes.stream()
                .filter(known ->
                        !node.equals(Optional.of(known.node())) && known.state().isPresent())
                .allMatch(known -> isInSync(known.node()));
    }
}
