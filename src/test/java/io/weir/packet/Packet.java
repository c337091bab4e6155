package io.weir.packet;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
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

    /** Returns a copy with this destination IP address and port. The MAC addresses are unchanged. */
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

    /** Returns a copy with this source IP address and port. The MAC addresses are unchanged. */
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

    /**
     * Splits the datagram into fragments.
     *
     * @param bytes the maximum payload size of a fragment; must be a multiple of 8
     */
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
        return PacketEncoder.frame(this);
    }

    /** The payload of the IP packet, without extension headers. */
    public byte[] transportBytes() {
        return transport.bytes(source, destination);
    }

    /** Serializes the IP packet, without the Ethernet header and VLAN tags. */
    public byte[] network() {
        return PacketEncoder.network(this);
    }
}
