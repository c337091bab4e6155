package io.weir.failover;

import java.nio.ByteBuffer;
import java.util.Random;

/**
 * Generates the payload of a test connection. Each byte is computed from the stream's number and the byte's position.
 * The receiver can therefore detect lost, repeated, corrupted and misdelivered bytes.
 */
final class PayloadPattern {

    /**
     * The length of the byte pattern that all streams repeat. Each stream starts at an offset that is computed modulo
     * this length. The length is a prime, so that two streams rarely get the same offset.
     */
    private static final int PERIOD = 65_521;

    /** The maximum number of bytes that are written or compared at once. */
    static final int MAX_CHUNK_BYTES = 65_536;

    private static final ByteBuffer TABLE = table();

    private final int startOffset;

    private PayloadPattern(int startOffset) {
        this.startOffset = startOffset;
    }

    private static ByteBuffer table() {
        byte[] pattern = new byte[PERIOD];
        new Random(42).nextBytes(pattern);
        ByteBuffer table = ByteBuffer.allocateDirect(PERIOD + MAX_CHUNK_BYTES);
        while (table.hasRemaining()) {
            table.put(pattern, 0, Math.min(PERIOD, table.remaining()));
        }
        return table.flip().asReadOnlyBuffer();
    }

    static PayloadPattern toServer(long stream) {
        return new PayloadPattern((int) Math.floorMod(stream * 2_654_435_761L, (long) PERIOD));
    }

    static PayloadPattern toClient(long stream) {
        return new PayloadPattern((int) Math.floorMod(stream * 40_503L + 7919, (long) PERIOD));
    }

    /** Returns the stream's bytes, starting at the given position. */
    ByteBuffer slice(long position, int count) {
        return TABLE.slice((int) ((startOffset + position) % PERIOD), count);
    }

    /** Whether the buffer matches the stream's bytes at the given position. */
    boolean matches(long position, ByteBuffer actual) {
        return slice(position, actual.remaining()).mismatch(actual) < 0;
    }
}
