package io.weir.flow;

import io.weir.flow.FlowFrame.Change;
import io.weir.flow.Shadows.Result;
import io.weir.model.MappedList;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The flows that one peer reports as its own, and their shadows in this node's kernel. Times are in nanoseconds.
 *
 * <p>If two nodes forward the same flow, the node whose last packet is at least two seconds older gives it up. The
 * margin is needed because packet times have a resolution of one second. So if packets arrive at both nodes, both keep
 * the flow. To compare packet times, both nodes resend the buckets with such flows at growing intervals. If a peer
 * closes a flow that this node still forwards, this node resends it to the peer.
 *
 * <p>A fingerprint is kept for each reported flow, even if the shadow table is full, up to twice that table's capacity.
 * An owner that reports more counts as not in sync, and the rest is not requested until it has fewer flows.
 */
final class ReplicatedFlows {

    /** This node gives a flow up if its last packet is at least this much older than the peer's. */
    private static final Duration MARGIN = Duration.ofSeconds(2);

    /** Transit delays shorter than this are ignored, because idle times are in whole seconds. */
    private static final long GRAIN_MILLIS = 500;

    private static final long DROP_NANOS = Duration.ofSeconds(10).toNanos();

    /**
     * Flows that did not fit are requested again only when 1/16 of the table is free, because whole buckets are resent.
     */
    private static final int FREE_PART = 16;

    /** The maximum number of fingerprints, as a multiple of the shadow table's capacity. */
    private static final int CAPACITY_FACTOR = 2;

    /** Shadows that change their owner are handed over in batches of this size, because there may be millions. */
    private static final int HAND_OVER_BATCH = 1024;

    private final NodeId owner;
    private final Shadows shadows;
    private final FlowOwners owners;
    private final Counts counts = new Counts();
    private long table;
    private FlowFingerprintSet flows = new FlowFingerprintSet(0);
    private BucketRequests requests = new BucketRequests();
    private BitSet announced = new BitSet();

    /** Whether the table has shadows of this owner from before its current stream. */
    private boolean hasOldShadows;

    /** Whether the table has shadows that this owner no longer reports. */
    private boolean unreported;

    private long unreportedSince;

    /** Whether the owner reported more flows than are remembered, so that no digest can match. */
    private boolean overfull;

    /** The counters for this owner since this process started. */
    static final class Counts {
        long refused;
        long kept;
        long unknown;
    }

    ReplicatedFlows(NodeId owner, Shadows shadows, FlowOwners owners) {
        this.owner = owner;
        this.shadows = shadows;
        this.owners = owners;
        this.hasOldShadows = shadows.count(owner) > 0;
    }

    Counts counts() {
        return counts;
    }

    /** The number of flows that the owner has reported as open. */
    int size() {
        return flows.size();
    }

    Digest digest() {
        return flows.digest();
    }

    /** Whether the owner exceeded the fingerprint limit, and too few of its flows have ended to request the rest. */
    boolean isOverfull() {
        overfull &= flows.size() > maxRemembered() - maxRemembered() / FREE_PART;
        return overfull;
    }

    private long maxRemembered() {
        long capacity = shadows.capacity();
        return capacity > Long.MAX_VALUE / CAPACITY_FACTOR ? capacity : CAPACITY_FACTOR * capacity;
    }

    /** Whether the owner reported this flow with this target and splice. */
    boolean containsAsIs(FlowRecord flow) {
        return flows.containsAsIs(flows.of(flow));
    }

    /** Discards a dead owner's reports. If it returns, its table id will show whether its flows have survived. */
    void dead() {
        flows.clear();
        hasOldShadows = true;
        unreported = false;
    }

    /** Removes the shadows of an owner that stopped replicating, except for flows that another peer also reports. */
    void sharingStopped() {
        flows.clear();
        requests = new BucketRequests();
        overfull = false;
        hasOldShadows = false;
        dropUnreported(false);
    }

