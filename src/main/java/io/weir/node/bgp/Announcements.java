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
 * The VIPs that a data path's node has given to BIRD. Each is a route in a table of the kernel by which nothing is routed, and BIRD learns
 * it from there. So announcements outlive the node's process as the data path does, and end with a reboot as it does. For one thread.
 */
public final class Announcements {

    private final BlackholeRoutes routes;
    private final Set<Route> present = new HashSet<>();

    private record Route(int table, IpAddress vip) {}

    /** Reads what earlier processes have left. */
    public Announcements(Path pinPath) {
        // The metric marks the routes of this pin path, and must be positive.
        this.routes = new BlackholeRoutes((int) (PinLock.position(pinPath) >>> 1 | 1));
        routes.all().forEach(route -> present.add(new Route(route.table(), IpAddress.ofBytes(route.destination()))));
    }

    public List<IpAddress> vips() {
        return present.stream().map(Route::vip).sorted().distinct().toList();
    }

    /** Announces these and no others. Routes that somebody else has removed are added again. */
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
