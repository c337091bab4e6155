package io.weir.node.host;

import io.weir.linux.net.InterfaceAddresses;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Reads the interfaces and routes of the calling thread's network namespace. The methods can fail transiently. */
public class HostView {

    Map<String, Integer> interfaces() {
        return NetworkInterfaces.all();
    }

    /** Returns the subnets of each Ethernet interface, by interface name. */
    Map<String, Set<Cidr>> networks() {
        return HostListeners.networks();
    }

    Set<IpAddress> addresses() {
        return InterfaceAddresses.all().stream().map(IpAddress::ofBytes).collect(Collectors.toSet());
    }

    /** Returns the outgoing interface for each target. Targets without a route are omitted. */
    Map<Endpoint, String> paths(Set<Endpoint> targets) {
        Map<Endpoint, String> paths = new HashMap<>();
        Map<Integer, Optional<String>> names = new HashMap<>();
        try (RoutingTable table = new RoutingTable()) {
            for (Endpoint target : targets) {
                table.interfaceTo(target.address().bytes())
                        .ifPresent(index -> names.computeIfAbsent(index, NetworkInterfaces::name)
                                .ifPresent(name -> paths.put(target, name)));
            }
        }
        // The zone of a link-local address names its interface.
        targets.forEach(target -> target.zone().ifPresent(zone -> paths.put(target, zone)));
        return paths;
    }
}