    /** Handles the start of a stream, in which the owner will send all of its flows. */
    void onHello(FlowFrame.Hello hello) {
        table = hello.table();
        if (shadows.count(owner) == 0) {
            shadows.noteTable(owner, table);
        }
        if (flows.secret() != hello.secret()) {
            flows.clear();
            flows = new FlowFingerprintSet(hello.secret());
            hasOldShadows = shadows.count(owner) > 0;
        }
        requests = new BucketRequests();
        overfull = false;
    }

    /** Handles the announcement that all flows of these buckets follow. */
    void onBegin(BitSet buckets) {
        announced = buckets;
        requests.granted(buckets);
        flows.begin();
    }

    /**
     * Handles the end of the announced buckets.
     *
     * @param all whether all buckets were announced
     */
    void onEnd(boolean all, long now) {
        int gone = flows.sweep(announced);
        if ((gone > 0 || hasOldShadows || isOtherTable()) && !unreported) {
            unreported = true;
            unreportedSince = now;
        }
        hasOldShadows &= !all;
    }

    /**
     * Compares the sums of all buckets and requests those that differ.
     *
     * @return whether all are equal
     */
    boolean compare(FlowFrame.BucketSums sums) {
        BitSet differing = flows.differing(sums.counts(), sums.sums());
        requests.differing(differing);
        return differing.isEmpty();
    }

    /**
     * Requests a flow again if this owner has reported it, because another peer's report may have replaced the shadow.
     */
    void requestResend(FlowRecord flow) {
        long fingerprint = flows.of(flow);
        if (flows.contains(fingerprint)) {
            requests.missing(fingerprint);
        }
    }

    /** The buckets that must be requested from the owner again. */
    BucketRequests requests() {
        return requests;
    }

    /** The buckets to request from the owner now. */
    BitSet due(long now) {
        long capacity = shadows.capacity();
        return requests.due(now, shadows.size() < capacity - capacity / FREE_PART);
    }

    /**
     * Handles the shadows that the owner no longer reports. If another peer reports the flow, that peer becomes the
     * owner. If the owner lost its flow table, the flow is still open, and this node claims it. Otherwise the flow has
     * ended, and its shadow is removed.
     *
     * <p>Several nodes may claim the same flow, because they cannot divide the flows without knowing those of the other
     * owners.
     *
     * @param all whether all peers have sent all of their flows. Until then, another peer may still report the flow
     */
    void drop(boolean all, long now) {
        if (!unreported || !all && now - unreportedSince < DROP_NANOS) {
            return;
        }
        dropUnreported(isOtherTable());
        shadows.noteTable(owner, table);
    }

    private void dropUnreported(boolean claims) {
        Map<NodeId, List<FlowRecord>> others = new TreeMap<>();
        Predicate<FlowRecord> ownerless = flow -> {
            if (flows.contains(flows.of(flow))) {
                return false;
            }
            Optional<NodeId> other = owners.otherOwner(owner, flow);
            other.ifPresentOrElse(
                    peer -> {
                        List<FlowRecord> batch = others.computeIfAbsent(peer, _ -> new ArrayList<>());
                        batch.add(flow);
                        if (batch.size() == HAND_OVER_BATCH) {
                            shadows.handOver(owner, peer, others.remove(peer));
                        }
                    },
                    // another peer's report for this port may have been ignored in favor of this flow
                    () -> owners.requestFromOthers(owner, flow));
            return other.isEmpty();
        };
        if (claims) {
            shadows.claim(owner, ownerless);
        } else {
            shadows.removeIf(owner, ownerless);
        }
        handOver(others);
        unreported = false;
    }

    /**
     * Whether the owner's flow table was recreated since its shadows were stored. Stays true until the unreported
     * shadows are claimed.
     */
    private boolean isOtherTable() {
        OptionalLong before = shadows.table(owner);
        return before.isPresent() && before.getAsLong() != table;
    }

