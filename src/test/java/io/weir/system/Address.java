// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import java.net.InetAddress;
import java.util.List;

/** An address of the test's network, in both families: {@code 10.NET.0.HOST} and {@code fd00:NET::HOST}. */
record Address(int net, int host) {

    /** The network of the router and the nodes. */
    static final int FRONT = 1;

    /** The servers' network. If all hosts are on one switch, the servers are in {@link #FRONT} instead. */
    static final int BACK = 2;

    /** The network of the VIPs in scenarios with BGP. */
    static final int ROUTED = 3;

    /** The network that contains the source addresses for full NAT. The nodes announce this network with BGP. */
    static final int SOURCES = 4;

    static final List<Address> CLIENTS = List.of(new Address(16, 10), new Address(16, 11), new Address(16, 12));
    static final Address ROUTED_CLIENT = new Address(17, 10);
    static final Address DENIED_CLIENT = new Address(18, 10);

    /** The two clients used to test access list files. The lists block one of them and admit the other. */
    static final List<Address> LISTED_CLIENTS = List.of(new Address(19, 10), new Address(19, 11));

    enum Family {
        V4,
        V6;

        /** The option that selects this family in the {@code ip} command. */
        String ipOption() {
            return this == V4 ? "-4" : "-6";
        }

        /**
         * Returns a prefix that covers all clients behind the router. It includes both their real addresses and their
         * NAT addresses.
         */
        String clientPrefix() {
            return this == V4 ? "10.16.0.0/12" : "fd00:10::/28";
        }
    }

    static Address router(int net) {
        return new Address(net, 1);
    }

    static Address node(int net, int index) {
        return new Address(net, 11 + index);
    }

    /** A client's address after the router's NAT. */
    Address translated() {
        return new Address(net + 8, host);
    }

    String text(Family family) {
        return family == Family.V4 ? "10.%d.0.%d".formatted(net, host) : "fd00:%x::%x".formatted(net, host);
    }

    InetAddress inet(Family family) {
        return InetAddress.ofLiteral(text(family));
    }

    String withPort(Family family, Object port) {
        return (family == Family.V4 ? "%s:%s" : "[%s]:%s").formatted(text(family), port);
    }

    /** The address with the prefix length of its network. */
    String withPrefixLength(Family family) {
        return text(family) + (family == Family.V4 ? "/24" : "/64");
    }

    String network(Family family) {
        return new Address(net, 0).withPrefixLength(family);
    }
}
