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
 * @param vlanTags the VLAN IDs, outermost first
 * @param ttl the TTL or hop limit
 * @param options the IPv4 options, whose length is a multiple of 4 bytes
 * @param extensions the IPv6 extension headers, in order
 * @param fragment the fragment's position in the datagram; empty for a whole datagram
 * @param trafficClass the IPv6 traffic class, or the IPv4 type of service
 * @param mayFragment whether the IPv4 DF flag is clear. In fragments, DF is always clear
 */
public record Packet(
        Mac destinationMac,
        Mac sourceMac,
        List<Integer> vlanTags,
        IpAddress source,
        IpAddress destination,
        int ttl,
        int identification,
        byte[] options,
        List<Extension> extensions,
        Optional<Fragment> fragment,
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
     * @param body the header without its first two bytes (Next Header and Hdr Ext Len). The whole header must be a
     *     multiple of 8 bytes long.
     */
    public record Extension(int type, byte[] body) {}

    /** The offset of a fragment in bytes, and its "more fragments" flag. */
    public record Fragment(int offset, boolean hasMore) {}

    /** Creates a packet with the DF flag and the default traffic class. */
    public Packet(
            Mac destinationMac,
            Mac sourceMac,
            List<Integer> vlanTags,
            IpAddress source,
            IpAddress destination,
            int ttl,
            int identification,
            byte[] options,
            List<Extension> extensions,
            Optional<Fragment> fragment,
            Transport transport) {
        this(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                identification,
                options,
                extensions,
                fragment,
                transport,
                0,
                false);
    }

    /** Builds a packet from one test host to another, as it arrives at the load balancer. */
    public static Packet between(Family family, Role sender, Role receiver, Transport transport) {
        return new Packet(
                sender.side().mac(),
                sender.nextHop().mac(),
                List.of(),
                sender.address(family),
                receiver.address(family),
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

    public Packet with(Mac newDestinationMac, Mac newSourceMac) {
        return new Packet(
                newDestinationMac,
                newSourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                identification,
                options,
                extensions,
                fragment,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet tagged(Integer... ids) {
        return new Packet(
                destinationMac,
                sourceMac,
                List.of(ids),
                source,
                destination,
                ttl,
                identification,
                options,
                extensions,
                fragment,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet withTtl(int newTtl) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                newTtl,
                identification,
                options,
                extensions,
                fragment,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet withIdentification(int number) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                number,
                options,
                extensions,
                fragment,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet withTrafficClass(int bits) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                identification,
                options,
                extensions,
                fragment,
                transport,
                bits,
                mayFragment);
    }

    public Packet withoutDontFragment() {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                identification,
                options,
                extensions,
                fragment,
                transport,
                trafficClass,
                true);
    }

    public Packet withOptions(byte[] bytes) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                identification,
                bytes,
                extensions,
                fragment,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet withExtensions(Extension... headers) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                identification,
                options,
                List.of(headers),
                fragment,
                transport,
                trafficClass,
                mayFragment);
    }

    public Packet with(Transport newTransport) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                identification,
                options,
                extensions,
                fragment,
                newTransport,
                trafficClass,
                mayFragment);
    }

    public Packet asFragment(Fragment newFragment) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                destination,
                ttl,
                identification,
                options,
                extensions,
                Optional.of(newFragment),
                transport,
                trafficClass,
                mayFragment);
    }

    /** Returns a copy with this destination IP address and port. The MAC addresses are unchanged. */
    public Packet withDestination(IpAddress address, int port) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                source,
                address,
                ttl,
                identification,
                options,
                extensions,
                fragment,
                transport.withDestinationPort(port),
                trafficClass,
                mayFragment);
    }

    public Packet withDestination(Role role) {
        return withDestination(role.address(family()), role.port());
    }

    /** Returns a copy with this source IP address and port. The MAC addresses are unchanged. */
    public Packet withSource(IpAddress address, int port) {
        return new Packet(
                destinationMac,
                sourceMac,
                vlanTags,
                address,
                destination,
                ttl,
                identification,
                options,
                extensions,
                fragment,
                transport.withSourcePort(port),
                trafficClass,
                mayFragment);
    }

    public Packet withSource(Role role) {
        return withSource(role.address(family()), role.port());
    }

    /** Returns the packet as a router would forward it out of the interface {@code egress} towards {@code receiver}. */
    public Packet routed(Side egress, Role receiver) {
        return with(receiver.nextHop().mac(), egress.mac()).withTtl(ttl - 1);
    }

    /**
     * Splits the datagram into fragments.
     *
     * @param bytes the maximum payload size of a fragment; must be a multiple of 8
     */
    public List<Packet> fragments(int bytes) {
        byte[] payload = transport.bytes(source, destination);
        List<Packet> fragments = new ArrayList<>();
        for (int offset = 0; offset < payload.length; offset += bytes) {
            int end = Math.min(payload.length, offset + bytes);
            fragments.add(with(new Transport.Raw(transport.protocol(), Arrays.copyOfRange(payload, offset, end)))
                    .asFragment(new Fragment(offset, end < payload.length)));
        }
        return fragments;
    }

    public byte[] frame() {
        return PacketEncoder.frame(this);
    }

    /** The payload of the IP packet, without extension headers. */
    public byte[] transportBytes() {
        return transport.bytes(source, destination);
    }

    /** Serializes the IP packet, without the Ethernet header and VLAN tags. */
    public byte[] ipBytes() {
        return PacketEncoder.ipBytes(this);
    }
}
