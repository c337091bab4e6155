package io.weir.model;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** A secret seed for the hash that selects targets. Nodes with the same seed select the same targets. */
public record HashSeed(String text) {

    /** The minimum length of a seed, in characters. */
    public static final int SHORTEST = 16;

    public HashSeed {
        if (text.length() < SHORTEST) {
            throw new IllegalArgumentException(
                    "a hash seed has at least " + SHORTEST + " characters, not " + text.length());
        }
    }

    /** The 128-bit key of the data path's hash, as two words. */
    public record HashKey(long first, long second) {
        /** The hash key if no seed is configured. It is not secret, so anyone can predict a client's target. */
        public static final HashKey NONE = new HashKey(0, 0);
    }

    public HashKey key() {
        ByteBuffer digest = ByteBuffer.wrap(Hashes.sha256(text)).order(ByteOrder.LITTLE_ENDIAN);
        return new HashKey(digest.getLong(), digest.getLong());
    }

    /** Omits the secret, because settings are written to the log. */
    @Override
    public String toString() {
        return "HashSeed[***]";
    }
}