    /** @param late the frame's transit delay, in milliseconds */
    void apply(List<Change> changes, long late, long now) {
        long maxRemembered = maxRemembered();
        long[] fingerprints = flows.of(MappedList.of(changes, Change::flow));
        List<FlowRecord> open = new ArrayList<>();
        List<FlowRecord> both = new ArrayList<>();
        List<FlowRecord> closed = new ArrayList<>();
        for (int i : FlowFingerprint.lastOfEach(fingerprints)) { // only the last change of each flow matters
            Change change = changes.get(i);
            if (!change.open()) {
                closed.add(change.flow());
                continue;
            }
            if (!remember(fingerprints[i], maxRemembered)) {
                counts.refused++;
                continue;
            }
            boolean here = owners.isOwn(change.flow());
            FlowRecord flow = aged(change.flow(), late, here);
            open.add(flow);
            if (here) {
                both.add(flow);
            }
        }
        if (!closed.isEmpty()) {
            close(closed);
        }
        if (!open.isEmpty()) {
            put(open, both, now);
        }
    }

    /** Adds a fingerprint, and returns false if the limit is reached. */
    private boolean remember(long fingerprint, long maxRemembered) {
        if (flows.size() >= maxRemembered && !flows.contains(fingerprint)) {
            overfull = true;
            return false;
        }
        flows.put(fingerprint);
        return true;
    }

    private static FlowRecord aged(FlowRecord flow, long late, boolean here) {
        if (!here && late < GRAIN_MILLIS) {
            return flow;
        }
        Duration idle = flow.idle().plusMillis(late);
        return new FlowRecord(
                flow.protocol(),
                flow.client(),
                flow.vip(),
                flow.target(),
                flow.proxy(),
                flow.age().plusMillis(late),
                here ? idle.plus(MARGIN) : idle,
                flow.splice(),
                flow.source(),
                flow.directReturn(),
                flow.closeFlags());
    }

    private void close(List<FlowRecord> closed) {
        List<FlowRecord> gone = new ArrayList<>();
        Map<NodeId, List<FlowRecord>> others = new TreeMap<>();
        for (FlowRecord flow : closed) {
            flows.remove(flows.of(flow));
            Optional<NodeId> other = owners.otherOwner(owner, flow);
            if (owners.isOwn(flow)) {
                gone.add(flow);
                if (!flow.closeFlags().isDeleted()) {
                    owners.resend(owner, flow);
                }
            } else if (other.isPresent()) {
                others.computeIfAbsent(other.get(), _ -> new ArrayList<>()).add(flow);
            } else {
                gone.add(flow);
                owners.requestFromOthers(owner, flow);
            }
        }
        if (!gone.isEmpty()) {
            shadows.remove(owner, gone);
        }
        handOver(others);
    }

    /** Transfers shadows to the other peers that report the same flows. */
    private void handOver(Map<NodeId, List<FlowRecord>> others) {
        others.forEach((other, carried) -> shadows.handOver(owner, other, carried));
    }

    /** @param both the open flows that this node forwards too */
    private void put(List<FlowRecord> open, List<FlowRecord> both, long now) {
        Result result = shadows.put(owner, open);
        counts.refused += result.refused().size();
        counts.kept += result.kept().size();
        counts.unknown += result.unknown().size();
        result.refused().forEach(flow -> requests.refused(flows.of(flow), now));
        result.unknown().forEach(flow -> requests.unknown(flows.of(flow)));
        // An owner that does not support this node's flow never receives it and never yields, so do not ask again.
        result.kept().stream()
                .filter(flow -> owners.canHold(owner, flow))
                .forEach(flow -> requests.contested(flows.of(flow), owners.ownBucket(flow), now));
        if (!both.isEmpty()) {
            Set<FlowRecord> still = new HashSet<>(result.kept());
            still.addAll(result.refused());
            both.stream().filter(flow -> !still.contains(flow)).forEach(owners::giveUp);
        }
    }
}
