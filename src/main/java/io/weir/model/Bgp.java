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
     * The highest allowed routing table number. Weir adds blackhole routes to the table, so it must not use the
     * kernel's own tables (253 to 255), where those routes would drop real traffic.
     */
    public static final int LAST_TABLE = 252;

    public Bgp {
        if (routeTable < 1 || routeTable > LAST_TABLE) {
            throw new IllegalArgumentException("a route table is 1 to " + LAST_TABLE + ", not " + routeTable);
        }
    }
}
