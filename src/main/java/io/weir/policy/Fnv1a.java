package io.weir.policy;

import java.nio.charset.StandardCharsets;

/**
 * The 64-bit FNV-1a hash (RFC 9923, section 2). Its upper bits hardly depend on the last input bytes, so apply {@link
 * #mix} before using only some of the bits.
 */
public final class Fnv1a {

    private static final long OFFSET_BASIS = 0xCBF29CE484222325L;
    private static final long PRIME = 0x100000001B3L;

    private Fnv1a() {}

    static long hash(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        return hash(bytes, bytes.length);
    }

    public static long hash(byte[] bytes, int length) {
        long hash = OFFSET_BASIS;
        for (int i = 0; i < length; i++) {
            hash = (hash ^ bytes[i] & 0xff) * PRIME;
        }
        return hash;
    }

    /** The finalizer of MurmurHash3, which makes every output bit depend on every input bit. */
    public static long mix(long bits) {
        long mixed = (bits ^ bits >>> 33) * 0xFF51AFD7ED558CCDL;
        mixed = (mixed ^ mixed >>> 33) * 0xC4CEB9FE1A85EC53L;
        return mixed ^ mixed >>> 33;
    }
}
