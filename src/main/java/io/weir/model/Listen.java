package io.weir.model;

import java.util.ArrayList;
import java.util.Collections;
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
 * Specifies which connections a proxy accepts.
 *
 * @param interfaces the interfaces to listen on; detected if empty
 * @param ports the ports, which must not overlap
 * @param address the first VIP, or empty for a wildcard listener. {@link #addresses} returns all VIPs
 */
public record Listen(
        List<String> interfaces, List<PortRange> ports, Optional<IpAddress> address, Set<Protocol> protocols) {

    /**
     * The maximum number of listeners in the data path. A port range counts as up to 30 listeners (see {@link
     * PortRange#blocks}).
     */
    public static final int MAX_LISTENERS = ModelLimits.WEIR_LISTENERS;

    public Listen {
        interfaces = AnnotatedList.copyOf(interfaces);
        ports = ports.size() == 1 ? List.copyOf(ports) : ports.stream().sorted().toList();
        protocols = Set.copyOf(protocols);
        if (protocols.isEmpty() || ports.isEmpty()) {
            throw new IllegalArgumentException("a listener needs a port and a protocol");
        }
        for (int i = 1; i < ports.size(); i++) {
            if (ports.get(i).overlaps(ports.get(i - 1))) {
                throw new IllegalArgumentException(
                        ports.get(i) + " and " + ports.get(i - 1) + " have a port in common");
            }
        }
    }

    public Listen(List<String> interfaces, int port, Optional<IpAddress> address, Set<Protocol> protocols) {
        this(interfaces, List.of(PortRange.of(port)), address, protocols);
    }

    /** Fields that were added to Listen after its public API was frozen. */
    private record Hidden(List<IpAddress> extraVips, boolean isLocal) {
        static final Hidden NONE = new Hidden(List.of(), false);
    }

    private Hidden hidden() {
        return AnnotatedList.note(interfaces, Hidden.NONE);
    }

    public List<IpAddress> addresses() {
        List<IpAddress> extra = hidden().extraVips();
        return extra.isEmpty()
                ? address.map(List::of).orElse(List.of())
                : Stream.concat(address.stream(), extra.stream()).toList();
    }

    /** The address family of the VIPs; empty if there are none, or if their families differ. */
    public Optional<IpAddress.Family> family() {
        Optional<IpAddress.Family> first = address.map(IpAddress::family);
        for (IpAddress other : hidden().extraVips()) {
            if (other.family() != first.orElse(null)) {
                return Optional.empty();
            }
        }
        return first;
    }

    /** Whether the listener has no VIP and accepts connections to any of this host's own addresses instead. */
    public boolean isLocal() {
        return address.isEmpty() && (hidden().isLocal() || interfaces.isEmpty());
    }

    public Listen withInterfaces(List<String> names) {
        Hidden hidden = new Hidden(hidden().extraVips(), isLocal());
        return new Listen(AnnotatedList.of(names, hidden, Hidden.NONE), ports, address, protocols);
    }

    /** Returns a copy with these VIPs. An empty list means every address of this host. */
    public Listen withAddresses(List<IpAddress> vips) {
        List<IpAddress> extra =
                vips.size() < 2 ? List.of() : vips.stream().distinct().skip(1).toList();
        List<String> annotated = AnnotatedList.of(interfaces, new Hidden(extra, vips.isEmpty()), Hidden.NONE);
        return new Listen(
                annotated, ports, vips.isEmpty() ? Optional.empty() : Optional.of(vips.getFirst()), protocols);
    }

    /**
     * Returns the interfaces to listen on. If none are configured, uses the interfaces in each VIP's subnet. If there
     * is no VIP, or a VIP is in no local subnet, uses every interface that has an address.
     *
     * @param networks the subnets, by interface name
     */
    public List<String> interfacesAmong(Map<String, Set<Cidr>> networks) {
        if (!interfaces.isEmpty()) {
            return interfaces;
        }
        Set<String> names = new TreeSet<>();
        for (IpAddress vip : addresses()) {
            List<String> onLink = namesOf(networks, network -> network.contains(vip) && !network.equals(Cidr.of(vip)));
            names.addAll(onLink.isEmpty() ? namesOf(networks, _ -> true) : onLink);
        }
        return address.isEmpty() ? namesOf(networks, _ -> true) : List.copyOf(names);
    }

    /** Uses loops instead of streams, because every change of a target's health runs this method for every VIP. */
    private static List<String> namesOf(Map<String, Set<Cidr>> networks, Predicate<Cidr> filter) {
        List<String> names = new ArrayList<>();
        for (Map.Entry<String, Set<Cidr>> link : networks.entrySet()) {
            for (Cidr network : link.getValue()) {
                if (filter.test(network)) {
                    names.add(link.getKey());
                    break;
                }
            }
        }
        Collections.sort(names);
        return List.copyOf(names);
    }

    @Override
    public boolean equals(Object other) {
        return this == other
                || other instanceof Listen listen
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

    /** The listener's port, or its first port if it has several. */
    public int port() {
        return ports.getFirst().first();
    }

    /** Whether the listener has more than one port. Only then may a target omit its port. */
    public boolean hasPorts() {
        return ports.size() > 1 || !ports.getFirst().isOnePort();
    }

    /** Counts the combinations of VIP, port range and protocol. Without VIPs, interfaces are counted instead. */
    public long listeners() {
        return Math.max(1L, address.isPresent() ? addresses().size() : interfaces.size())
                * ports.size()
                * protocols.size();
    }

    /** The ports as text, such as {@code 80} or {@code 5060,10000-10100}. */
    public String portsText() {
        return ports.stream().map(PortRange::toString).collect(Collectors.joining(","));
    }
}
