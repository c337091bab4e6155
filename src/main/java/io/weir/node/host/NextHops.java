package io.weir.node.host;

import io.weir.dataplane.host.NextHopNeighbours.NextHop;
import io.weir.linux.net.RoutingTable.Hop;
import io.weir.linux.net.RoutingTable.Route;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Finds a host's next hops: the gateways of all routes, and the on-link targets. Considers every routing table, because
 * policy rules can select any of them.
 */
final class NextHops {

    private final NavigableSet<IpAddress> targets = new TreeSet<>();
    private final Set<NextHop> found = new HashSet<>();
    private final Set<IpAddress> local = new HashSet<>();
    private final Map<Lookup, Best> bestRoutes = new HashMap<>();

    private record Lookup(int table, IpAddress target) {}

    private record Best(int prefixLength, int priority, List<Hop> hops) {

        /**
         * Returns the better route. On a tie, combines the next hops, because Linux lists each hop of an IPv6 multipath
         * route separately.
         */
        Best merge(Best other) {
            if (prefixLength != other.prefixLength) {
                return prefixLength > other.prefixLength ? this : other;
            }
            if (priority != other.priority) {
                return Integer.compareUnsigned(priority, other.priority) < 0 ? this : other;
            }
            List<Hop> all = Stream.concat(hops.stream(), other.hops.stream()).toList();
            return new Best(prefixLength, priority, all);
        }
    }

    /** @param interfaces the interface indices by name, for link-local targets */
    NextHops(Set<Endpoint> targets, Map<String, Integer> interfaces) {
        for (Endpoint target : targets) {
            if (target.zone().isEmpty()) {
                this.targets.add(target.address());
            }
            target.zone().map(interfaces::get).ifPresent(index -> found.add(new NextHop(index, target.address())));
        }
    }

    void add(Route route) {
        for (Hop hop : route.hops()) {
            if (hop.gateway().length > 0) {
                found.add(new NextHop(hop.interfaceIndex(), IpAddress.ofBytes(hop.gateway())));
            }
        }
        Cidr prefix = new Cidr(IpAddress.ofBytes(route.destination()), route.prefixLength());
        for (IpAddress target : targets.tailSet(prefix.address(), true)) {
            if (!prefix.contains(target)) {
                break;
            }
            if (route.isLocal()) {
                local.add(target);
            } else {
                Best candidate = new Best(route.prefixLength(), route.priority(), route.hops());
                bestRoutes.merge(new Lookup(route.table(), target), candidate, Best::merge);
            }
        }
    }

    /** Returns all next hops. Add all routes before calling this. */
    Set<NextHop> all() {
        Set<NextHop> all = new HashSet<>(found);
        bestRoutes.forEach((lookup, best) -> best.hops().stream()
                .filter(hop -> hop.gateway().length == 0 && !local.contains(lookup.target()))
                .forEach(hop -> all.add(new NextHop(hop.interfaceIndex(), lookup.target()))));
        return all;
    }
}
