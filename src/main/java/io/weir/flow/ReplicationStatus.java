package io.weir.flow;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The status of flow replication.
 *
 * @param inSync whether this node has all flows of its connected peers
 * @param own how many flows this node replicates to peers
 * @param shadows how many peer flows are stored here
 * @param capacity how many peer flows fit here
 * @param unprotected how many local flows no peer has acknowledged
 * @param lagMedian the median replication delay; zero when idle
 * @param malformed how many frames were invalid
 * @param otherVersion how many frames had an unknown version
 */
public record ReplicationStatus(
        Map<NodeId, Peer> peers,
        boolean inSync,
        long own,
        long shadows,
        long capacity,
        long unprotected,
        Duration lagMedian,
        Duration lag99,
        long malformed,
        long otherVersion) {

    public static final ReplicationStatus NONE = unshared(0);

    public static ReplicationStatus unshared(long flows) {
        return new ReplicationStatus(Map.of(), true, 0, 0, 0, flows, Duration.ZERO, Duration.ZERO, 0, 0);
    }

    /**
     * The replication status of one peer.
     *
     * @param told whether we have sent all our flows
     * @param inSync whether we have received all of the peer's flows
     * @param shadows how many of the peer's flows we store
     * @param underwayBytes bytes sent but not yet acknowledged
     * @param sentBytes bytes sent since the link came up
     * @param receivedBytes bytes received since this node started
     * @param restarts the number of full resyncs
     * @param repairs the number of partial resyncs
     * @param refused how many of the peer's flows did not fit into our table
     * @param kept how many of the peer's flows we forward ourselves
     * @param unknown how many of the peer's flows have a target that we do not know
     */
    public record Peer(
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

    public boolean isInSync(NodeId peer) {
        return Optional.ofNullable(peers.get(peer)).map(Peer::inSync).orElse(capacity == 0);
    }

    /** Returns how many of a peer's flows are replicated on this node. The peer may be dead. */
    public long shadowsOf(NodeId peer) {
        return Optional.ofNullable(peers.get(peer)).map(Peer::shadows).orElse(0L);
    }

    public ReplicationStatus {
        peers = Collections.unmodifiableMap(new TreeMap<>(peers));
    }
}
