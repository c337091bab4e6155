package io.weir.model;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Which connections a proxy accepts.
 *
 * @param interfaces the interfaces that the data path is attached to, at least one
 * @param ports at least one; sorted, and none is in two of them
 * @param address the VIP; if empty, any destination address on the interfaces
 * @param protocols TCP, UDP or both
 */
public record Listen(
        List<String> interfaces, List<PortRange> ports, Optional<IpAddress> address, Set<Protocol> protocols) {

    public Listen {
        interfaces = List.copyOf(interfaces);
        ports = ports.size() == 1 ? List.copyOf(ports) : ports.stream().sorted().toList();
        protocols = Set.copyOf(protocols);
        if (interfaces.isEmpty() || protocols.isEmpty() || ports.isEmpty()) {
            throw new IllegalArgumentException("a listener has an interface, a port and a protocol");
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

    /** The port, or the first of several. */
    public int port() {
        return ports.getFirst().first();
    }

    /** Whether it has several ports. Then its targets may be without one. */
    public boolean hasPorts() {
        return ports.size() > 1 || !ports.getFirst().isOnePort();
    }

    /** How many listeners it stands for: one for each protocol and port or range, on the VIP or else on each interface. */
    public long listeners() {
        return (address.isPresent() ? 1L : interfaces.size()) * ports.size() * protocols.size();
    }

    /** The ports as in {@code 80} or {@code 5060,10000-10100}. */
    public String portsText() {
        return ports.stream().map(PortRange::toString).collect(Collectors.joining(","));
    }
}
