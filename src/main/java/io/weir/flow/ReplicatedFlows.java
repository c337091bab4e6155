package io.weir.flow;

import io.weir.flow.FlowFrame.Change;
import io.weir.flow.Replicas.Result;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Stores copies of one peer's flows in this node's kernel. Also keeps a hash of each flow, to check that both nodes are
 * in sync. Times are in nanoseconds.
 */
final class ReplicatedFlows {

    /**
     * If this node and a peer both claim a flow, the node that saw a packet last becomes the owner. Timestamps are
     * imprecise, so the peer wins only if its packet is newer by this margin. {@code bpf/order/ownership.h} has a
     * copy of the value.
     */
    private static final Duration MARGIN = Duration.ofSeconds(2);

    private static final long DROP_NANOS = Duration.ofSeconds(10).toNanos();

    /**
     * How long a replica stays after the peer's scan has missed its flow. The scan can overtake the flow's close event.
     * If that event reports a deletion, this node needs the replica to reset the connection ({@code bpf/deleted.h}).
     */
    private static final long LATE_CLOSE_NANOS = Duration.ofMillis(500).toNanos();

    /**
     * Flows that did not fit into the replica table are requested from the peer again, once 1/16 of the table is free.
     * Requesting them whenever one slot is free would be too costly.
     */
    private static final int FREE_DIVISOR = 16;

    /**
     * Limits how many flows this node tracks per peer, as a multiple of the replica table's capacity. Flows over the
     * limit are ignored for now, and requested again later.
     */
    private static final int CAPACITY_FACTOR = 2;

    /** Replicated flows are reassigned to another peer in batches of this size, because there may be millions. */
    private static final int HAND_OVER_BATCH = 1024;

    private final NodeId owner;
    private final Replicas replicas;
    private final FlowOwners owners;
    private long tableId;

    /** The peer's open flows. The set also marks the flows whose proxy or target is unknown on this node. */
    private FlowFingerprintSet flows = new FlowFingerprintSet(0);

    private BucketRequests requests = new BucketRequests();
    private BitSet syncBuckets = new BitSet();

    /** Whether the flow table may still hold replicas from an earlier session with this peer. */
    private boolean hasOldReplicas;

    /** Whether the kernel has replicas of flows that this peer no longer reports. */
    private boolean hasUnreported;

    private long unreportedSince;
    private long lateClosesUntil;

    /** Whether the peer has reported more flows than this node can track. If so, the flow checksums cannot match. */
    private boolean overfull;

    // These fields count the peer's flows for ReplicationStatus.
    long refused; // flows for which this node had no room
    long kept; // flows that this node forwards itself
    long unknown; // flows whose target or proxy is not configured on this node

    ReplicatedFlows(NodeId owner, FlowOwners owners) {
        this.owner = owner;
        this.replicas = owners.replicas();
        this.owners = owners;
        this.hasOldReplicas = replicas.count(owner) > 0;
    }

    int size() {
        return flows.size();
    }

    Digest digest() {
        return flows.digest();
    }

    /** Whether the peer has too many flows to track. Stays true until the flow count falls to 15/16 of the limit. */
    boolean isOverfull() {
        overfull &= flows.size() > maxTracked() - maxTracked() / FREE_DIVISOR;
        return overfull;
    }

    private long maxTracked() {
        long capacity = replicas.capacity();
        return capacity > Long.MAX_VALUE / CAPACITY_FACTOR ? capacity : CAPACITY_FACTOR * capacity;
    }

    boolean containsExact(FlowRecord flow) {
        return flows.containsExact(flows.of(flow));
    }

    /** Handles the peer's death. Its replicated flows stay in the kernel, so that this node can take them over. */
    void onPeerDead() {
        flows.clear();
        hasOldReplicas = true;
        hasUnreported = false;
    }

    /** Removes the replicas of a peer that has disabled replication. Keeps those that another peer also reports. */
    void onSharingStopped() {
        flows.clear();
        requests = new BucketRequests();
        overfull = false;
        hasOldReplicas = false;
        dropUnreported(false);
    }

    void onHello(FlowFrame.Hello hello) {
        tableId = hello.tableId();
        if (replicas.count(owner) == 0) {
            replicas.setTableId(owner, tableId);
        }
        if (flows.secret() != hello.secret()) {
            flows.clear();
            flows = new FlowFingerprintSet(hello.secret());
            hasOldReplicas = replicas.count(owner) > 0;
        }
        flows.unflag(OwnFlowIndex.ALL);
        requests = new BucketRequests();
        overfull = false;
    }

    void onBegin(BitSet buckets) {
        syncBuckets = buckets;
        requests.onResent(buckets);
        flows.unflag(buckets);
        flows.beginMark(replicas.capacity());
    }

