package io.weir.node.host;

import io.weir.linux.net.Neighbours;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.IpAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Finds VIPs for which no host answers ARP or neighbour discovery. A VIP that disappears from all hosts is detected
 * within a minute.
 */
public final class UnansweredAddresses {

    private UnansweredAddresses() {}

    /**
     * Sends ARP or neighbour discovery requests without blocking. Skips local and off-link addresses.
     *
     * @return the addresses whose earlier requests are still unanswered
     */
    public static Set<IpAddress> probe(Set<IpAddress> addresses, HostAddresses host) {
        Map<IpAddress, Integer> links = new HashMap<>();
        for (IpAddress address : addresses) {
            Optional<String> link = host.has(address) ? Optional.empty() : host.linkOf(address);
            link.ifPresent(name -> NetworkInterfaces.index(name).ifPresent(index -> links.put(address, index)));
        }
        Set<IpAddress> unanswered = new TreeSet<>();
        if (links.isEmpty()) {
            return unanswered;
        }
        try (Neighbours neighbours = new Neighbours()) {
            for (Neighbours.Entry entry : neighbours.all()) {
                IpAddress address = IpAddress.ofBytes(entry.address());
                if (links.getOrDefault(address, 0) == entry.interfaceIndex()) {
                    if (entry.isUnresolved()) {
                        unanswered.add(address);
                    }
                    if (entry.isStatic() || entry.isManaged() || entry.isLearned()) {
                        links.remove(address);
                    }
                }
            }
            links.forEach((address, index) -> neighbours.resolve(index, address.bytes()));
        }
        return unanswered;
    }

    public static String text(IpAddress vip) {
        return "neither this host nor a neighbour answers for the VIP " + vip
                + ": add it where it belongs, or restart keepalived on the master. If it is routed here, add it to lo";
    }
}
