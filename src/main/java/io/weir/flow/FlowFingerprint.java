package io.weir.flow;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import java.util.Arrays;

/**
 * A 64-bit hash of a flow, keyed with a secret that the two comparing nodes share. Without the secret key, clients
 * could choose addresses and ports that collide.
 *
 * <p>The top 45 bits are the identity (a hash of protocol, client and VIP), and the top ten of those select the bucket.
 * The next 18 bits hash the target, the splice and the mode together with the identity; otherwise a sum would not
 * change when two flows swap targets. The lowest bit is zero and free for the caller.
 *
 * <p>With a million flows, the chance of an identity collision is 1 in 64. The two flows are then replicated as one.
 */
final class FlowFingerprint {

    static final int BUCKETS = 1024;

    /** The low bits that are not part of the identity. */
    private static final int REST_BITS = 19;

    private static final long REST = (1 << REST_BITS) - 1;

    private FlowFingerprint() {}

    static long of(FlowRecord flow, long secret) {
        long small = ((long) flow.protocol().number() << 40)
                | ((long) flow.client().address().family().ordinal() << 32)
                | ((long) flow.client().port() << 16)
                | flow.vip().port();
        long identity = add(add(mix(secret + small), flow.client()), flow.vip()) & ~REST;
        Endpoint target = flow.target();
        long destination =
                mix(add(secret ^ identity, target.address()) + target.port() + splice(flow) + mode(flow)) & REST & ~1;
        long both = identity | destination;
        return both == 0 ? REST + 1 : both; // zero means "no flow"
    }

    /** The splice's hash input, shifted past the port. Zero without a splice, for compatibility with older versions. */
    private static long splice(FlowRecord flow) {
        return flow.splice()
                .map(splice -> (long) splice.offset() << 24 | (long) splice.scales() << 16)
                .orElse(0L);
    }

    /** The hash input for source translation or direct return. Zero without them, to match older versions. */
    private static long mode(FlowRecord flow) {
        if (flow.directReturn().isPresent()) {
            DirectReturn way = flow.directReturn().get();
            return mix(way.isTunnel() ? -2L - way.guePort() : -1L);
        }
        return flow.source().isPresent() ? mix(flow.source().get().peer().port()) : 0;
    }

    static int bucket(long fingerprint) {
        return (int) (fingerprint >>> 54);
    }

    /** Whether two fingerprints have the same identity, whatever their targets. */
    static boolean same(long one, long other) {
        return identity(one) == identity(other);
    }

    /**
     * The index of the last fingerprint of each flow, in ascending order. Avoids a map, which would box millions of
     * values.
     */
    static int[] lastOfEach(long[] fingerprints) {
        long[] seen = new long[4 * Integer.highestOneBit(fingerprints.length + 1)];
        int[] last = new int[fingerprints.length];
        int first = last.length;
        for (int i = fingerprints.length - 1; i >= 0; i--) {
            int slot = spread(fingerprints[i]) & seen.length - 1;
            while (seen[slot] != 0 && !same(seen[slot], fingerprints[i])) {
                slot = slot + 1 & seen.length - 1;
            }
            if (seen[slot] == 0) {
                seen[slot] = fingerprints[i];
                last[--first] = i;
            }
        }
        return Arrays.copyOfRange(last, first, last.length);
    }

    /** The identity: equal for all fingerprints of one flow, whatever its target. */
    static long identity(long fingerprint) {
        return fingerprint >>> REST_BITS;
    }

    /** The low bits of the identity, for a hash table's index. They are independent of the bucket. */
    static int spread(long fingerprint) {
        return (int) identity(fingerprint);
    }

    /** The finalizer of SplitMix64: every bit of the result depends on every input bit. */
    static long mix(long word) {
        long mixed = (word ^ (word >>> 30)) * 0xbf58476d1ce4e5b9L;
        mixed = (mixed ^ (mixed >>> 27)) * 0x94d049bb133111ebL;
        return mixed ^ (mixed >>> 31);
    }

    private static long add(long sum, Flow.Peer peer) {
        return add(sum, peer.address());
    }

    private static long add(long sum, IpAddress address) {
        return mix(mix(sum + address.high()) + address.low());
    }
}
