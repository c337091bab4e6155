package io.weir.policy;

import io.weir.model.HashSeed.HashKey;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.util.Optional;

/**
 * A Java copy of the hash in {@code bpf/select/maglev.h}, which selects the Maglev table slot of a new flow. Both
 * implementations read their input in network byte order, so they agree on every CPU architecture.
 */
public final class FlowHash {

    private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;
    private static final long WORD_MULTIPLIER = 0xBF58476D1CE4E5B9L;
    private static final long FINAL_MULTIPLIER = 0x94D049BB133111EBL;

    private final int seed;
    private final Optional<HashKey> key;

    private FlowHash(int seed, Optional<HashKey> key) {
        this.seed = seed;
        this.key = key;
    }

    /**
     * @param seed the 32-bit unsigned seed, which is used if there is no key
     * @param key the cluster's secret hash key, if one is configured
     */
    public static FlowHash create(int seed, Optional<HashKey> key) {
        return new FlowHash(seed, key);
    }

    /** Returns the hash of a flow's 5-tuple, computed without a secret key. */
    public static int of(
            int seed, IpAddress source, int sourcePort, IpAddress destination, int destinationPort, Protocol protocol) {
        return create(seed, Optional.empty()).of(source, sourcePort, destination, destinationPort, protocol);
    }

    /**
     * Returns the unsigned 32-bit hash of a flow's 5-tuple. The source is the client, and the destination is the VIP.
     * Both addresses must have the same family.
     */
    public int of(IpAddress source, int sourcePort, IpAddress destination, int destinationPort, Protocol protocol) {
        long ports = ((long) sourcePort << 16 | destinationPort) << 32 | protocol.number();
        return source.family() == IpAddress.Family.V4
                ? fold(source.low() << 32 | destination.low(), ports)
                : fold(source.high(), source.low(), destination.high(), destination.low(), ports);
    }

    /** The hash for session persistence, which uses only the client's address. */
    public int ofClient(IpAddress client) {
        if (client.family() == IpAddress.Family.V6) {
            return fold(client.high(), client.low());
        }
        return fold(key.isPresent() ? client.low() << 32 : client.low());
    }

    /** Returns the hash of a client's address, computed without a secret key. */
    public static int ofClient(int seed, IpAddress client) {
        return create(seed, Optional.empty()).ofClient(client);
    }

    /** Maps a hash to a table slot. It uses multiply-and-shift instead of modulo, to avoid a division. */
    public static int slot(int hash, int size) {
        return (int) ((hash & 0xffffffffL) * size >>> 32);
    }

    private int fold(long... words) {
        if (key.isPresent()) {
            return (int) (sipHash(key.get(), words) >>> 32);
        }
        long bits = (seed & 0xffffffffL) ^ GOLDEN_RATIO;
        for (long word : words) {
            bits = (bits ^ word) * WORD_MULTIPLIER;
            bits ^= bits >>> 32;
        }
        return (int) (bits * FINAL_MULTIPLIER >>> 32);
    }

    /** SipHash-1-3 of little-endian words. */
    static long sipHash(HashKey key, long... words) {
        long[] v = {
            key.first() ^ 0x736f6d6570736575L,
            key.second() ^ 0x646f72616e646f6dL,
            key.first() ^ 0x6c7967656e657261L,
            key.second() ^ 0x7465646279746573L
        };
        for (long word : words) {
            add(v, word);
        }
        add(v, (long) words.length * Long.BYTES << 56);
        v[2] ^= 0xff;
        for (int i = 0; i < 3; i++) {
            round(v);
        }
        return v[0] ^ v[1] ^ v[2] ^ v[3];
    }

    private static void add(long[] v, long word) {
        v[3] ^= word;
        round(v);
        v[0] ^= word;
    }

    private static void round(long[] v) {
        v[0] += v[1];
        v[1] = Long.rotateLeft(v[1], 13) ^ v[0];
        v[0] = Long.rotateLeft(v[0], 32);
        v[2] += v[3];
        v[3] = Long.rotateLeft(v[3], 16) ^ v[2];
        v[0] += v[3];
        v[3] = Long.rotateLeft(v[3], 21) ^ v[0];
        v[2] += v[1];
        v[1] = Long.rotateLeft(v[1], 17) ^ v[2];
        v[2] = Long.rotateLeft(v[2], 32);
    }
}
