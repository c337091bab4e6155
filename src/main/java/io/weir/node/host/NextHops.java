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
    private final Set<NextHop> knownHops = new HashSet<>();
    private final Set<IpAddress> localTargets = new HashSet<>();
    private final Map<Lookup, BestRoute> bestRoutes = new HashMap<>();

    private record Lookup(int table, IpAddress target) {}

    private record BestRoute(int prefixLength, int priority, List<Hop> hops) {

        /**
         * Returns the better route. On a tie, combines the next hops, because Linux lists each hop of an IPv6 multipath
         * route separately.
         */
        BestRoute merge(BestRoute other) {
            if (prefixLength != other.prefixLength) {
                return prefixLength > other.prefixLength ? this : other;
            }
            if (priority != other.priority) {
                return Integer.compareUnsigned(priority, other.priority) < 0 ? this : other;
            }
            List<Hop> all = Stream.concat(hops.stream(), other.hops.stream()).toList();
            return new BestRoute(prefixLength, priority, all);
        }
    }

    /** @param interfaces the interface indices by name, for link-local targets */
    NextHops(Set<Endpoint> targets, Map<String, Integer> interfaces) {
        for (Endpoint target : targets) {
            if (target.zone().isEmpty()) {
                this.targets.add(target.address());
            }
            target.zone().map(interfaces::get).ifPresent(index -> knownHops.add(new NextHop(index, target.address())));
        }
    }

    void add(Route route) {
        for (Hop hop : route.hops()) {
            if (hop.gateway().length > 0) {
                knownHops.add(new NextHop(hop.interfaceIndex(), IpAddress.ofBytes(hop.gateway())));
            }
        }
        Cidr prefix = new Cidr(IpAddress.ofBytes(route.destination()), route.prefixLength());
        for (IpAddress target : targets.tailSet(prefix.address(), true)) {
            if (!prefix.contains(target)) {
                break;
            }
            if (route.isLocal()) {
                localTargets.add(target);
            } else {
                BestRoute candidate = new BestRoute(route.prefixLength(), route.priority(), route.hops());
                bestRoutes.merge(new Lookup(route.table(), target), candidate, BestRoute::merge);
            }
        }
    }

    /** Returns all next hops. Add all routes before calling this. */
    Set<NextHop> all() {
        Set<NextHop> all = new HashSet<>(knownHops);
        bestRoutes.forEach((lookup, best) -> best.hops().stream()
                .filter(hop -> hop.gateway().length == 0 && !localTargets.contains(lookup.target()))
                .forEach(hop -> all.add(new NextHop(hop.interfaceIndex(), lookup.target()))));
        return all;
    }
}
