package io.weir.cli.doctor;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.node.host.TcpSegment;
import java.nio.ByteBuffer;

/**
 * The first packet of a client's TCP connection, as a backend gets it from the data path. An open port answers it and so does a closed
 * one, so it also serves for backends of UDP.
 *
 * @param port the client's, by which the answer is recognised
 */
record SynProbe(IpAddress client, int port, Endpoint backend) {

    /** Where the acknowledged number stands, from the start of the IP header. */
    static int acknowledgementOffset(Family family) {
        return TcpSegment.ipHeaderBytes(family) + 8;
    }

    byte[] syn(int sequence) {
        return packet(TcpSegment.SYN, sequence);
    }

    /** Ends what the SYN with this number began, so that the backend does not repeat its answer. */
    byte[] reset(int sequence) {
        return packet(TcpSegment.RST, sequence + 1);
    }

    /** Not if this host's NAT has put another address in the client's place: such an answer tells nothing. */
    boolean isAnsweredBy(ByteBuffer packet) {
        ByteBuffer expected = ByteBuffer.allocate(2 * client.bytes().length + 4)
                .put(backend.address().bytes())
                .put(client.bytes())
                .putShort((short) backend.port())
                .putShort((short) port)
                .flip();
        int start = TcpSegment.ipHeaderBytes(client.family()) - 2 * client.bytes().length;
        return packet.limit() >= start + expected.limit()
                && packet.slice(start, expected.limit()).equals(expected);
    }

    private byte[] packet(int flags, int sequence) {
        return new TcpSegment(client, port, backend.address(), backend.port()).packet(flags, sequence);
    }
}
