// SPDX-License-Identifier: Apache-2.0
package io.weir.api;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The persistence table, which maps clients to servers for proxies with stored persistence. */
public interface Persistence {
    /**
     * One client's entry.
     *
     * @param group the proxies' {@code :group}, or the name of a proxy without one
     * @param server the server, with the port of the client's latest connection
     * @param left the time until the entry expires; each new connection of the client renews it
     */
    record Entry(String group, Cidr client, Endpoint server, Duration left) {}

    /**
     * Selects entries. An empty field matches everything.
     *
     * @param proxy selects the entries of this proxy's group. Refused with UNKNOWN_PROXY, or with NOT_NOW if the proxy
     *     has no stored persistence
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
