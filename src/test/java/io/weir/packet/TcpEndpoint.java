package io.weir.packet;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Transport.Tcp;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;

/**
 * A minimal TCP endpoint that verifies the stream that it receives. It fails the test on any byte or sequence number
 * that the other end cannot have sent. It never retransmits acknowledged data. A FIN counts as one extra byte.
 */
final class TcpEndpoint {

    private final int port;
    private final int peerPort;
    private final int isn;
    private final byte[] outgoing;
    private final byte[] expected;
    private final BitSet received = new BitSet();
    private int peerIsn;
    private int sent;
    private int acknowledged;

    TcpEndpoint(int port, int peerPort, int isn, byte[] outgoing, byte[] expected) {
        this.port = port;
        this.peerPort = peerPort;
        this.isn = isn;
        this.outgoing = outgoing;
        this.expected = expected;
    }

    Tcp syn(int flags) {
        return new Tcp(
                port,
                peerPort,
                flags,
                isn,
                flags == SYN ? 0 : peerIsn + 1,
                SynOptions.DEFAULT.unalignedBytes(),
                new byte[0]);
    }

    void synchronize(Tcp syn) {
        peerIsn = syn.sequence();
    }

    /** Builds a segment, with a SACK block for any data received after a gap. */
    Tcp segment(int from, int to) {
        sent = Math.max(sent, to);
        int block = received.nextSetBit(received());
        byte[] sack = block < 0
                ? new byte[0]
                : ByteBuffer.allocate(12)
                        .putInt(0x0101050a)
                        .putInt(peerIsn + 1 + block)
                        .putInt(peerIsn + 1 + received.nextClearBit(block))
                        .array();
        return new Tcp(
                port,
                peerPort,
                from < to && to > outgoing.length ? ACK | FIN : ACK,
                isn + 1 + from,
                peerIsn + 1 + received(),
                sack,
                Arrays.copyOfRange(outgoing, Math.min(from, outgoing.length), Math.min(to, outgoing.length)));
    }

    Tcp ack() {
        return segment(sent, sent);
    }

    /** Receives and checks a segment. Returns whether the segment must be acknowledged. */
    boolean receive(Tcp segment) {
        int from = segment.sequence() - peerIsn - 1;
        int to = from + segment.data().length;
        assertThat(segment.flags() & (RST | ACK)).as("flags").isEqualTo(ACK);
        assertThat(streamOffset(segment.acknowledgment())).as("acknowledged").isBetween(0, sent);
        if (segment.has(SYN)) {
            assertThat(from).as("stream offset of a SYN").isEqualTo(-1);
            return true;
        }
        assertThat(from).as("stream offset").isBetween(0, expected.length + 1);
        assertThat(from == to || Arrays.equals(segment.data(), 0, to - from, expected, from, to))
                .as("the bytes from %d on are right", from)
                .isTrue();
        for (int edge = 4; edge < segment.options().length; edge += 4) {
            assertThat(streamOffset(ByteBuffer.wrap(segment.options()).getInt(edge)))
                    .as("SACK")
                    .isBetween(1, sent);
        }
        if (segment.has(FIN)) {
            assertThat(to++).as("stream offset of the FIN").isEqualTo(expected.length);
        }
        acknowledged = Math.max(acknowledged, streamOffset(segment.acknowledgment()));
        received.set(from, to);
        return from < to;
    }

    /** Converts one of this end's sequence numbers to a stream offset. */
    int streamOffset(int sequence) {
        return sequence - isn - 1;
    }

    int received() {
        return received.nextClearBit(0);
    }

    int acknowledged() {
        return acknowledged;
    }

    boolean isClosed() {
        return acknowledged > outgoing.length && received() > expected.length;
    }
}
