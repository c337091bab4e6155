// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.linux.net.BlackholeRoutes;
import io.weir.model.IpAddress;
import io.weir.node.host.PinLock;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The VIPs that BIRD should announce. Each VIP is a blackhole route in an otherwise unused kernel routing table, which
 * BIRD imports. The routes remain when the Weir process exits, but not after a reboot. Not thread-safe.
 */
public final class Announcements {

    private final BlackholeRoutes routes;
    private final Set<Route> present = new HashSet<>();

    private record Route(int table, IpAddress vip) {}

    /** Reads the blackhole routes that earlier Weir processes with the same BPF pin path have left in the kernel. */
    public Announcements(Path pinPath) {
        // This node recognizes its routes by their metric, which is a hash of the pin path. It must be positive.
        this.routes = new BlackholeRoutes((int) (PinLock.position(pinPath) >>> 1 | 1));
        routes.all().forEach(route -> present.add(new Route(route.table(), IpAddress.ofBytes(route.destination()))));
    }

    public List<IpAddress> vips() {
        return present.stream().map(Route::vip).sorted().distinct().toList();
    }

    /** Announces exactly these VIPs. Routes that another program has removed are added again. */
    void set(int table, List<IpAddress> vips) {
        Set<Route> wanted = vips.stream().map(vip -> new Route(table, vip)).collect(Collectors.toSet());
        for (Route route : wanted) {
            routes.add(table, route.vip().bytes());
            present.add(route);
        }
        for (Route route : Set.copyOf(present)) {
            if (!wanted.contains(route)) {
                routes.remove(route.table(), route.vip().bytes());
                present.remove(route);
            }
        }
    }

    public void withdraw() {
        set(0, List.of());
    }
}
