// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.util.List;

/**
 * A listener in the configuration that is being imported.
 *
 * @param address the bind address; 0.0.0.0 or :: for all addresses of that family
 * @param device the interface that the listener is bound to; empty for any
 */
record ImportedListener(Directive origin, IpAddress address, PortRange ports, Protocol protocol, String device) {

    static final IpAddress ANY_V4 = IpAddress.parse("0.0.0.0");
    static final IpAddress ANY_V6 = IpAddress.parse("::");
    static final List<Cidr> ALL_CLIENTS = List.of(new Cidr(ANY_V4, 0), new Cidr(ANY_V6, 0));

    Object socketKey() {
        return List.of(address, ports, protocol);
    }

    /** Splits a dual-stack listener on [::] into an IPv4 and an IPv6 listener. */
    List<ImportedListener> perFamily(boolean isDualStack) {
        ImportedListener v4 = new ImportedListener(origin, ANY_V4, ports, protocol, device);
        return isDualStack && address.equals(ANY_V6) ? List.of(v4, this) : List.of(this);
    }

    boolean isWildcard() {
        return address.isUnspecified();
    }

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