    /**
     * Called when the peer has finished resending the open flows in {@code syncBuckets}. Forgets any other flows in
     * those hash buckets, because the peer no longer has them.
     *
     * @param isFullSync whether the peer has resent all buckets
     */
    void onEnd(boolean isFullSync, long now) {
        int removed = flows.sweep(syncBuckets);
        if ((removed > 0 || hasOldReplicas || hasNewTable()) && !hasUnreported) {
            hasUnreported = true;
            unreportedSince = now;
            lateClosesUntil = now;
        }
        if (removed > 0) {
            lateClosesUntil = now + LATE_CLOSE_NANOS;
        }
        hasOldReplicas &= !isFullSync;
    }

    /**
     * Compares our checksums with the peer's, and asks the peer to resend the hash buckets that differ. Returns true if
     * all checksums match.
     */
    boolean compare(FlowFrame.BucketSums sums) {
        BitSet differing = flows.differing(sums.counts(), sums.sums());
        requests.addDiffering(differing);
        return differing.isEmpty();
    }

    /**
     * Asks the peer to resend a flow that it has reported. This restores the replica if a second peer, which reported
     * the same flow, has removed it.
     */
    void requestResend(FlowRecord flow) {
        long fingerprint = flows.of(flow);
        if (flows.contains(fingerprint)) {
            requests.addMissing(fingerprint);
        }
    }

    /** After a configuration change, asks the peer to resend the flows whose proxy or target was unknown here. */
    void onConfigured() {
        requests.addDiffering(flows.unflag(OwnFlowIndex.ALL));
    }

    boolean lacksFlows() {
        return requests.lacksFlows() || flows.hasFlagged();
    }

    boolean hasConflicts() {
        return requests.hasConflicts();
    }

    /** Resends the flows that both this node and the peer claim to own, so that the peer sees the conflict. */
    void resendConflicts(long now) {
        BitSet buckets = requests.takeConflicts(now);
        owners.outgoing(owner).ifPresent(stream -> stream.resend(buckets));
    }

    BitSet dueBuckets(long now) {
        // Reading the table's size takes two system calls, and only matters if flows are missing.
        return requests.dueBuckets(now, requests.lacksFlows() && hasFreeCapacity());
    }

    private boolean hasFreeCapacity() {
        long capacity = replicas.capacity();
        return replicas.size() < capacity - capacity / FREE_DIVISOR;
    }

    /**
     * Handles the flows that the peer no longer reports:
     * <ul>
     * <li>A flow that has ended is removed.
     * <li>A flow that has moved is assigned to its new owner.
     * <li>A flow that the peer lost, as in a reboot, is taken over.
     * </ul>
     *
     * @param allSynced whether all peers have sent their flows; if not, the cleanup is briefly postponed
     */
    void dropStale(boolean allSynced, long now) {
        // A flow that looks stale may have moved to another peer. Before dropping it, wait up to DROP_NANOS for all
        // peers to report their flows.
        boolean shouldWait = !allSynced || now - lateClosesUntil < 0;
        if (!hasUnreported || (shouldWait && now - unreportedSince < DROP_NANOS)) {
            return;
        }
        dropUnreported(hasNewTable());
        replicas.setTableId(owner, tableId);
    }

    private void dropUnreported(boolean takeOver) {
        Map<NodeId, List<FlowRecord>> handovers = new TreeMap<>();
        Predicate<FlowRecord> ownerless = flow -> !flows.contains(flows.of(flow)) && !reassign(flow, handovers);
        if (takeOver) {
            // The peer has lost its flow table, for example in a reboot. Take over all these flows, because this node
            // may have the only replicas.
            replicas.claim(owner, ownerless);
        } else {
            replicas.removeIf(owner, ownerless);
        }
        handOver(handovers);
        hasUnreported = false;
    }

    /** Whether the peer's flow table has been replaced, for example by a reboot. */
    private boolean hasNewTable() {
        return replicas.tableId(owner).orElse(tableId) != tableId;
    }

