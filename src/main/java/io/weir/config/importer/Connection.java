// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import java.util.Optional;
import java.util.Set;

/**
 * A hypothetical connection. The importer runs it through the imported rules to see where they send it.
 *
 * @param clients the client's subnet, excluding any smaller subnets that have rules of their own
 * @param name the TLS server name. {@code *.domain} means any subdomain without a rule of its own
 */
record Connection(ImportedListener listener, Cidr clients, String name) {

    static final String NO_HELLO = "";
    static final String OTHER_NAME = "?";

    Optional<Cidr> longestMatch(Set<Cidr> prefixes) {
        return MatchKeys.longestEnclosing(clients, clients.prefixLength(), prefixes);
    }

    int port() {
        if (!listener.ports().isOnePort()) {
            throw new Unsupported("a rule matches on the port, but " + listener.ports()
                    + " is a range; give each port its own listener");
        }
        return listener.ports().first();
    }

    IpAddress vip() {
        if (listener.address().isUnspecified()) {
            throw new Unsupported(
                    "a rule matches on the destination address, but the listener has a wildcard address; give each address its own listener");
        }
        return listener.address();
    }
}
