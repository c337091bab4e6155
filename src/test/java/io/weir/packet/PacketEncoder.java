// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Packet.Extension;
import io.weir.packet.Packet.Piece;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Serializes the Ethernet and IP headers of a {@link Packet}. */
final class PacketEncoder {

    private static final int ETHERTYPE_IPV4 = 0x0800;
    private static final int ETHERTYPE_IPV6 = 0x86dd;
    private static final int ETHERTYPE_VLAN = 0x8100;
    private static final int ETHERTYPE_SERVICE_VLAN = 0x88a8;

    private PacketEncoder() {}

    static byte[] frame(Packet packet) {
        byte[] network = network(packet);
        List<Integer> tags = packet.tags();
        ByteBuffer frame = ByteBuffer.allocate(14 + 4 * tags.size() + network.length);
        frame.put(packet.to().bytes()).put(packet.from().bytes());
        for (int i = 0; i < tags.size(); i++) {
            frame.putShort((short) (i + 1 < tags.size() ? ETHERTYPE_SERVICE_VLAN : ETHERTYPE_VLAN));
            frame.putShort(tags.get(i).shortValue());
        }
        frame.putShort((short) (packet.family() == Family.V4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6));
        return frame.put(network).array();
    }

    static byte[] network(Packet packet) {
        byte[] payload = packet.transportBytes();
        return packet.family() == Family.V4 ? ipv4(packet, payload) : ipv6(packet, payload);
    }

    private static byte[] ipv4(Packet packet, byte[] payload) {
        int header = 20 + packet.options().length;
        ByteBuffer out = ByteBuffer.allocate(header + payload.length);
        out.put((byte) (0x40 | header / 4)).put((byte) packet.trafficClass()).putShort((short) out.capacity());
        out.putShort((short) packet.identification());
        int cut = packet.piece()
                .map(part -> part.offset() / 8 | (part.more() ? 0x2000 : 0))
                .orElse(packet.mayFragment() ? 0 : 0x4000);
        out.putShort((short) cut);
        out.put((byte) packet.hops()).put((byte) packet.transport().protocol()).putShort((short) 0);
        out.put(packet.source().bytes()).put(packet.destination().bytes()).put(packet.options());
        out.putShort(10, (short) new Checksum().add(out.array(), 0, header).value());
        return out.put(payload).array();
    }

    private static byte[] ipv6(Packet packet, byte[] payload) {
        int protocol = packet.transport().protocol();
        List<Extension> headers = new ArrayList<>(packet.extensions());
        packet.piece().ifPresent(part -> headers.add(fragmentHeader(part, packet.identification())));
        ByteArrayOutputStream rest = new ByteArrayOutputStream();
        for (int i = 0; i < headers.size(); i++) {
            Extension header = headers.get(i);
            rest.write(i + 1 < headers.size() ? headers.get(i + 1).type() : protocol);
            rest.write(header.type() == Packet.FRAGMENT ? 0 : lengthOf(header));
            rest.writeBytes(header.body());
        }
        rest.writeBytes(payload);
        ByteBuffer out = ByteBuffer.allocate(40 + rest.size());
        out.putInt(0x60000000 | packet.trafficClass() << 20).putShort((short) rest.size());
        out.put((byte) (headers.isEmpty() ? protocol : headers.getFirst().type()));
        out.put((byte) packet.hops());
        out.put(packet.source().bytes()).put(packet.destination().bytes());
        return out.put(rest.toByteArray()).array();
    }

    /**
     * Returns the value of an extension header's length field. This is normally the size in 8-byte units, minus 1. For
     * the authentication header, it is the size in 4-byte units, minus 2 (RFC 4302).
     */
    private static int lengthOf(Extension header) {
        int bytes = header.body().length + 2;
        return header.type() == Packet.AUTHENTICATION ? bytes / 4 - 2 : bytes / 8 - 1;
    }

    private static Extension fragmentHeader(Piece part, int identification) {
        ByteBuffer body = ByteBuffer.allocate(6);
        body.putShort((short) (part.offset() | (part.more() ? 1 : 0))).putInt(identification);
        return new Extension(Packet.FRAGMENT, body.array());
    }
}