    /** @param delayMillis the time that the changes spent in transit */
    void apply(List<Change> changes, long delayMillis, long now) {
        long maxTracked = maxTracked();
        boolean hasOwnFlows = !owners.index().isEmpty();
        // Arrays, because the C1 compiler cannot inline the methods of List.
        Change[] all = changes.toArray(new Change[0]);
        FlowRecord[] open = new FlowRecord[all.length];
        int openCount = 0;
        long[] fingerprints = new long[all.length];
        for (int i = 0; i < all.length; i++) {
            fingerprints[i] = flows.of(all[i].flow());
        }
        List<FlowRecord> conflicts = new ArrayList<>();
        List<FlowRecord> closed = new ArrayList<>();
        for (int i : FlowFingerprint.lastIndices(fingerprints)) { // only the last change of each flow matters
            flows.prefetch(fingerprints, i);
            Change change = all[i];
            boolean isOwn = hasOwnFlows && owners.isOwn(change.flow());
            if (!change.open()) {
                if (isOwn) {
                    applySkippedCloseFlags(changes, fingerprints, i, delayMillis, now);
                }
                closed.add(change.flow());
            } else if (flows.size() >= maxTracked && !flows.contains(fingerprints[i])) {
                overfull = true;
                refused++;
            } else {
                flows.put(fingerprints[i]);
                FlowRecord flow = aged(change.flow(), delayMillis, isOwn);
                open[openCount++] = flow;
                if (isOwn) {
                    conflicts.add(flow);
                }
            }
        }
        close(closed, now);
        if (openCount > 0) {
            put(Arrays.asList(Arrays.copyOf(open, openCount)), conflicts, now);
        }
    }

    /**
     * Applies the FIN or RST flags from a flow's previous change in this batch. They would otherwise be lost, because
     * {@link #apply} keeps only each flow's last change.
     */
    private void applySkippedCloseFlags(
            List<Change> changes, long[] fingerprints, int index, long delayMillis, long now) {
        for (int i = index - 1; i >= 0; i--) {
            if (fingerprints[i] == fingerprints[index]) {
                Change previous = changes.get(i);
                if (previous.open() && !previous.flow().closeFlags().isEmpty()) {
                    apply(List.of(previous), delayMillis, now);
                }
                return;
            }
        }
    }

    private static FlowRecord aged(FlowRecord flow, long delayMillis, boolean isOwn) {
        if (!isOwn && delayMillis < TransitDelay.NEGLIGIBLE_MILLIS) {
            return flow;
        }
        return flow.olderBy(delayMillis, isOwn ? delayMillis + MARGIN.toMillis() : delayMillis);
    }

    private void close(List<FlowRecord> closed, long now) {
        List<FlowRecord> removed = new ArrayList<>();
        List<FlowRecord> ownFlows = new ArrayList<>();
        Map<NodeId, List<FlowRecord>> handovers = new TreeMap<>();
        for (FlowRecord flow : closed) {
            flows.remove(flows.of(flow));
            if (owners.isOwn(flow)) {
                removed.add(flow);
                ownFlows.add(flow);
            } else if (!reassign(flow, handovers)) {
                removed.add(flow);
            }
        }
        if (!removed.isEmpty()) {
            replicas.remove(owner, removed);
        }
        // Resend only now: the removal ends the flows that the peer has deleted, unless they were idle only there.
        ownFlows.forEach(flow -> owners.resend(owner, flow, now));
        handOver(handovers);
    }

    /**
     * Assigns the replica to a new owner: another peer that has reported the same flow. Returns false if there is no
     * such peer.
     */
    private boolean reassign(FlowRecord flow, Map<NodeId, List<FlowRecord>> handovers) {
        NodeId other = owners.otherOwner(owner, flow).orElse(null);
        if (other == null) {
            owners.requestFromOthers(owner, flow); // this replica may have overwritten another peer's version
            return false;
        }
        List<FlowRecord> batch = handovers.computeIfAbsent(other, _ -> new ArrayList<>());
        batch.add(flow);
        if (batch.size() == HAND_OVER_BATCH) {
            replicas.handOver(owner, other, handovers.remove(other));
        }
        return true;
    }

    private void handOver(Map<NodeId, List<FlowRecord>> handovers) {
        handovers.forEach((other, batch) -> replicas.handOver(owner, other, batch));
    }

    /**
     * Stores replicas of the peer's open flows.
     *
     * @param conflicts the flows in {@code open} that this node also forwards itself
     */
    private void put(List<FlowRecord> open, List<FlowRecord> conflicts, long now) {
        Result result = replicas.put(owner, open);
        refused += result.refused().size();
        kept += result.kept().size();
        unknown += result.unknown().size();
        result.refused().forEach(flow -> requests.addRefused(flows.of(flow), now));
        flows.flag(flows.of(result.unknown()));
        // Both this node and the peer claim to own the flows in result.kept(). Schedule another attempt to resolve
        // these conflicts.
        result.kept().stream()
                // The loser of a conflict must store a replica. Skip flows that the peer's version cannot store.
                .filter(flow -> owners.supports(owner, flow))
                .forEach(flow -> requests.addConflict(flows.of(flow), owners.ownBucket(flow), now));
        if (!conflicts.isEmpty()) {
            Set<FlowRecord> stillOwn = new HashSet<>(result.kept());
            stillOwn.addAll(result.refused());
            conflicts.stream().filter(flow -> !stillOwn.contains(flow)).forEach(flow -> owners.release(flow, now));
        }
    }
}
