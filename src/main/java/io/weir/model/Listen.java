package io.weir.model;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Which connections a proxy accepts.
 *
 * @param interfaces the interfaces that the data path is attached to; none: those by which the host has the addresses
 * @param ports at least one; sorted, and none is in two of them
 * @param address the VIP, or the first of {@link #addresses}; if empty, any destination address, or with {@link #isLocal} any of this host
 * @param protocols TCP, UDP or both
 */
public record Listen(
        List<String> interfaces, List<PortRange> ports, Optional<IpAddress> address, Set<Protocol> protocols) {

    /** The capacity of the data path's two maps of listeners: this many on single ports, and as many on ranges. */
    public static final int MAX_LISTENERS = 65_536;

    public Listen {
        interfaces = AnnotatedList.copyOf(interfaces);
        ports = ports.size() == 1 ? List.copyOf(ports) : ports.stream().sorted().toList();
        protocols = Set.copyOf(protocols);
        if (protocols.isEmpty() || ports.isEmpty()) {
            throw new IllegalArgumentException("a listener has a port and a protocol");
        }
        for (int i = 1; i < ports.size(); i++) {
            if (ports.get(i).overlaps(ports.get(i - 1))) {
                throw new IllegalArgumentException(
                        ports.get(i) + " and " + ports.get(i - 1) + " have a port in common");
            }
        }
    }

    /** A listener on one port. */
    public Listen(List<String> interfaces, int port, Optional<IpAddress> address, Set<Protocol> protocols) {
        this(interfaces, List.of(PortRange.of(port)), address, protocols);
    }

    /** What is younger than this record's release. It is attached to {@link #interfaces()}, see {@link AnnotatedList}. */
    private record Attached(List<IpAddress> furtherAddresses, boolean isLocal) {
        static final Attached NONE = new Attached(List.of(), false);
    }

    private Attached attached() {
        return AnnotatedList.note(interfaces, Attached.NONE);
    }

    /** All VIPs, of either family. */
    public List<IpAddress> addresses() {
        return Stream.concat(address.stream(), attached().furtherAddresses().stream())
                .toList();
    }

    /** The family of all VIPs, if they have one. */
    public Optional<IpAddress.Family> family() {
        return address.map(IpAddress::family)
                .filter(first -> attached().furtherAddresses().stream().allMatch(other -> other.family() == first));
    }

    /** Whether it takes every address of this host and no other. Without interfaces, no listener takes what is only routed through. */
    public boolean isLocal() {
        return address.isEmpty() && (attached().isLocal() || interfaces.isEmpty());
    }

    /** Returns a copy with other interfaces and the same addresses. */
    public Listen withInterfaces(List<String> names) {
        return new Listen(
                AnnotatedList.of(names, new Attached(attached().furtherAddresses(), isLocal()), Attached.NONE),
                ports,
                address,
                protocols);
    }

    /** This listener for these VIPs, or without any for every address of this host. */
    public Listen withAddresses(List<IpAddress> vips) {
        Attached attached = new Attached(vips.stream().distinct().skip(1).toList(), vips.isEmpty());
        return new Listen(
                AnnotatedList.of(interfaces, attached, Attached.NONE),
                ports,
                vips.stream().findFirst(),
                protocols);
    }

    /**
     * The interfaces that it names. Without any, those in whose networks its VIPs lie. A VIP that lies in none is routed to this host,
     * and may come by any interface that has an address, as may the clients of a local listener.
     *
     * @param networks of the host's interfaces, by their names
     */
    public List<String> interfacesAmong(Map<String, Set<Cidr>> networks) {
        if (!interfaces.isEmpty()) {
            return interfaces;
        }
        Set<String> found = new TreeSet<>();
        for (IpAddress vip : addresses()) {
            List<String> onLink = named(networks, network -> network.contains(vip) && !network.equals(Cidr.of(vip)));
            found.addAll(onLink.isEmpty() ? named(networks, _ -> true) : onLink);
        }
        return address.isEmpty() ? named(networks, _ -> true) : List.copyOf(found);
    }

    private static List<String> named(Map<String, Set<Cidr>> networks, Predicate<Cidr> wanted) {
        return networks.entrySet().stream()
                .filter(link -> link.getValue().stream().anyMatch(wanted))
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Listen listen
                && interfaces.equals(listen.interfaces)
                && ports.equals(listen.ports)
                && addresses().equals(listen.addresses())
                && isLocal() == listen.isLocal()
                && protocols.equals(listen.protocols);
    }

    @Override
    public int hashCode() {
        return Objects.hash(interfaces, ports, address, protocols);
    }

    /** The port, or the first of several. */
    public int port() {
        return ports.getFirst().first();
    }

    /** Whether it has several ports. Then its targets may be without one. */
    public boolean hasPorts() {
        return ports.size() > 1 || !ports.getFirst().isOnePort();
    }

    /** How many listeners it stands for: one for each protocol and port or range, on each VIP or else on each interface. */
    public long listeners() {
        return Math.max(1L, address.isPresent() ? addresses().size() : interfaces.size())
                * ports.size()
                * protocols.size();
    }

    /** The ports as in {@code 80} or {@code 5060,10000-10100}. */
    public String portsText() {
        return ports.stream().map(PortRange::toString).collect(Collectors.joining(","));
    }
}
