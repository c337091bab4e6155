package io.weir.flow;

import java.util.ArrayList;
import java.util.List;

/** Sends this node's flow table to the peers that asked for it. The slowest peer sets the pace. */
final class TableSync implements AutoCloseable {

    private static final long STALL_TIMEOUT_NANOS = 5_000_000_000L;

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
        List<FlowRecord> batch = new ArrayList<>();
        boolean hasMore = walk.next(batch::add);
        long[] fingerprints = index.putScanned(batch);
        for (OutgoingStream peer : peers) {
            for (int i = 0; i < fingerprints.length; i++) {
                peer.onScanned(batch.get(i), fingerprints[i], now);
            }
        }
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
        return peers.stream().allMatch(peer -> !peer.isSyncing() || peer.hasCapacity());
    }

    @Override
    public void close() {
        walk.close();
    }
}
