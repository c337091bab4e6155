package io.weir.flow;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;

/**
 * Sends the flows of some hash buckets to the peers that asked for them. The slowest peer sets the pace.
 *
 * <p>The scan sees a flow open or close before the flow's event arrives. If such a change entered this node's checksum
 * without being sent, the peer would find a mismatch at the end of the scan, and restart the stream. So the scan
 * ignores the other buckets, and all of its peers get the same buckets.
 */
final class TableSync implements AutoCloseable {

    private static final long STALL_TIMEOUT_NANOS = 5_000_000_000L;
    private static final int USUAL_BATCH_SIZE = 4096;

    private final OwnFlows.Scan walk;
    private final OwnFlowIndex index;
    private final List<OutgoingStream> peers;
    private final BitSet buckets = new BitSet();
    private long lastBatchAt;

    /** @param peers empty for the periodic scan, which only corrects this node's checksums */
    TableSync(OwnFlows own, OwnFlowIndex index, List<OutgoingStream> peers, long now) {
        peers.forEach(peer -> buckets.or(peer.requestedBuckets()));
        if (peers.isEmpty()) {
            buckets.or(OwnFlowIndex.ALL);
        }
        index.beginScan(own.count());
        peers.forEach(peer -> peer.beginScan(buckets, now));
        this.walk = own.scan();
        this.index = index;
        this.peers = new ArrayList<>(peers);
        this.lastBatchAt = now;
    }

    /** Sends the next batch of flows to the peers. Returns false once the table scan is done. */
    boolean step(long now) {
        peers.removeIf(peer -> !peer.isSyncing());
        if (!canStep()) {
            if (now - lastBatchAt >= STALL_TIMEOUT_NANOS) {
                peers.stream().filter(peer -> !peer.hasCapacity()).forEach(peer -> peer.restart(now));
            }
            return true;
        }
        lastBatchAt = now;
        List<FlowRecord> batch = new ArrayList<>(USUAL_BATCH_SIZE);
        boolean hasMore = walk.next(batch::add);
        FlowRecord[] flows = batch.toArray(new FlowRecord[0]); // the C1 compiler cannot inline the methods of List
        FlowRecord[] wanted = coversAllBuckets() ? flows : inScannedBuckets(flows);
        index.putScanned(wanted);
        peers.forEach(peer -> peer.onScanned(wanted, now));
        if (!hasMore) {
            index.endScan(buckets);
            peers.forEach(peer -> peer.endScan(now));
        }
        return hasMore;
    }

    private FlowRecord[] inScannedBuckets(FlowRecord[] flows) {
        return Arrays.stream(flows)
                .filter(flow -> buckets.get(FlowFingerprint.bucket(index.fingerprint(flow))))
                .toArray(FlowRecord[]::new);
    }

    boolean coversAllBuckets() {
        return buckets.equals(OwnFlowIndex.ALL);
    }

    boolean hasNoPeers() {
        return peers.isEmpty();
    }

    boolean canStep() {
        for (OutgoingStream peer : peers) {
            if (peer.isSyncing() && !peer.hasCapacity()) {
                return false;
            }
        }
        return true;
    }

    @Override
    public void close() {
        walk.close();
    }
}
