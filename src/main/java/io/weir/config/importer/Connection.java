// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import java.util.Optional;
import java.util.Set;

/**
 * A class of connections that all rules treat alike.
 *
 * @param clients a prefix, excluding any more specific prefix that a rule mentions
 * @param name the TLS server name, or {@code *.domain} for all subdomains that no rule mentions
 */
record Connection(ImportedListener listener, Cidr clients, String name) {

    static final String NO_HELLO = "";
    static final String OTHER_NAME = "?";

    /** The most specific of the prefixes that contains this connection's clients. */
    Optional<Cidr> within(Set<Cidr> prefixes) {
        return MatchKeys.enclosing(clients, clients.prefixLength(), prefixes);
    }

    int port() {
        if (!listener.ports().isOnePort()) {
            throw new Unsupported("a rule asks for the port, but " + listener.ports()
                    + " is a range; give each port its own listener");
        }
        return listener.ports().first();
    }

    IpAddress vip() {
        if (listener.address().isUnspecified()) {
            throw new Unsupported(
                    "a rule asks for the address that the client called, but the listener takes all; give each address its own listener");
        }
        return listener.address();
    }
}
