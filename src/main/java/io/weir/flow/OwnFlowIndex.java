package io.weir.flow;

import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Stores a hash of each flow that this node owns. Peers verify their replicas against checksums of these hashes. Flow
 * events and table scans update the index. It is complete only if no flow event has been lost since the last scan.
 */
final class OwnFlowIndex {

    static final BitSet ALL = IntStream.range(0, FlowFingerprint.BUCKETS).collect(BitSet::new, BitSet::set, BitSet::or);

    private final FlowFingerprintSet flows;

    /** The flows that an older peer may not support, by kind. The checksums for such a peer must leave them out. */
    private final Map<FlowKind, FlowFingerprintSet> special = new EnumMap<>(FlowKind.class);

    /** This is a field to avoid allocating a lambda per flow. */
    private final Function<FlowKind, FlowFingerprintSet> makeSpecial;

    /** The number of flows opened so far, indexed by the ordinal of their {@link FlowKind}. */
    private final long[] opened = new long[FlowKind.values().length];

    /** @param secret the key for hashing flows, which keeps clients from causing collisions */
    OwnFlowIndex(long secret) {
        this.flows = new FlowFingerprintSet(secret);
        this.makeSpecial = _ -> new FlowFingerprintSet(secret);
    }

    void opened(FlowRecord flow) {
        put(flow, flows.of(flow));
        opened[flow.kind().ordinal()]++;
    }

    void closed(FlowRecord flow) {
        long fingerprint = flows.of(flow);
        removeSpecial(fingerprint);
        flows.remove(fingerprint);
    }

    private void removeSpecial(long fingerprint) {
        if (!special.isEmpty()) {
            for (FlowFingerprintSet ofKind : special.values()) {
                ofKind.remove(fingerprint);
            }
        }
    }

    boolean contains(FlowRecord flow) {
        return flows.size() > 0 && flows.contains(flows.of(flow));
    }

    /** Looks up the local flow with the same addresses and ports as {@code flow}, and returns its kind. */
    FlowKind kindOf(FlowRecord flow) {
        long fingerprint = flows.of(flow);
        return special.entrySet().stream()
                .filter(ofKind -> ofKind.getValue().contains(fingerprint))
                .map(Map.Entry::getKey)
                .findAny()
                .orElse(FlowKind.PLAIN);
    }

    /** Starts a scan of the flow table. {@link #end} will remove the flows that the scan does not find. */
    void begin() {
        flows.begin();
        special.values().forEach(FlowFingerprintSet::begin);
    }

    void put(FlowRecord flow, long fingerprint) {
        flows.put(fingerprint);
        removeSpecial(fingerprint);
        FlowKind kind = flow.kind();
        if (kind != FlowKind.PLAIN) {
            special.computeIfAbsent(kind, makeSpecial).put(fingerprint);
        }
    }

    /** Ends a table scan, and removes the flows that it did not find. Those flows' close events were lost. */
    void end() {
        special.values().forEach(ofKind -> ofKind.sweep(ALL));
        flows.sweep(ALL);
    }

    FlowFingerprintSet flows() {
        return flows;
    }

    void clear() {
        flows.clear();
        special.values().forEach(FlowFingerprintSet::clear);
    }

    /** The subset of this node's flows that is sent to one peer. It omits flows that need a feature the peer lacks. */
    record View(OwnFlowIndex index, FlowKind holds) {

        boolean shows(FlowRecord flow) {
            return holds.covers(flow.kind());
        }

        private Stream<FlowFingerprintSet> hiddenKinds() {
            return index.special.entrySet().stream()
                    .filter(ofKind -> !holds.covers(ofKind.getKey()))
                    .map(Map.Entry::getValue);
        }

        int hidden() {
            return hiddenKinds().mapToInt(FlowFingerprintSet::size).sum();
        }

        /** Counts the flows opened since this process started, except for flows that the peer does not support. */
        long openings() {
            return Arrays.stream(index.opened, 0, holds.ordinal() + 1).sum();
        }

        long secret() {
            return index.flows.secret();
        }

        Digest digest() {
            return Digest.of(counts(), sums());
        }

        int[] counts() {
            int[] counts = index.flows.counts();
            hiddenKinds()
                    .map(FlowFingerprintSet::counts)
                    .forEach(hidden -> Arrays.setAll(counts, bucket -> counts[bucket] - hidden[bucket]));
            return counts;
        }

        long[] sums() {
            long[] sums = index.flows.sums();
            hiddenKinds()
                    .map(FlowFingerprintSet::sums)
                    .forEach(hidden -> Arrays.setAll(sums, bucket -> sums[bucket] ^ hidden[bucket]));
            return sums;
        }
    }
}
