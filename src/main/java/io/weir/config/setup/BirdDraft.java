// SPDX-License-Identifier: Apache-2.0
package io.weir.config.setup;

import io.weir.model.Bgp;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.util.List;

/** Generates {@code bird.conf} for a BGP setup. It contains no VIP, because BIRD learns the VIPs from the node. */
final class BirdDraft {

    private BirdDraft() {}

    /** @param localAddress a unique address of this host, from which the router id is derived */
    static String of(SetupRequest.Peering peering, IpAddress localAddress, RoutedSources sources) {
        IpAddress routerId = new IpAddress(Family.V4, 0, localAddress.low() & 0xffffffffL);
        StringBuilder text = new StringBuilder("""
                # BIRD for Weir, written by `weir setup`.
                router id %s;
                log syslog all;

                protocol device {}

                # Routers detect a dead host after 0.4 s with BFD, otherwise after the hold time.
                protocol bfd {
                    interface "*" { interval 100 ms; multiplier 4; };
                }

                template bgp routers {
                    local as %d;
                    direct;
                    bfd on;
                    hold time 9;
                    # Routers must not keep the routes of a host that is gone.
                    graceful restart off;
                    # BIRD's default timers keep a session down for one to five minutes after an error.
                    connect delay time 1;
                    connect retry time 2;
                    error wait time 1, 4;
                }
                """.formatted(routerId, peering.as()));
        List<IpAddress> routers = peering.routers();
        routers.stream()
                .map(IpAddress::family)
                .distinct()
                .sorted()
                .forEach(family -> text.append("""

                # Weir keeps a route in this table for each VIP that is to be announced.
                protocol kernel vips_%s {
                    kernel table %d;
                    learn;
                    scan time 5;
                    %1$s { import all; export none; };
                }
                """.formatted(channel(family), Bgp.DEFAULT.routeTable())));
        routers.forEach(router -> text.append("""

                protocol bgp router%d from routers {
                    neighbor %s %s;
                    %s { import none; export where source = RTS_INHERIT%s; next hop self; };
                }
                """.formatted(
                        routers.indexOf(router) + 1,
                        router,
                        peering.routerAs().map(as -> "as " + as).orElse("external"),
                        channel(router.family()),
                        sources.exportCondition(router))));
        return text.toString();
    }

    private static String channel(Family family) {
        return family == Family.V4 ? "ipv4" : "ipv6";
    }
}
