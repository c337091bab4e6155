// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import java.util.Optional;
import java.util.Set;

/**
 * A sample connection, used to see where the imported rules would send it.
 *
 * @param clients the subnet that the client is in
 * @param name the TLS server name, which may be a wildcard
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
