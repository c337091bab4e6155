package io.weir.failover;

import java.nio.ByteBuffer;
import java.util.Random;

/**
 * Generates the payload of a test connection. Each byte is computed from the stream's number and the byte's position.
 * The receiver can therefore detect lost, repeated, corrupted and misdelivered bytes.
 */
final class Bytes {

    /**
     * The length of the byte pattern that all streams repeat. Each stream starts at its own offset in the pattern. The
     * length is a prime, so that two streams rarely get the same offset.
     */
    private static final int PERIOD = 65_521;

    /** The maximum number of bytes that are written or compared at once. */
    static final int MOST = 65_536;

    private static final ByteBuffer TABLE = table();

    private final int first;

    private Bytes(int first) {
        this.first = first;
    }

    private static ByteBuffer table() {
        byte[] once = new byte[PERIOD];
        new Random(42).nextBytes(once);
        ByteBuffer table = ByteBuffer.allocateDirect(PERIOD + MOST);
        while (table.hasRemaining()) {
            table.put(once, 0, Math.min(PERIOD, table.remaining()));
        }
        return table.flip().asReadOnlyBuffer();
    }

    static Bytes toServer(long stream) {
        return new Bytes((int) Math.floorMod(stream * 2_654_435_761L, (long) PERIOD));
    }

    static Bytes toClient(long stream) {
        return new Bytes((int) Math.floorMod(stream * 40_503L + 7919, (long) PERIOD));
    }

    /** Returns the stream's bytes, starting at the given position. */
    ByteBuffer at(long place, int count) {
        return TABLE.slice((int) ((first + place) % PERIOD), count);
    }

    /** Whether the buffer matches the stream's bytes at the given position. */
    boolean are(long place, ByteBuffer found) {
        return at(place, found.remaining()).mismatch(found) < 0;
    }
}
