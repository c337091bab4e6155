package io.weir.packet;

import static io.weir.packet.Role.OTHER_TARGET;

import java.util.Arrays;
import java.util.BitSet;

/**
 * A reference model of SNI routing. From the received segments and the elapsed time, it predicts when a target must be
 * chosen, and which target.
 */
final class HelloModel {

    private static final int GAPS = 7;

    private final byte[] stream;
    private BitSet kept = new BitSet();
    private boolean begun;
    private boolean closed;
    private double age;

    HelloModel(byte[] stream) {
        this.stream = stream;
    }

    /** Records a segment, and returns whether the data path can use it. */
    boolean hears(int from, int length, boolean fin) {
        begun |= from == 0;
        if (!begun || from > Hellos.ROOM + 1) {
            return false;
        }
        closed |= fin;
        BitSet more = (BitSet) kept.clone();
        more.set(Math.min(from, Hellos.ROOM), Math.min(from + length, Hellos.ROOM));
        int gaps = 0;
        for (int at = more.nextSetBit(more.nextClearBit(0)); at >= 0; at = more.nextSetBit(more.nextClearBit(at))) {
            gaps++;
        }
        if (gaps <= GAPS) {
            kept = more;
        }
        return gaps <= GAPS;
    }

    void later(double seconds) {
        age += begun ? seconds : 0;
    }

    /** The number of bytes received from the start of the stream up to the first gap. */
    int whole() {
        return kept.nextClearBit(0);
    }

    boolean isOverdue() {
        return age >= (kept.isEmpty() ? 3 : 10);
    }

    boolean mustCall() {
        return isOverdue()
                || (closed && whole() == stream.length)
                || whole() == Hellos.ROOM
                || ServerName.in(ProxyHeader.skipped(read())).isPresent();
    }

    /**
     * Whether the model allows the data path to connect to a target now.
     *
     * <p>The data path can sometimes tell from an incomplete ClientHello that no SNI route will match. The model does
     * not predict when. So if no route matches, it allows connecting at any time after the client's first byte.
     */
    boolean mayCall() {
        return mustCall() || (whole() > 0 && Tenants.targetOf(stream) == OTHER_TARGET);
    }

    Role target() {
        return Tenants.targetOf(read());
    }

    private byte[] read() {
        return Arrays.copyOf(stream, whole());
    }
}
