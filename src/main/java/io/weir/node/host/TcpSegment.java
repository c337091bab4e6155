// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.linux.net.RawSocket;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.nio.ByteBuffer;

/** A TCP segment without options or data, with its IP header, for a raw socket. */
public record TcpSegment(IpAddress source, int sourcePort, IpAddress destination, int destinationPort) {
    public static final int SYN = 2;
    public static final int RST = 4;
    public static final int ACK = 16;

    private static final int TCP_BYTES = 20;
    private static final int CHECKSUM_OFFSET = 16;
    private static final byte TCP = 6;
    private static final byte TTL = 64;

    public static int ipHeaderBytes(Family family) {
        return family == Family.V4 ? 20 : 40;
    }

    public void send(int flags, int sequence, int interfaceIndex) {
        RawSocket.send(packet(flags, sequence), destination.bytes(), interfaceIndex);
    }

    private byte[] packet(int flags, int sequence) {
        int headerBytes = ipHeaderBytes(source.family());
        ByteBuffer packet = ByteBuffer.allocate(headerBytes + TCP_BYTES);
        if (source.family() == Family.V4) { // the IPv4 header: RFC 791, section 3.1
            packet.putInt(0x45 << 24 | packet.capacity()).putInt(0);
            packet.put(TTL).put(TCP).putShort((short) 0);
        } else { // the IPv6 header: RFC 8200, section 3
            packet.putInt(6 << 28).putShort((short) TCP_BYTES).put(TCP).put(TTL);
        }
        int addressOffset = packet.position();
        packet.put(source.bytes()).put(destination.bytes());
        packet.putShort((short) sourcePort).putShort((short) destinationPort);
        packet.putInt(sequence).putInt(0); // is_probe_reset() in the data path expects the acknowledgment number 0
        packet.putShort((short) ((TCP_BYTES / 4) << 12 | flags)).putShort(Short.MAX_VALUE);
        // The checksum covers a pseudo-header of protocol, length and addresses (RFC 9293, section 3.1).
        int sum = TCP + TCP_BYTES;
        for (int offset = addressOffset; offset < packet.capacity(); offset += 2) {
            sum += packet.getChar(offset);
            sum = (sum & 0xffff) + (sum >> 16);
        }
        return packet.putShort(headerBytes + CHECKSUM_OFFSET, (short) ~sum).array();
    }
}
