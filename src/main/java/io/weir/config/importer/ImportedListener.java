// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;

/**
 * A listening socket of the imported program.
 *
 * @param address the bind address; 0.0.0.0 or :: for all addresses of that family
 * @param device the interface that the socket is bound to; empty for any
 */
record ImportedListener(Directive origin, IpAddress address, PortRange ports, Protocol protocol, String device) {

    static final IpAddress ANY_V4 = IpAddress.parse("0.0.0.0");
    static final IpAddress ANY_V6 = IpAddress.parse("::");

    static IpAddress address(Directive origin, String host) {
        if (host.isEmpty() || host.equals("*")) {
            return ANY_V4;
        }
        if (host.equalsIgnoreCase("localhost")) {
            return IpAddress.parse("127.0.0.1");
        }
        if (host.matches("[\\w.-]*[A-Za-z][\\w.-]*")) {
            throw new Unsupported(
                    "Weir listens on addresses, not on names; write the address of " + host + " in its place");
        }
        return origin.address(host);
    }
}
