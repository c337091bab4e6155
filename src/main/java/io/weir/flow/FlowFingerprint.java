package io.weir.flow;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import java.util.Arrays;

/**
 * Computes a flow's fingerprint, a 64-bit hash that two nodes use to compare their flows. The hash is keyed with a
 * shared secret, so that clients cannot choose addresses and ports that collide.
 *
 * <p>The top 45 bits identify the flow: they hash its protocol, client and VIP. The other 19 bits hash the target and
 * the forwarding details, except that the last bit is zero, and free for callers to use.
 *
 * <p>If the identifying bits of two flows collide, the flows are replicated as one. With a million flows, the chance of
 * any collision is about 1 in 64.
 */
final class FlowFingerprint {

    static final int BUCKETS = 1024;

    private static final int DETAIL_BITS = 19;

    private static final long DETAIL_MASK = (1 << DETAIL_BITS) - 1;

    private FlowFingerprint() {}

    static long[] of(FlowRecord[] flows, long secret) {
        long[] fingerprints = new long[flows.length];
        for (int i = 0; i < fingerprints.length; i++) {
            fingerprints[i] = of(flows[i], secret);
        }
        return fingerprints;
    }

    static long of(FlowRecord flow, long secret) {
        long protocolAndPorts = ((long) flow.protocol().number() << 40)
                | ((long) flow.client().address().family().ordinal() << 32)
                | ((long) flow.client().port() << 16)
                | flow.vip().port();
        long withClient = add(mix(secret + protocolAndPorts), flow.client().address());
        long identity = add(withClient, flow.vip().address()) & ~DETAIL_MASK;
        Endpoint target = flow.target();
        // Hash the target together with the flow's identity. Otherwise two flows could swap targets without changing
        // the checksum of the table, which is an XOR of all fingerprints.
        long details = mix(add(secret ^ identity, target.address()) + target.port() + splice(flow) + mode(flow))
                & DETAIL_MASK
                & ~1;
        long fingerprint = identity | details;
        return fingerprint == 0 ? DETAIL_MASK + 1 : fingerprint; // zero is reserved for empty slots
    }

    /** Packs an SNI-routed flow's TCP sequence offset and window scales into a long for hashing. */
    private static long splice(FlowRecord flow) {
        Flow.Splice splice = flow.splice().orElse(null);
        // Return 0 without SNI routing, so that older versions compute the same hash. Bits 0-15 stay free for the
        // caller.
        return splice == null ? 0 : (long) splice.offset() << 24 | (long) splice.scales() << 16;
    }

    /**
     * Encodes the forwarding mode for hashing. Plain NAT is 0, so that a plain NAT flow has the same hash as in older
     * Weir versions.
     */
    private static long mode(FlowRecord flow) {
        if (flow.directReturn().isPresent()) {
            DirectReturn direct = flow.directReturn().get();
            return mix(direct.isTunnel() ? -2L - direct.guePort() : -1L);
        }
        return flow.source().isPresent() ? mix(flow.source().get().peer().port()) : 0;
    }

    static int bucket(long fingerprint) {
        return (int) (fingerprint >>> 54);
    }

    static boolean sameIdentity(long a, long b) {
        return identity(a) == identity(b);
    }

    /**
     * Returns the index of each flow's last occurrence: [A, B, A] gives [1, 2]. Avoids a Map, which would box millions
     * of values.
     */
    static int[] lastIndices(long[] fingerprints) {
        long[] seen = new long[4 * Integer.highestOneBit(fingerprints.length + 1)];
        int[] last = new int[fingerprints.length];
        int first = last.length;
        for (int i = fingerprints.length - 1; i >= 0; i--) {
            int slot = slotHash(fingerprints[i]) & seen.length - 1;
            while (seen[slot] != 0 && !sameIdentity(seen[slot], fingerprints[i])) {
                slot = slot + 1 & seen.length - 1;
            }
            if (seen[slot] == 0) {
                seen[slot] = fingerprints[i];
                last[--first] = i;
            }
        }
        return Arrays.copyOfRange(last, first, last.length);
    }

    /** Returns the part of a flow's hash that depends only on protocol, client and VIP, and not on the target. */
    static long identity(long fingerprint) {
        return fingerprint >>> DETAIL_BITS;
    }

    /** Returns a hash table index for a flow. It uses different bits of the fingerprint than {@link #bucket}. */
    static int slotHash(long fingerprint) {
        return (int) identity(fingerprint);
    }

    /** The finalizer of SplitMix64: every bit of the result depends on every input bit. */
    static long mix(long word) {
        long mixed = (word ^ (word >>> 30)) * 0xbf58476d1ce4e5b9L;
        mixed = (mixed ^ (mixed >>> 27)) * 0x94d049bb133111ebL;
        return mixed ^ (mixed >>> 31);
    }

    private static long add(long sum, IpAddress address) {
        return mix(mix(sum + address.high()) + address.low());
    }
}
