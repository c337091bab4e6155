package io.weir.cli.doctor;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.node.host.TcpSegment;
import java.nio.ByteBuffer;

/**
 * A TCP SYN from a simulated client, which tests a backend's return route. Any reply will do, so the probe also works
 * for a UDP backend: its closed TCP port replies with an RST.
 *
 * @param port the client's port, which identifies the reply
 */
record SynProbe(IpAddress client, int port, Endpoint backend) {

    /** The offset of the acknowledgement number from the start of the IP header. */
    static int acknowledgementOffset(Family family) {
        return TcpSegment.ipHeaderBytes(family) + 8;
    }

    byte[] syn(int sequence) {
        return packet(TcpSegment.SYN, sequence);
    }

    /** Builds an RST that aborts the probe's handshake, so that the backend does not retransmit its SYN-ACK. */
    byte[] reset(int sequence) {
        return packet(TcpSegment.RST, sequence + 1);
    }

    /**
     * Whether the packet is the reply to this probe. Addresses and ports must match exactly. If this host's NAT changed
     * the probe's source, the backend replies to that address, and its route to the client remains untested.
     */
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
