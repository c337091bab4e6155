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
    List<IfAddress> addresses();

    /** Returns the outgoing interface for an address; empty if there is no route or the address is this host's. */
    Optional<String> interfaceTo(IpAddress address);

    default Optional<String> interfaceTo(Endpoint target) {
        return target.zone().or(() -> interfaceTo(target.address()));
    }

    /** Whether another host on the interface's link answers ARP or neighbour discovery for the address. */
    default boolean answersArpOrNdp(IpAddress address, String interfaceName) {
        return false;
    }

    default boolean canConnect(Endpoint endpoint) {
        return false;
    }

    /**
     * Finds the smallest local subnet that contains {@code address}, and returns this host's address in that subnet.
     */
    default Optional<IfAddress> subnetOf(IpAddress address) {
        return addresses().stream()
                .filter(local -> local.isOnLink(address))
                .max(Comparator.comparing(local -> local.network().prefixLength()));
    }

    /** Probes whether another host on a local subnet uses the address. This can take two seconds. */
    default boolean isUsedElsewhere(IpAddress address) {
        return !hasAddress(address)
                && subnetOf(address)
                        .filter(local -> answersArpOrNdp(address, local.interfaceName()))
                        .isPresent();
    }

    default Optional<IfAddress> find(IpAddress address) {
        return addresses().stream()
                .filter(local -> local.address().equals(address))
                .findFirst();
    }

    default boolean hasAddress(IpAddress address) {
        return find(address).isPresent();
    }

    /** Returns this host's source address for reaching the given address. Skips floating addresses, such as VIPs. */
    default Optional<IpAddress> sourceFor(IpAddress other, Collection<IpAddress> floating) {
        List<IfAddress> fixed = addresses().stream()
                .filter(local -> !floating.contains(local.address()))
                .toList();
        Stream<IfAddress> onLink = fixed.stream().filter(local -> local.isOnLink(other));
        Stream<IfAddress> onRoute = fixed.stream()
                .filter(local -> local.address().family() == other.family())
                .filter(local -> interfaceTo(other).equals(Optional.of(local.interfaceName())));
        return onLink.findFirst().or(onRoute::findFirst).map(IfAddress::address);
    }

    record IfAddress(String interfaceName, IpAddress address, Cidr network) {

        public static IfAddress single(String interfaceName, IpAddress address) {
            return new IfAddress(interfaceName, address, Cidr.of(address));
        }

        /** Returns {@code ADDRESS/BITS dev INTERFACE}, the syntax of ip(8) and keepalived. */
        public String text() {
            return address + "/" + network.prefixLength() + " dev " + interfaceName;
        }

        public boolean isOnLink(IpAddress other) {
            return hasNeighbours() && network.contains(other);
        }

        public boolean hasNeighbours() {
            return network.prefixLength() < address.family().bits();
        }

        /** Whether an address is this IPv4 subnet's network or broadcast address. A /31 has neither (RFC 3021). */
        public boolean isReserved(IpAddress candidate) {
            if (candidate.family() != IpAddress.Family.V4 || network.prefixLength() >= 31) {
                return false;
            }
            int hostBits = -1 >>> network.prefixLength();
            int host = (int) candidate.low() & hostBits;
            return host == 0 || host == hostBits;
        }
    }
}
