package io.weir.packet;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * A packet, described by its header fields. {@link #frame} serializes it and computes all checksums.
 *
 * @param tags the VLAN IDs, outermost first
 * @param hops the TTL or hop limit
 * @param options the IPv4 options, whose length is a multiple of 4 bytes
 * @param extensions the IPv6 extension headers, in order
 * @param piece the fragment's position in the datagram; empty for a whole datagram
 * @param trafficClass the IPv6 traffic class, or the IPv4 type of service
 * @param mayFragment whether the IPv4 DF flag is clear. In fragments, DF is always clear
 */
public record Packet(
        Mac to,
        Mac from,
        List<Integer> tags,
        IpAddress source,
        IpAddress destination,
        int hops,
        int identification,
        byte[] options,
        List<Extension> extensions,
        Optional<Piece> piece,
        Transport transport,
        int trafficClass,
        boolean mayFragment) {

    public static final int HOP_BY_HOP = 0;
    public static final int ROUTING = 43;
    public static final int FRAGMENT = 44;
    public static final int AUTHENTICATION = 51;
    public static final int DESTINATION = 60;

    private static final int ETHERTYPE_IPV4 = 0x0800;
    private static final int ETHERTYPE_IPV6 = 0x86dd;
    private static final int ETHERTYPE_VLAN = 0x8100;
    private static final int ETHERTYPE_SERVICE_VLAN = 0x88a8;

    /**
     * An IPv6 extension header.
     *
     * @param body the bytes after the next header and length fields; its length plus 2 must be a multiple of 8
     */
    public record Extension(int type, byte[] body) {}

    /** The offset of a fragment in bytes, and its "more fragments" flag. */
    public record Piece(int offset, boolean more) {}

    /** Creates a packet with the DF flag and the default traffic class. */
    public Packet(
            Mac to,
            Mac from,
            List<Integer> tags,
            IpAddress source,
            IpAddress destination,
            int hops,
            int identification,
            byte[] options,
            List<Extension> extensions,
            Optional<Piece> piece,
            Transport transport) {
        this(
                to,
                from,
                tags,
                source,
                destination,
                hops,
                identification,
                options,
                extensions,
                piece,
                transport,
                0,
                false);
    }

    /** Builds a packet from one test host to another, as it arrives at the load balancer. */
    public static Packet between(Family family, Role from, Role to, Transport transport) {
        return new Packet(
                from.side().mac(),
                from.nextHop().mac(),
                List.of(),
                from.address(family),
                to.address(family),
                64,
                0x1234,
                new byte[0],
                List.of(),
                Optional.empty(),
                transport);
    }

    public Family family() {
        return source.family();
    }

    public Packet with(Mac newTo, Mac newFrom) {
        return new Packet(
                newTo,
                newFrom,
                tags,
                source,
                destination,
                hops,
                identification,
                options,
                extensions,
                piece,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet tagged(Integer... ids) {
        return new Packet(
                to,
                from,
                List.of(ids),
                source,
                destination,
                hops,
                identification,
                options,
                extensions,
                piece,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet withHops(int count) {
        return new Packet(
                to,
                from,
                tags,
                source,
                destination,
                count,
                identification,
                options,
                extensions,
                piece,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet withIdentification(int number) {
        return new Packet(
                to,
                from,
                tags,
                source,
                destination,
                hops,
                number,
                options,
                extensions,
                piece,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet withTrafficClass(int bits) {
        return new Packet(
                to,
                from,
                tags,
                source,
                destination,
                hops,
                identification,
                options,
                extensions,
                piece,
                transport,
                bits,
                mayFragment);
    }

    public Packet withoutDontFragment() {
        return new Packet(
                to,
                from,
                tags,
                source,
                destination,
                hops,
                identification,
                options,
                extensions,
                piece,
                transport,
                trafficClass,
                true);
    }

    public Packet withOptions(byte[] bytes) {
        return new Packet(
                to,
                from,
                tags,
                source,
                destination,
                hops,
                identification,
                bytes,
                extensions,
                piece,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet withExtensions(Extension... headers) {
        return new Packet(
                to,
                from,
                tags,
                source,
                destination,
                hops,
                identification,
                options,
                List.of(headers),
                piece,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet with(Transport other) {
        return new Packet(
                to,
                from,
                tags,
                source,
                destination,
                hops,
                identification,
                options,
                extensions,
                piece,
                other,
                trafficClass,
                mayFragment);
    }

    public Packet as(Piece part) {
        return new Packet(
                to,
                from,
                tags,
                source,
                destination,
                hops,
                identification,
                options,
                extensions,
                Optional.of(part),
                transport,
                trafficClass,
                mayFragment);
    }

    /** The packet with another destination. */
    public Packet toward(IpAddress address, int port) {
        return new Packet(
                to,
                from,
                tags,
                source,
                address,
                hops,
                identification,
                options,
                extensions,
                piece,
                transport.to(port),
                trafficClass,
                mayFragment);
    }

    public Packet toward(Role role) {
        return toward(role.address(family()), role.port());
    }

    /** The packet with another source. */
    public Packet outOf(IpAddress address, int port) {
        return new Packet(
                to,
                from,
                tags,
                address,
                destination,
                hops,
                identification,
                options,
                extensions,
                piece,
                transport.from(port),
                trafficClass,
                mayFragment);
    }

    public Packet outOf(Role role) {
        return outOf(role.address(family()), role.port());
    }

    /** Returns the packet as a router would forward it out of the interface {@code out} towards {@code next}. */
    public Packet routed(Side out, Role next) {
        return with(next.nextHop().mac(), out.mac()).withHops(hops - 1);
    }

    /** Splits the datagram into fragments with at most this many payload bytes, which must be a multiple of 8. */
    public List<Packet> pieces(int bytes) {
        byte[] whole = transport.bytes(source, destination);
        List<Packet> pieces = new ArrayList<>();
        for (int at = 0; at < whole.length; at += bytes) {
            int end = Math.min(whole.length, at + bytes);
            pieces.add(with(new Transport.Raw(transport.protocol(), Arrays.copyOfRange(whole, at, end)))
                    .as(new Piece(at, end < whole.length)));
        }
        return pieces;
    }

    public byte[] frame() {
        byte[] network = network();
        ByteBuffer frame = ByteBuffer.allocate(14 + 4 * tags.size() + network.length);
        frame.put(to.bytes()).put(from.bytes());
        for (int i = 0; i < tags.size(); i++) {
            frame.putShort((short) (i + 1 < tags.size() ? ETHERTYPE_SERVICE_VLAN : ETHERTYPE_VLAN));
            frame.putShort(tags.get(i).shortValue());
        }
        frame.putShort((short) (family() == Family.V4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6));
        return frame.put(network).array();
    }

    /** The payload of the IP packet, without extension headers. */
    public byte[] transportBytes() {
        return transport.bytes(source, destination);
    }

    /** Serializes the IP packet, without the Ethernet header and VLAN tags. */
    public byte[] network() {
        byte[] payload = transport.bytes(source, destination);
        return family() == Family.V4 ? ipv4(payload) : ipv6(payload);
    }

    private byte[] ipv4(byte[] payload) {
        int header = 20 + options.length;
        ByteBuffer packet = ByteBuffer.allocate(header + payload.length);
        packet.put((byte) (0x40 | header / 4)).put((byte) trafficClass).putShort((short) packet.capacity());
        packet.putShort((short) identification);
        int cut = piece.map(part -> part.offset / 8 | (part.more ? 0x2000 : 0)).orElse(mayFragment ? 0 : 0x4000);
        packet.putShort((short) cut);
        packet.put((byte) hops).put((byte) transport.protocol()).putShort((short) 0);
        packet.put(source.bytes()).put(destination.bytes()).put(options);
        packet.putShort(
                10, (short) new Checksum().add(packet.array(), 0, header).value());
        return packet.put(payload).array();
    }

    private byte[] ipv6(byte[] payload) {
        List<Extension> headers = new ArrayList<>(extensions);
        piece.ifPresent(part -> headers.add(fragmentHeader(part)));
        ByteArrayOutputStream rest = new ByteArrayOutputStream();
        for (int i = 0; i < headers.size(); i++) {
            Extension header = headers.get(i);
            rest.write(i + 1 < headers.size() ? headers.get(i + 1).type : transport.protocol());
            rest.write(header.type == FRAGMENT ? 0 : lengthOf(header));
            rest.writeBytes(header.body);
        }
        rest.writeBytes(payload);
        ByteBuffer packet = ByteBuffer.allocate(40 + rest.size());
        packet.putInt(0x60000000 | trafficClass << 20).putShort((short) rest.size());
        packet.put((byte) (headers.isEmpty() ? transport.protocol() : headers.getFirst().type));
        packet.put((byte) hops).put(source.bytes()).put(destination.bytes());
        return packet.put(rest.toByteArray()).array();
    }

    /**
     * Returns the value of an extension header's length field. This is normally the size in 8-byte units, minus 1. For
     * the authentication header, it is the size in 4-byte units, minus 2 (RFC 4302).
     */
    private static int lengthOf(Extension header) {
        int bytes = header.body.length + 2;
        return header.type == AUTHENTICATION ? bytes / 4 - 2 : bytes / 8 - 1;
    }

    private Extension fragmentHeader(Piece part) {
        ByteBuffer body = ByteBuffer.allocate(6);
        body.putShort((short) (part.offset | (part.more ? 1 : 0))).putInt(identification);
        return new Extension(FRAGMENT, body.array());
    }
}
