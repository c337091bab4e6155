package io.weir.flow;

import java.util.ArrayList;
import java.util.List;

/** Sends this node's flow table to the peers that asked for it. The slowest peer sets the pace. */
final class TableSync implements AutoCloseable {

    private static final long STALL_TIMEOUT_NANOS = 5_000_000_000L;
    private static final int USUAL_BATCH_SIZE = 4096;

    private final OwnFlows.Scan walk;
    private final OwnFlowIndex index;
    private final List<OutgoingStream> peers;
    private long lastBatchAt;

    TableSync(OwnFlows own, OwnFlowIndex index, List<OutgoingStream> peers, long now) {
        index.beginScan(own.count());
        peers.forEach(peer -> peer.beginScan(now));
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
        long[] fingerprints = index.putScanned(flows);
        peers.forEach(peer -> peer.onScanned(flows, fingerprints, now));
        if (!hasMore) {
            index.endScan();
            peers.forEach(peer -> peer.endScan(now));
        }
        return hasMore;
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
