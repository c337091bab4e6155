package io.weir.flow;

import java.util.Arrays;
import java.util.BitSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Maintains checksums over this node's flows. Peers compare them to detect replication errors. */
final class OwnFlowIndex {

    static final BitSet ALL = IntStream.range(0, FlowFingerprint.BUCKETS).collect(BitSet::new, BitSet::set, BitSet::or);

    private static final FlowKind[] KINDS = FlowKind.values();

    private final long secret;

    /**
     * The flows, indexed by the ordinal of their {@link FlowKind}. The kinds are kept apart because an older peer
     * receives only some of them. Each flow is in exactly one set.
     */
    private final FlowFingerprintSet[] byKind = new FlowFingerprintSet[KINDS.length];

    /** The number of flows opened so far, indexed like {@link #byKind}. */
    private final long[] opened = new long[KINDS.length];

    /** @param secret the key for hashing flows, which keeps clients from causing collisions */
    OwnFlowIndex(long secret) {
        this.secret = secret;
        Arrays.setAll(byKind, _ -> new FlowFingerprintSet(secret));
    }

    long fingerprint(FlowRecord flow) {
        return FlowFingerprint.of(flow, secret);
    }

    void update(boolean open, FlowRecord flow) {
        long fingerprint = fingerprint(flow);
        if (open) {
            put(fingerprint, byKind[flow.kind().ordinal()], byKind);
            opened[flow.kind().ordinal()]++;
        } else {
            for (FlowFingerprintSet flows : byKind) {
                flows.remove(fingerprint);
            }
        }
    }

    /** @param candidates the sets that may already hold the flow */
    private static void put(long fingerprint, FlowFingerprintSet ofKind, FlowFingerprintSet[] candidates) {
        ofKind.put(fingerprint);
        // If the proxy's mode has changed, an earlier flow from the same client port can be of another kind.
        for (FlowFingerprintSet flows : candidates) {
            if (flows != ofKind && flows.size() > 0) {
                flows.remove(fingerprint);
            }
        }
    }

    /** Whether this node has a flow with the same protocol, client and VIP. */
    boolean contains(FlowRecord flow) {
        for (FlowFingerprintSet flows : byKind) {
            if (flows.size() > 0 && flows.contains(fingerprint(flow))) {
                return true;
            }
        }
        return false;
    }

    /** Like {@link #contains}, but the target and the translation must match too. */
    boolean containsExact(FlowRecord flow) {
        long fingerprint = fingerprint(flow);
        for (FlowFingerprintSet flows : byKind) {
            if (flows.containsExact(fingerprint)) {
                return true;
            }
        }
        return false;
    }

    /** Looks up the local flow with the same protocol, client and VIP. Returns its kind, or PLAIN if there is none. */
    FlowKind kindOf(FlowRecord flow) {
        long fingerprint = fingerprint(flow);
        return Arrays.stream(KINDS)
                .filter(kind -> byKind[kind.ordinal()].contains(fingerprint))
                .findAny()
                .orElse(FlowKind.PLAIN);
    }

    /** Starts a scan of the flow table. {@link #endScan} will remove the flows that the scan does not find. */
    void beginScan(long maxFlows) {
        Arrays.stream(byKind).forEach(flows -> flows.beginMark(maxFlows));
    }

    /** Adds the flows that a scan has found. */
    void putScanned(FlowRecord... batch) {
        long[] fingerprints = FlowFingerprint.of(batch, secret);
        FlowFingerprintSet[] nonEmpty = nonEmptySets();
        for (int i = 0; i < fingerprints.length; i++) {
            FlowFingerprintSet ofKind = byKind[batch[i].kind().ordinal()];
            for (FlowFingerprintSet flows : nonEmpty) {
                flows.prefetch(fingerprints, i);
            }
            boolean wasEmpty = ofKind.size() == 0;
            put(fingerprints[i], ofKind, nonEmpty);
            if (wasEmpty) {
                nonEmpty = nonEmptySets();
            }
        }
    }

    private FlowFingerprintSet[] nonEmptySets() {
        return Arrays.stream(byKind).filter(flows -> flows.size() > 0).toArray(FlowFingerprintSet[]::new);
    }

    /** Ends a scan of these hash buckets. Removes the flows that it did not find, whose close events are lost or late. */
    void endScan(BitSet buckets) {
        Arrays.stream(byKind).forEach(flows -> flows.sweep(buckets));
    }

    boolean isEmpty() {
        for (FlowFingerprintSet flows : byKind) {
            if (flows.size() > 0) {
                return false;
            }
        }
        return true;
    }

    int size() {
        return Arrays.stream(byKind).mapToInt(FlowFingerprintSet::size).sum();
    }

    void clear() {
        Arrays.stream(byKind).forEach(FlowFingerprintSet::clear);
    }

    /** The flows that this node sends to one peer. Kinds after {@code newestKind} are omitted. */
    record View(OwnFlowIndex index, FlowKind newestKind) {

        boolean includes(FlowRecord flow) {
            return newestKind.covers(flow.kind());
        }

        private Stream<FlowFingerprintSet> includedSets() {
            return Arrays.stream(index.byKind, 0, newestKind.ordinal() + 1).filter(flows -> flows.size() > 0);
        }

        int omittedCount() {
            return index.size()
                    - includedSets().mapToInt(FlowFingerprintSet::size).sum();
        }

        /** Counts the flows opened since startup, excluding flows that the peer does not support. */
        long opens() {
            return Arrays.stream(index.opened, 0, newestKind.ordinal() + 1).sum();
        }

        long secret() {
            return index.secret;
        }

        Digest digest() {
            return Digest.of(counts(), sums());
        }

        int[] counts() {
            int[] counts = new int[FlowFingerprint.BUCKETS];
            includedSets()
                    .map(FlowFingerprintSet::counts)
                    .forEach(ofKind -> Arrays.setAll(counts, bucket -> counts[bucket] + ofKind[bucket]));
            return counts;
        }

        long[] sums() {
            long[] sums = new long[FlowFingerprint.BUCKETS];
            includedSets()
                    .map(FlowFingerprintSet::sums)
                    .forEach(ofKind -> Arrays.setAll(sums, bucket -> sums[bucket] ^ ofKind[bucket]));
            return sums;
        }
    }
}
