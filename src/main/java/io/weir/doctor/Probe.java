package io.weir.doctor;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.nio.ByteBuffer;

/**
 * The first packet of a client's TCP connection, as a backend gets it from the data path. An open port answers it and so does a closed
 * one, so it also serves for backends of UDP.
 *
 * @param port the client's, by which the answer is recognised
 */
record Probe(IpAddress client, int port, Endpoint backend) {

    private static final int V4_BYTES = 20;
    private static final int V6_BYTES = 40;
    private static final int TCP_BYTES = 20;
    private static final int CHECKSUM = 16;
    private static final byte TCP = 6;
    private static final byte HOPS = 64;
    private static final int SYN = 2;
    private static final int RST = 4;

    /** Where the acknowledged number stands, from the start of the IP header. */
    static int acknowledgementOffset(Family family) {
        return headerBytes(family) + 8;
    }

    private static int headerBytes(Family family) {
        return family == Family.V4 ? V4_BYTES : V6_BYTES;
    }

    byte[] syn(int sequence) {
        return packet(SYN, sequence);
    }

    /** Ends what the SYN with this number began, so that the backend does not repeat its answer. */
    byte[] reset(int sequence) {
        return packet(RST, sequence + 1);
    }

    /** Not if this host's NAT has put another address in the client's place: such an answer tells nothing. */
    boolean isAnsweredBy(ByteBuffer packet) {
        ByteBuffer expected = ByteBuffer.allocate(2 * client.bytes().length + 4)
                .put(backend.address().bytes())
                .put(client.bytes())
                .putShort((short) backend.port())
                .putShort((short) port)
                .flip();
        int start = headerBytes(client.family()) - 2 * client.bytes().length;
        return packet.limit() >= start + expected.limit()
                && packet.slice(start, expected.limit()).equals(expected);
    }

    private byte[] packet(int flags, int sequence) {
        int header = headerBytes(client.family());
        ByteBuffer packet = ByteBuffer.allocate(header + TCP_BYTES);
        if (client.family() == Family.V4) { // RFC 791, 3.1
            packet.putInt(0x45 << 24 | packet.capacity())
                    .putInt(0)
                    .put(HOPS)
                    .put(TCP)
                    .putShort((short) 0);
        } else { // RFC 8200, 3
            packet.putInt(6 << 28).putShort((short) TCP_BYTES).put(TCP).put(HOPS);
        }
        int addresses = packet.position();
        packet.put(client.bytes()).put(backend.address().bytes());
        packet.putShort((short) port)
                .putShort((short) backend.port())
                .putInt(sequence)
                .putInt(0);
        packet.putShort((short) ((TCP_BYTES / 4) << 12 | flags)).putShort(Short.MAX_VALUE);
        int sum = TCP + TCP_BYTES; // with the addresses, the pseudo-header of RFC 9293, 3.1
        for (int at = addresses; at < packet.capacity(); at += 2) {
            sum += packet.getChar(at);
            sum = (sum & 0xffff) + (sum >> 16);
        }
        return packet.putShort(header + CHECKSUM, (short) ~sum).array();
    }
}
