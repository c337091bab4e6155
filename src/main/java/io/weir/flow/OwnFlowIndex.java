package io.weir.flow;

import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The fingerprints of the flows that this node owns, from which the digests for peers are computed. The index is
 * built from the data path's events and from walks over its table. It is complete once a walk has ended, and stays
 * complete unless an event is lost.
 */
final class OwnFlowIndex {

    static final BitSet ALL = IntStream.range(0, FlowFingerprint.BUCKETS).collect(BitSet::new, BitSet::set, BitSet::or);

    private final FlowFingerprintSet flows;

    /** The flows of each kind other than PLAIN. A peer's digest excludes the kinds that it does not support. */
    private final Map<FlowKind, FlowFingerprintSet> special = new EnumMap<>(FlowKind.class);

    /** This lambda is created once, because allocating it per flow would cost more than indexing the flow. */
    private final Function<FlowKind, FlowFingerprintSet> makeSpecial;

    /** The number of opened flows, by the ordinal of their kind. */
    private final long[] opened = new long[FlowKind.values().length];

    /** @param secret see {@link FlowFingerprint} */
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

    /** The kind of this node's flow with the same addresses and ports; PLAIN if there is none. */
    FlowKind kindOf(FlowRecord flow) {
        long fingerprint = flows.of(flow);
        return special.entrySet().stream()
                .filter(ofKind -> ofKind.getValue().contains(fingerprint))
                .map(Map.Entry::getKey)
                .findAny()
                .orElse(FlowKind.PLAIN);
    }

    int size() {
        return flows.size();
    }

    /** Starts a walk over all flows. */
    void begin() {
        flows.begin();
        special.values().forEach(FlowFingerprintSet::begin);
    }

    /** Adds a flow, replacing any flow with the same addresses and ports. */
    void put(FlowRecord flow, long fingerprint) {
        flows.put(fingerprint);
        removeSpecial(fingerprint);
        FlowKind kind = flow.kind();
        if (kind != FlowKind.PLAIN) {
            special.computeIfAbsent(kind, makeSpecial).put(fingerprint);
        }
    }

    /** Ends the walk. Removes flows that neither the walk nor an event has reported; their close events were lost. */
    void end() {
        special.values().forEach(ofKind -> ofKind.sweep(ALL));
        flows.sweep(ALL);
    }

    FlowFingerprintSet flows() {
        return flows;
    }

    /** Called when the last peer is gone. */
    void clear() {
        flows.clear();
        special.values().forEach(FlowFingerprintSet::clear);
    }

    View viewOf(PeerLink peer) {
        return new View(peer.holds());
    }

    /** The flows that are sent to one peer: those of the kinds that it supports. */
    final class View {

        private final FlowKind holds;

        private View(FlowKind holds) {
            this.holds = holds;
        }

        boolean shows(FlowRecord flow) {
            return holds.covers(flow.kind());
        }

        private Stream<FlowFingerprintSet> hiddenKinds() {
            return special.entrySet().stream()
                    .filter(ofKind -> !holds.covers(ofKind.getKey()))
                    .map(Map.Entry::getValue);
        }

        /** The number of flows that are not sent to the peer. */
        int hidden() {
            return hiddenKinds().mapToInt(FlowFingerprintSet::size).sum();
        }

        /** How many flows of the kinds that the peer supports were opened since this process started. */
        long openings() {
            return Arrays.stream(opened, 0, holds.ordinal() + 1).sum();
        }

        long secret() {
            return flows.secret();
        }

        Digest digest() {
            return Digest.of(counts(), sums());
        }

        int[] counts() {
            int[] counts = flows.counts();
            hiddenKinds()
                    .map(FlowFingerprintSet::counts)
                    .forEach(hidden -> Arrays.setAll(counts, bucket -> counts[bucket] - hidden[bucket]));
            return counts;
        }

        long[] sums() {
            long[] sums = flows.sums();
            hiddenKinds()
                    .map(FlowFingerprintSet::sums)
                    .forEach(hidden -> Arrays.setAll(sums, bucket -> sums[bucket] ^ hidden[bucket]));
            return sums;
        }
    }
}
