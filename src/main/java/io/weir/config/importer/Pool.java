// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A backend of HAProxy, an upstream of nginx, or the real servers of keepalived. Pools are equal only to themselves. */
final class Pool {

    final Directive origin;
    final List<Server> servers = new ArrayList<>();
    /** What Weir sets for a whole proxy, by its key. */
    final Map<String, String> options = new LinkedHashMap<>();

    Pool(Directive origin) {
        this.origin = origin;
    }

    /** Turns the servers into a chain: the first one serves, and each of the others only when all before it have failed. */
    void chain() {
        servers.stream().skip(1).forEach(server -> server.isBackup = true);
    }
}
