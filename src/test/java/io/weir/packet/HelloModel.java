package io.weir.packet;

import static io.weir.packet.Role.OTHER_TARGET;

import java.util.Arrays;
import java.util.BitSet;

/**
 * A reference model of SNI routing. From the received segments and the elapsed time, it predicts when a target must be
 * chosen, and which target.
 */
final class HelloModel {

    private static final int MAX_GAPS = 7;

    private final byte[] stream;
    private BitSet buffered = new BitSet();
    private boolean hasStarted;
    private boolean hasFin;
    private double ageSeconds;

    HelloModel(byte[] stream) {
        this.stream = stream;
    }

    /** Records a segment, and returns whether the data path can use it. */
    boolean receive(int from, int length, boolean fin) {
        hasStarted |= from == 0;
        if (!hasStarted || from > SniTables.BUFFER_BYTES + 1) {
            return false;
        }
        hasFin |= fin;
        BitSet merged = (BitSet) buffered.clone();
        merged.set(Math.min(from, SniTables.BUFFER_BYTES), Math.min(from + length, SniTables.BUFFER_BYTES));
        int gaps = 0;
        for (int offset = merged.nextSetBit(merged.nextClearBit(0));
                offset >= 0;
                offset = merged.nextSetBit(merged.nextClearBit(offset))) {
            gaps++;
        }
        if (gaps <= MAX_GAPS) {
            buffered = merged;
        }
        return gaps <= MAX_GAPS;
    }

    void advanceTime(double seconds) {
        ageSeconds += hasStarted ? seconds : 0;
    }

    /** The number of bytes received from the start of the stream up to the first gap. */
    int contiguousBytes() {
        return buffered.nextClearBit(0);
    }

    boolean isTimedOut() {
        return ageSeconds >= (buffered.isEmpty() ? 3 : 10);
    }

    boolean mustConnect() {
        return isTimedOut()
                || (hasFin && contiguousBytes() == stream.length)
                || contiguousBytes() == SniTables.BUFFER_BYTES
                || ServerName.parse(ProxyHeader.strip(receivedPrefix())).isPresent();
    }

    /** Whether Weir is allowed to connect to a target now. */
    boolean mayConnect() {
        // The first few bytes may already show that no SNI route will match. Weir can then connect to the default
        // target (OTHER_TARGET) without waiting for more data.
        return mustConnect() || (contiguousBytes() > 0 && SniFixture.targetOf(stream) == OTHER_TARGET);
    }

    Role target() {
        return SniFixture.targetOf(receivedPrefix());
    }

    private byte[] receivedPrefix() {
        return Arrays.copyOf(stream, contiguousBytes());
    }
}
