package io.weir.flow;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The status of flow replication. A replica is this node's copy of a peer's flow.
 *
 * @param peers the connected peers, and disconnected peers that still have replicas here
 * @param inSync whether this node has all flows of all connected peers
 * @param own the number of flows that this node owns and sends to its peers; zero if it has no peer
 * @param shadows the number of replicas
 * @param capacity the maximum number of replicas
 * @param unprotected the number of this node's flows that no live peer has acknowledged yet
 * @param lagMedian the median delay until a peer applies a data path event; zero if there was no event in the last
 *     minute
 * @param lag99 the 99th percentile of that delay
 * @param malformed the number of malformed frames
 * @param otherVersion the number of frames that were dropped because of an unknown version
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
     * @param linked whether the link to the peer is up
     * @param told whether all flows of this node have been sent to the peer
     * @param inSync whether this node has all of the peer's flows
     * @param shadows the number of the peer's flows that are replicated here
     * @param underwayBytes the bytes sent to the peer and not yet acknowledged
     * @param sentBytes the bytes sent since the link came up
     * @param receivedBytes the bytes received since this node started
     * @param restarts how often this node or the peer had to start over and resend all of its flows
     * @param repairs how often the peer had to resend only a part of its flows
     * @param refused the number of the peer's flows that did not fit into the replica table
     * @param kept the number of the peer's flows that were not stored, because this node forwards them itself
     * @param unknown the number of the peer's flows whose target is not configured here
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
