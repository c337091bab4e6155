// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.linux.net.BlackholeRoutes;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.node.host.PinLock;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The VIPs and source prefixes that BIRD should announce. Each is a blackhole route in an otherwise unused kernel
 * routing table, which BIRD imports. The routes remain when the Weir process exits, but not after a reboot. Not
 * thread-safe.
 */
public final class Announcements {

    private final BlackholeRoutes routes;
    private final Set<Route> installed = new LinkedHashSet<>();

    private record Route(int table, Cidr prefix) {

        static Route of(RoutingTable.Route route) {
            return new Route(route.table(), new Cidr(IpAddress.ofBytes(route.destination()), route.prefixLength()));
        }
    }

    /** Reads the blackhole routes that earlier Weir processes with the same BPF pin path have left in the kernel. */
    public Announcements(Path pinPath) {
        // This node recognizes its own routes by their metric: a positive number hashed from the pin path.
        this.routes = new BlackholeRoutes((int) (PinLock.pathHash(pinPath) >>> 1 | 1));
        routes.all().forEach(route -> installed.add(Route.of(route)));
    }

    public List<Cidr> prefixes() {
        return installed.stream()
                .map(Route::prefix)
                .distinct()
                .sorted(Comparator.comparing(Cidr::address).thenComparing(Cidr::prefixLength))
                .toList();
    }

    /**
     * Announces exactly these prefixes, adding them in list order. Withdraws all other prefixes, newest first. Routes
     * that another program has removed are added again.
     */
    void set(int table, List<Cidr> prefixes) {
        Set<Cidr> desired = new HashSet<>(prefixes);
        Set<Route> inKernel = prefixes.isEmpty()
                ? Set.of()
                : routes.inTable(table).stream().map(Route::of).collect(Collectors.toSet());
        for (Cidr prefix : prefixes) {
            Route route = new Route(table, prefix);
            if (!inKernel.contains(route)) {
                routes.add(table, prefix.address().bytes(), prefix.prefixLength());
            }
            installed.add(route);
        }
        for (Route route : List.copyOf(installed).reversed()) {
            Cidr prefix = route.prefix();
            if (route.table() != table || !desired.contains(prefix)) {
                routes.remove(route.table(), prefix.address().bytes(), prefix.prefixLength());
                installed.remove(route);
            }
        }
    }

    public void withdraw() {
        set(0, List.of());
    }
}
