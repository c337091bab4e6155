package io.weir.packet;

import io.weir.model.IpAddress.Family;
import java.nio.ByteBuffer;

/** The TCP options of a SYN or SYN-ACK. {@link #ABSENT} marks a missing option. */
record SynOptions(int mss, boolean sack, int scale) {

    static final int ABSENT = -1;
    static final SynOptions DEFAULT = new SynOptions(1460, true, 7);

    boolean hasScale() {
        return scale != ABSENT;
    }

    /** The effective window scale (RFC 7323 section 2.3). */
    int shift() {
        return Math.clamp(scale, 0, 14);
    }

    /**
     * Returns the TCP options in an awkward but valid encoding. The options are not aligned, a timestamps option is
     * mixed in, and an end-of-list option comes last.
     */
    byte[] unalignedBytes() {
        ByteBuffer bytes = ByteBuffer.allocate(20);
        if (hasScale()) {
            bytes.put(new byte[] {3, 3, (byte) scale});
        }
        // A timestamps option. Its value bytes look like other options, to catch a parser that does not skip them.
        bytes.put(new byte[] {8, 10, 2, 4, 1, 1, 3, 3, 4, 2});
        if (mss != ABSENT) {
            bytes.putInt(0x02040000 | mss);
        }
        if (sack) {
            bytes.put(new byte[] {4, 2});
        }
        return bytes.array();
    }

    /** Returns the TCP options in the encoding that the data path uses. */
    byte[] dataPathBytes() {
        return ByteBuffer.allocate(12)
                .putInt(0x02040000 | mss)
                .putInt(sack ? 0x01010402 : 0x01010101)
                .putInt(hasScale() ? 0x01030300 | shift() : 0x01010101)
                .array();
    }

    /**
     * Returns the client's TCP options as Weir passes them to the target. If the client sent no MSS, Weir sends the
     * default MSS (RFC 9293 section 3.7.1).
     */
    SynOptions withDefaultMss(Family family) {
        return new SynOptions(mss != ABSENT ? mss : family == Family.V4 ? 536 : 1220, sack, scale);
    }
}
