// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.net;

import static io.weir.linux.net.NetlinkMessage.NLM_F_CREATE;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.Libc;
import java.util.ArrayList;
import java.util.List;

/**
 * Adds and removes blackhole routes in the calling thread's network namespace.
 *
 * @param metric a non-zero route metric that distinguishes this instance's routes from those of other instances
 */
public record BlackholeRoutes(int metric) {

    private static final int RTM_DELROUTE = 25;
    private static final int RTN_BLACKHOLE = 6;

    private static final int NLM_F_EXCL = 0x200;

    /** The routing protocol id that marks Weir's routes. This id is unassigned in /etc/iproute2/rt_protos. */
    private static final int PROTOCOL = 87;

    public List<RoutingTable.Route> all() {
        List<RoutingTable.Route> routes = new ArrayList<>();
        RoutingTable.forEach(route -> addIfOwn(route, routes));
        return routes;
    }

    /** Returns this instance's routes in one table. Unlike {@link #all}, this is fast on a host with a full BGP table. */
    public List<RoutingTable.Route> inTable(int table) {
        List<RoutingTable.Route> routes = new ArrayList<>();
        RoutingTable.forEachIn(table, route -> addIfOwn(route, routes));
        return routes;
    }

    private void addIfOwn(RoutingTable.Route route, List<RoutingTable.Route> routes) {
        if (route.protocol() == PROTOCOL && route.priority() == metric) {
            routes.add(route);
        }
    }

    /** Adds a blackhole route. An existing route is not replaced, so the kernel sends no needless change event. */
    public void add(int table, byte[] address, int prefixLength) {
        NetlinkBody route = route(table, address, prefixLength);
        change("adding a route", RoutingTable.RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, route, Errno.EEXIST);
    }

    public void remove(int table, byte[] address, int prefixLength) {
        change("removing a route", RTM_DELROUTE, 0, route(table, address, prefixLength), Errno.ESRCH);
    }

    private NetlinkBody route(int table, byte[] address, int prefixLength) {
        return new NetlinkBody()
                .putInts(Libc.family(address) | prefixLength << 8, table | PROTOCOL << 8 | RTN_BLACKHOLE << 24, 0)
                .put(RoutingTable.RTA_DST, address)
                .put(RoutingTable.RTA_PRIORITY, metric);
    }

    private static void change(String operation, int type, int flags, NetlinkBody route, int ignoredErrno) {
        try (NetlinkSocket socket = NetlinkSocket.route()) {
            socket.change(operation, type, flags, route);
        } catch (KernelException failure) {
            if (failure.errno() != ignoredErrno) {
                throw failure;
            }
        }
    }
}
