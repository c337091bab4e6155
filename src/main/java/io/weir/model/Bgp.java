// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.nio.file.Path;

/**
 * How a node announces its VIPs through BIRD.
 *
 * @param routeTable the kernel routing table from which BIRD learns the VIPs
 * @param controlSocket BIRD's control socket, used to query the sessions
 */
public record Bgp(boolean enabled, int routeTable, Path controlSocket) {

    public static final Bgp DEFAULT = new Bgp(false, 179, Path.of("/run/bird/bird.ctl"));

    /**
     * The highest routing table number that Weir may use for BGP. Weir adds blackhole routes to its table. Tables 253
     * to 255 are excluded because the kernel routes real traffic with them, and the blackholes would drop it.
     */
    public static final int LAST_TABLE = 252;

    public Bgp {
        if (routeTable < 1 || routeTable > LAST_TABLE) {
            throw new IllegalArgumentException("a route table is 1 to " + LAST_TABLE + ", not " + routeTable);
        }
    }
}
