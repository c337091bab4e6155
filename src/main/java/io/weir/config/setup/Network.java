package io.weir.config.setup;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/** The interfaces, addresses and routes of a host. */
public interface Network {

    String hostName();

    /** The addresses of all interfaces but the loopback. */
    List<Held> addresses();

    /** The interface by which packets to an address leave; empty if there is no route, or if the address is this host's. */
    Optional<String> interfaceTo(IpAddress address);

    /**
     * This host's fixed address for packets to another host.
     *
     * @param moving the addresses that move between hosts, which are never chosen
     */
    default Optional<IpAddress> addressTowards(IpAddress other, Collection<IpAddress> moving) {
        List<Held> fixed = addresses().stream()
                .filter(held -> !moving.contains(held.address()))
                .toList();
        return fixed.stream()
                .filter(held -> held.hasNeighbours() && held.network().contains(other))
                .findFirst()
                .or(() -> fixed.stream()
                        .filter(held -> held.address().family() == other.family()
                                && interfaceTo(other).equals(Optional.of(held.interfaceName())))
                        .findFirst())
                .map(Held::address);
    }

    /**
     * An address of this host.
     *
     * @param network the address with the prefix length of its link
     */
    record Held(String interfaceName, IpAddress address, Cidr network) {

        /** Whether another host can have an address of this network. */
        public boolean hasNeighbours() {
            return network.prefixLength() < address.family().bits();
        }
    }
}
