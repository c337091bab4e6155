package io.weir.config.setup;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The interfaces, addresses and routes of a host. */
public interface Network {

    String hostName();

    default boolean isVirtualMachine() {
        return false;
    }

    /** The addresses of all interfaces but the loopback. */
    List<Held> addresses();

    /** Returns the outgoing interface for an address; empty if there is no route or the address is this host's. */
    Optional<String> interfaceTo(IpAddress address);

    default Optional<String> interfaceTo(Endpoint target) {
        return target.zone().or(() -> interfaceTo(target.address()));
    }

    /** Whether another host on the interface's link answers ARP or neighbour discovery for the address. */
    default boolean isAnswered(IpAddress address, String interfaceName) {
        return false;
    }

    default boolean accepts(Endpoint endpoint) {
        return false;
    }

    /**
     * Finds the smallest local subnet that contains {@code address}, and returns this host's address in that subnet.
     */
    default Optional<Held> subnetOf(IpAddress address) {
        return addresses().stream()
                .filter(held -> held.isNeighbour(address))
                .max(Comparator.comparing(held -> held.network().prefixLength()));
    }

    /** Probes whether another host on a local subnet uses the address. This can take two seconds. */
    default boolean isTaken(IpAddress address) {
        return !holds(address)
                && subnetOf(address)
                        .filter(held -> isAnswered(address, held.interfaceName()))
                        .isPresent();
    }

    default Optional<Held> find(IpAddress address) {
        return addresses().stream()
                .filter(held -> held.address().equals(address))
                .findFirst();
    }

    default boolean holds(IpAddress address) {
        return find(address).isPresent();
    }

    /** Returns this host's source address for reaching the given address. Skips floating addresses, such as VIPs. */
    default Optional<IpAddress> addressTowards(IpAddress other, Collection<IpAddress> floating) {
        List<Held> fixed = addresses().stream()
                .filter(held -> !floating.contains(held.address()))
                .toList();
        Stream<Held> onLink = fixed.stream().filter(held -> held.isNeighbour(other));
        Stream<Held> onRoute = fixed.stream()
                .filter(held -> held.address().family() == other.family())
                .filter(held -> interfaceTo(other).equals(Optional.of(held.interfaceName())));
        return onLink.findFirst().or(onRoute::findFirst).map(Held::address);
    }

    record Held(String interfaceName, IpAddress address, Cidr network) {

        public static Held single(String interfaceName, IpAddress address) {
            return new Held(interfaceName, address, Cidr.of(address));
        }

        /** Returns {@code ADDRESS/BITS dev INTERFACE}, the syntax of ip(8) and keepalived. */
        public String text() {
            return address + "/" + network.prefixLength() + " dev " + interfaceName;
        }

        public boolean isNeighbour(IpAddress other) {
            return hasNeighbours() && network.contains(other);
        }

        public boolean hasNeighbours() {
            return network.prefixLength() < address.family().bits();
        }

        /** Whether an address is this IPv4 subnet's network or broadcast address. A /31 has neither (RFC 3021). */
        public boolean isReserved(IpAddress member) {
            if (member.family() != IpAddress.Family.V4 || network.prefixLength() >= 31) {
                return false;
            }
            int hostBits = -1 >>> network.prefixLength();
            int host = (int) member.low() & hostBits;
            return host == 0 || host == hostBits;
        }
    }
}
