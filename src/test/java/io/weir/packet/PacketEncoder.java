// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Packet.Extension;
import io.weir.packet.Packet.Fragment;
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
        byte[] ipPacket = ipBytes(packet);
        List<Integer> tags = packet.vlanTags();
        ByteBuffer frame = ByteBuffer.allocate(14 + 4 * tags.size() + ipPacket.length);
        frame.put(packet.destinationMac().bytes()).put(packet.sourceMac().bytes());
        for (int i = 0; i < tags.size(); i++) {
            frame.putShort((short) (i + 1 < tags.size() ? ETHERTYPE_SERVICE_VLAN : ETHERTYPE_VLAN));
            frame.putShort(tags.get(i).shortValue());
        }
        frame.putShort((short) (packet.family() == Family.V4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6));
        return frame.put(ipPacket).array();
    }

    static byte[] ipBytes(Packet packet) {
        byte[] payload = packet.transportBytes();
        return packet.family() == Family.V4 ? ipv4(packet, payload) : ipv6(packet, payload);
    }

    private static byte[] ipv4(Packet packet, byte[] payload) {
        int headerBytes = 20 + packet.options().length;
        ByteBuffer out = ByteBuffer.allocate(headerBytes + payload.length);
        out.put((byte) (0x40 | headerBytes / 4))
                .put((byte) packet.trafficClass())
                .putShort((short) out.capacity());
        out.putShort((short) packet.identification());
        int fragmentField = packet.fragment()
                .map(fragment -> fragment.offset() / 8 | (fragment.hasMore() ? 0x2000 : 0))
                .orElse(packet.mayFragment() ? 0 : 0x4000);
        out.putShort((short) fragmentField);
        out.put((byte) packet.ttl()).put((byte) packet.transport().protocol()).putShort((short) 0);
        out.put(packet.source().bytes()).put(packet.destination().bytes()).put(packet.options());
        out.putShort(10, (short) new Checksum().add(out.array(), 0, headerBytes).value());
        return out.put(payload).array();
    }

    private static byte[] ipv6(Packet packet, byte[] payload) {
        int protocol = packet.transport().protocol();
        List<Extension> headers = new ArrayList<>(packet.extensions());
        packet.fragment().ifPresent(fragment -> headers.add(fragmentHeader(fragment, packet.identification())));
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        for (int i = 0; i < headers.size(); i++) {
            Extension header = headers.get(i);
            body.write(i + 1 < headers.size() ? headers.get(i + 1).type() : protocol);
            body.write(header.type() == Packet.FRAGMENT ? 0 : lengthField(header));
            body.writeBytes(header.body());
        }
        body.writeBytes(payload);
        ByteBuffer out = ByteBuffer.allocate(40 + body.size());
        out.putInt(0x60000000 | packet.trafficClass() << 20).putShort((short) body.size());
        out.put((byte) (headers.isEmpty() ? protocol : headers.getFirst().type()));
        out.put((byte) packet.ttl());
        out.put(packet.source().bytes()).put(packet.destination().bytes());
        return out.put(body.toByteArray()).array();
    }

    /**
     * Returns the value of an extension header's length field. This is normally the size in 8-byte units, minus 1. For
     * the authentication header, it is the size in 4-byte units, minus 2 (RFC 4302).
     */
    private static int lengthField(Extension header) {
        int bytes = header.body().length + 2;
        return header.type() == Packet.AUTHENTICATION ? bytes / 4 - 2 : bytes / 8 - 1;
    }

    private static Extension fragmentHeader(Fragment fragment, int identification) {
        ByteBuffer body = ByteBuffer.allocate(6);
        body.putShort((short) (fragment.offset() | (fragment.hasMore() ? 1 : 0)))
                .putInt(identification);
        return new Extension(Packet.FRAGMENT, body.array());
    }
}
