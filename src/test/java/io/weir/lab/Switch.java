// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.lab.OfficeNetwork.DualStack;

/** An Ethernet switch of the lab: a bridge in its own namespace. Hosts connect to it with their interface eth0. */
final class Switch {

    private final Lab lab;
    private final Host bridge;

    Switch(Lab lab) {
        this.lab = lab;
        this.bridge = lab.host("switch");
        bridge.ip("link add fabric type bridge mcast_snooping 0", "link set fabric up");
    }

    /** Creates a connected host with the address 192.0.2.{@code number}/24. */
    Host addHost(String role, int number) {
        Host host = lab.host(role);
        connect(host, "192.0.2." + number + "/24");
        return host;
    }

    /** Connects a host to the switch, and gives it an IPv4 address (/24) and an IPv6 address (/64). */
    Link connect(Host host, DualStack addresses) {
        return connect(host, addresses.v4() + "/24", addresses.v6() + "/64");
    }

    /** Connects a host to the switch and gives it these addresses, which include prefix lengths. */
    Link connect(Host host, String... addresses) {
        String port = "p-" + host.role();
        Link link = lab.link(bridge, port, host, "eth0");
        bridge.ip("link set " + port + " master fabric");
        host.address("eth0", addresses);
        return link;
    }
}
