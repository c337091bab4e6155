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
 * @param nodes all members and recent former members, sorted by name, including this node
 * @param seeds the peers that this node contacts to join the cluster, and retries while they are missing
 * @param insecure whether this node runs without keys on an address that other hosts can reach
 * @param keys the number of keys in the keyring; 0 if links are not encrypted
 * @param behind what this node has yet to receive from peers before it is ready; empty after the first synchronization
 * @param trouble why this node could not join the cluster, such as seeds that do not answer
 * @param facts the progress of sharing health, circuit and drain states with peers
 * @param flows the state of connection replication; NONE if disabled
 * @param promoted the number of connections taken over from peers since the data path was loaded
 * @param refused the number of refused peer connections and frames, by reason
 * @param withoutForwardSecrecy the peers whose version encrypts links without forward secrecy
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

    public Optional<ClusterNode> find(NodeId id) {
        return nodes.stream().filter(member -> member.node().equals(id)).findFirst();
    }

    /** The number of members, including this node. */
    public int size() {
        return Math.toIntExact(
                nodes.stream().filter(member -> member.state().isPresent()).count());
    }

    /** Whether this node has received all target states and connections of the given live peer. */
    public boolean isInSync(NodeId peer) {
        return !facts.undrawn().contains(peer) && flows.isInSync(peer);
    }

    /** Whether this node has received all target states and connections of all peers. */
    public boolean isInSync() {
        return nodes.stream()
                .filter(member -> !node.equals(Optional.of(member.node()))
                        && member.state().isPresent())
                .allMatch(member -> isInSync(member.node()));
    }
}
