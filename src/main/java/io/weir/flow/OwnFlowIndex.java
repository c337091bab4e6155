package io.weir.flow;

import java.util.Arrays;
import java.util.BitSet;

/**
 * The flows that this node carries, as fingerprints: built from the data path's events and from walks over its table.
 * The digests for peers are made of it. It is complete once a walk has ended, and stays so as long as no event is lost.
 */
final class OwnFlowIndex {

    static final BitSet ALL = BitSet.valueOf(allOnes());

    private final Fingerprints flows;

    /** Those of {@link #flows} that are spliced. They are subtracted for peers that cannot hold them. */
    private final Fingerprints spliced;

    private long opened;
    private long openedSpliced;

    /** @param secret see {@link Fingerprint} */
    OwnFlowIndex(long secret) {
        this.flows = new Fingerprints(secret);
        this.spliced = new Fingerprints(secret);
    }

    private static long[] allOnes() {
        long[] words = new long[Fingerprint.BUCKETS / Long.SIZE];
        Arrays.fill(words, -1);
        return words;
    }

    void opened(FlowRecord flow) {
        put(flow, flows.of(flow));
        opened++;
        openedSpliced += flow.splice().isPresent() ? 1 : 0;
    }

    /** @return whether it was known */
    boolean closed(FlowRecord flow) {
        long fingerprint = flows.of(flow);
        spliced.remove(fingerprint);
        return flows.remove(fingerprint);
    }

    boolean contains(FlowRecord flow) {
        return flows.size() > 0 && flows.contains(flows.of(flow));
    }

    /** Whether the flow that this node has between the same ports is a spliced one. */
    boolean containsSpliced(FlowRecord flow) {
        return spliced.contains(flows.of(flow));
    }

    int size() {
        return flows.size();
    }

    /** Starts a walk over all flows. */
    void begin() {
        flows.begin();
        spliced.begin();
    }

    /** Notes a flow in place of any other between the same ports. */
    void put(FlowRecord flow, long fingerprint) {
        flows.put(fingerprint);
        if (flow.splice().isPresent()) {
            spliced.put(fingerprint);
        } else if (spliced.size() > 0) {
            spliced.remove(fingerprint);
        }
    }

    /**
     * Ends the walk.
     *
     * @return number of flows that neither the walk nor an event since its start has shown: their close event was lost
     */
    int end() {
        spliced.sweep(ALL);
        return flows.sweep(ALL);
    }

    Fingerprints flows() {
        return flows;
    }

    /** Called when the last peer is gone. */
    void clear() {
        flows.clear();
        spliced.clear();
    }

    View viewOf(PeerLink peer) {
        return new View(peer.holdsSplices());
    }

    /** The flows that one peer is told of: all, or all but the spliced ones. */
    final class View {
        private final boolean whole;

        private View(boolean whole) {
            this.whole = whole;
        }

        boolean shows(FlowRecord flow) {
            return whole || flow.splice().isEmpty();
        }

        /** Number of flows that the peer is not told of. */
        int hidden() {
            return whole ? 0 : spliced.size();
        }

        /** Flows opened since the start. */
        long openings() {
            return whole ? opened : opened - openedSpliced;
        }

        long secret() {
            return flows.secret();
        }

        Digest digest() {
            return Digest.of(counts(), sums());
        }

        int[] counts() {
            int[] counts = flows.counts();
            if (!whole) {
                int[] hidden = spliced.counts();
                Arrays.setAll(counts, bucket -> counts[bucket] - hidden[bucket]);
            }
            return counts;
        }

        long[] sums() {
            long[] sums = flows.sums();
            if (!whole) {
                long[] hidden = spliced.sums();
                Arrays.setAll(sums, bucket -> sums[bucket] ^ hidden[bucket]);
            }
            return sums;
        }
    }
}
