// SPDX-License-Identifier: Apache-2.0
package io.weir.api;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The session persistence table, which remembers the server of each client. */
public interface Persistence {
    /**
     * Maps a client to its server.
     *
     * @param group the name of the proxy, or of a group of proxies that share entries
     * @param left the time until the entry expires; each new connection of the client renews the entry
     */
    record Entry(String group, Cidr client, Endpoint server, Duration left) {}

    /**
     * Selects entries of the persistence table. An empty field matches everything.
     *
     * @param proxy the proxy whose entries to select. An operation throws RefusedException if the proxy does not exist
     *     (UNKNOWN_PROXY) or does not use this table (NOT_NOW).
     */
    record Filter(Optional<String> proxy, Optional<IpAddress> client, Optional<IpAddress> server) {
        public static final Filter ALL = new Filter(Optional.empty(), Optional.empty(), Optional.empty());
    }

    /** Returns the matching entries, sorted by group and client. */
    List<Entry> list(Filter filter);

    /**
     * Removes the matching entries on all nodes. Existing connections continue, and new ones select a server again.
     *
     * @return the number of removed entries
     */
    int clear(Filter filter);
}
