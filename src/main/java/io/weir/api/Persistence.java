// SPDX-License-Identifier: Apache-2.0
package io.weir.api;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The clients that proxies with stored persistence keep with their servers. */
public interface Persistence {
    /**
     * @param group the proxies' {@code :group}, or the name of a proxy without one
     * @param server with the port of the client's latest connection
     * @param left until it is forgotten; each connection of the client renews it
     */
    record Entry(String group, Cidr client, Endpoint server, Duration left) {}

    /**
     * Selects entries. What is empty selects all.
     *
     * @param proxy selects those of its group. Refused with UNKNOWN_PROXY, or with NOT_NOW if it stores no clients
     */
    record Filter(Optional<String> proxy, Optional<IpAddress> client, Optional<IpAddress> server) {
        public static final Filter ALL = new Filter(Optional.empty(), Optional.empty(), Optional.empty());
    }

    /** Sorted by group and client. */
    List<Entry> list(Filter filter);

    /**
     * Forgets the clients' servers on all nodes. Their connections go on, and their next ones choose anew.
     *
     * @return how many clients there were
     */
    int clear(Filter filter);
}
