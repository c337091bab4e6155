package io.weir.flow;

import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Maintains checksums over this node's flows. Peers compare them to detect replication errors. */
final class OwnFlowIndex {

    static final BitSet ALL = IntStream.range(0, FlowFingerprint.BUCKETS).collect(BitSet::new, BitSet::set, BitSet::or);

    private final FlowFingerprintSet flows;

    /** The flows that older Weir versions may not support, grouped by kind. */
    private final Map<FlowKind, FlowFingerprintSet> byKind = new EnumMap<>(FlowKind.class);

    /** A cached lambda, to avoid one allocation per flow. */
    private final Function<FlowKind, FlowFingerprintSet> newSet;

    /** The number of flows opened so far, indexed by the ordinal of their {@link FlowKind}. */
    private final long[] opened = new long[FlowKind.values().length];

    /** @param secret the key for hashing flows, which keeps clients from causing collisions */
    OwnFlowIndex(long secret) {
        this.flows = new FlowFingerprintSet(secret);
        this.newSet = _ -> new FlowFingerprintSet(secret);
    }

    void update(boolean open, FlowRecord flow) {
        long fingerprint = flows.of(flow);
        if (open) {
            put(flow, fingerprint);
            opened[flow.kind().ordinal()]++;
        } else {
            removeFromKinds(fingerprint);
            flows.remove(fingerprint);
        }
    }

    private void removeFromKinds(long fingerprint) {
        if (!byKind.isEmpty()) {
            for (FlowFingerprintSet ofKind : byKind.values()) {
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
        return byKind.entrySet().stream()
                .filter(ofKind -> ofKind.getValue().contains(fingerprint))
                .map(Map.Entry::getKey)
                .findAny()
                .orElse(FlowKind.PLAIN);
    }

    /** Starts a scan of the flow table. {@link #endScan} will remove the flows that the scan does not find. */
    void beginScan(long maxFlows) {
        flows.beginMark(maxFlows);
        byKind.values().forEach(ofKind -> ofKind.beginMark(maxFlows));
    }

    void put(FlowRecord flow, long fingerprint) {
        flows.put(fingerprint);
        removeFromKinds(fingerprint);
        FlowKind kind = flow.kind();
        if (kind != FlowKind.PLAIN) {
            byKind.computeIfAbsent(kind, newSet).put(fingerprint);
        }
    }

    /** Ends a table scan. Removes each flow that the scan did not find, because its close event must have been lost. */
    void endScan() {
        byKind.values().forEach(ofKind -> ofKind.sweep(ALL));
        flows.sweep(ALL);
    }

    FlowFingerprintSet flows() {
        return flows;
    }

    void clear() {
        flows.clear();
        byKind.values().forEach(FlowFingerprintSet::clear);
    }

    /** The flows that this node sends to one peer. Flows that the peer does not support are omitted. */
    record View(OwnFlowIndex index, FlowKind holds) {

        boolean includes(FlowRecord flow) {
            return holds.covers(flow.kind());
        }

        private Stream<FlowFingerprintSet> omittedSets() {
            return index.byKind.entrySet().stream()
                    .filter(ofKind -> !holds.covers(ofKind.getKey()))
                    .map(Map.Entry::getValue);
        }

        int omittedCount() {
            return omittedSets().mapToInt(FlowFingerprintSet::size).sum();
        }

        /** Counts the flows opened since startup, excluding flows that the peer does not support. */
        long opens() {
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
            omittedSets()
                    .map(FlowFingerprintSet::counts)
                    .forEach(omitted -> Arrays.setAll(counts, bucket -> counts[bucket] - omitted[bucket]));
            return counts;
        }

        long[] sums() {
            long[] sums = index.flows.sums();
            omittedSets()
                    .map(FlowFingerprintSet::sums)
                    .forEach(omitted -> Arrays.setAll(sums, bucket -> sums[bucket] ^ omitted[bucket]));
            return sums;
        }
    }
}
