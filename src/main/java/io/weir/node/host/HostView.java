package io.weir.node.host;

import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.OwnAddresses;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Reads this host's interfaces and routes from the kernel. The methods can fail transiently. */
public interface HostView {

    Map<String, Integer> interfaces();

    /** Returns the subnets of each Ethernet interface, by interface name. */
    Map<String, Set<Cidr>> networks();

    /** Returns the outgoing interface for each target. Targets without a route are omitted. */
    Map<Endpoint, String> paths(Set<Endpoint> targets);

    Set<IpAddress> addresses();

    /** Reads from the kernel, in the network namespace of the calling thread. */
    static HostView ofKernel() {
        return new HostView() {
            @Override
            public Map<String, Integer> interfaces() {
                return NetworkInterfaces.all();
            }

            @Override
            public Map<String, Set<Cidr>> networks() {
                return HostListeners.networks();
            }

            @Override
            public Set<IpAddress> addresses() {
                return OwnAddresses.all().stream().map(IpAddress::ofBytes).collect(Collectors.toSet());
            }

            @Override
            public Map<Endpoint, String> paths(Set<Endpoint> targets) {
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
        };
    }
}
