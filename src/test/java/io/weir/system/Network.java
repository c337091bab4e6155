// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BGP;
import static io.weir.system.Feature.CLIENTS_BEHIND_NAT;
import static io.weir.system.Feature.DSR;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.GUE;
import static io.weir.system.Feature.IPIP;
import static io.weir.system.Feature.STATEFUL_FIREWALL;
import static io.weir.system.Feature.SYN_COOKIES;
import static io.weir.system.Feature.XDP_GENERIC;
import static io.weir.system.Feature.XDP_NATIVE;

import io.weir.lab.Host;
import io.weir.lab.Lab;
import io.weir.lab.Link;
import io.weir.system.Address.Family;
import io.weir.testing.TunnelDecapsulator;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The hosts and cables of a scenario. With {@link Feature#ONE_SWITCH}, the back network merges with the front network.
 *
 * <pre>
 * clients ── router ──┬──────┬── front
 *               │    lb0    lb1
 *               └─────┴──────┴──┬─────────┬── back
 *                            servers  neighbour
 * </pre>
 */
final class Network {

    private final Lab lab;
    private final Scenario scenario;
    private final int serverNet;
    private final Host switchHost;
    private final List<Host> servers = new ArrayList<>();

    final Host router;
    final Host clients;

    /** A client in the servers' network. */
    final Host neighbour;

    Network(Lab lab, Scenario scenario) {
        this.lab = lab;
        this.scenario = scenario;
        this.serverNet = scenario.serverNet();
        switchHost = lab.host("switch");
        switchHost.run(
                "for net in net1 net2; do ip link add $net type bridge mcast_snooping 0; ip link set $net up; done");
        router = lab.host("router");
        clients = lab.host("clients");
        connectClients();
        nets().forEach(net -> connectToSwitch(router, "router", "eth" + net, Address.router(net)));
        // Make ECMP hash the 5-tuple (fields 0x37), so that all packets of a connection reach the same node. The usual
        // setting, fib_multipath_hash_policy=1, does not guarantee this on veth devices.
        router.run("sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1"
                + " net.ipv4.fib_multipath_hash_policy=3 net.ipv4.fib_multipath_hash_fields=0x37"
                + " net.ipv6.fib_multipath_hash_policy=3 net.ipv6.fib_multipath_hash_fields=0x37");
        scenario.services().forEach(this::addRouterRules);
        Service.SERVERS.forEach(index -> servers.add(makeServer(index)));
        neighbour = lab.host("neighbour");
        connectToSwitch(neighbour, "neighbour", "eth0", neighbourAddress());
        neighbour.run(defaultRoute(scenario.has(GATEWAY) ? gateway() : Address.router(serverNet)));
    }

    /** Returns a shell script that runs the command once for IPv4 and once for IPv6. */
    static String inBothFamilies(Function<Family, String> command) {
        return Stream.of(Family.values()).map(command).collect(Collectors.joining("\n", "", "\n"));
    }

    private static String addAddressCommand(Address address, String device) {
        return "ip address add %s dev %s; ip address add %s dev %2$s nodad\n"
                .formatted(address.withPrefixLength(Family.V4), device, address.withPrefixLength(Family.V6));
    }

    private static String defaultRoute(Address gateway) {
        return inBothFamilies(
                family -> "ip %s route add default via %s".formatted(family.ipOption(), gateway.text(family)));
    }

    private List<Integer> nets() {
        return Stream.of(Address.FRONT, serverNet).distinct().toList();
    }

    Address neighbourAddress() {
        return new Address(serverNet, 30);
    }

    /** The address of the servers' default gateway. It is a floating address on the node that holds the VIPs. */
    Address gateway() {
        return new Address(serverNet, 254);
    }

    Host server(int index) {
        return servers.get(index);
    }

    private static List<Address> allClients() {
        return Stream.of(Address.CLIENTS, List.of(Address.ROUTED_CLIENT, Address.DENIED_CLIENT), Address.LISTED_CLIENTS)
                .flatMap(List::stream)
                .toList();
    }

    private void connectClients() {
        disableOffloadsForXdp(lab.link(router, "outside", clients, "eth0"));
        clients.run(allClients().stream()
                        .map(client -> addAddressCommand(client, "eth0"))
                        .collect(Collectors.joining())
                + defaultRoute(Address.router(Address.CLIENTS.getFirst().net())));
        router.run(allClients().stream()
                .map(client -> addAddressCommand(Address.router(client.net()), "outside")
                        + addAddressCommand(client.translated(), "outside"))
                .flatMap(String::lines)
                .distinct()
                .collect(Collectors.joining("\n")));
    }

    /** Disables checksum and segmentation offloads in XDP scenarios. XDP needs frames as they appear on a wire. */
    private void disableOffloadsForXdp(Link link) {
        if (scenario.has(XDP_NATIVE) || scenario.has(XDP_GENERIC)) {
            link.withoutOffloads();
        }
    }

    private Link connectToSwitch(Host host, String name, String device, Address address) {
        String port = name + "-" + address.net();
        Link link = lab.link(switchHost, port, host, device);
        disableOffloadsForXdp(link);
        switchHost.run("ip link set %s master net%d".formatted(port, address.net()));
        host.run("ip link set %s address %s\n".formatted(device, mac(address))
                + "sysctl -qw net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.%s.send_redirects=0".formatted(device)
                + " net.ipv6.conf.%s.accept_redirects=0 net.ipv6.conf.%1$s.ndisc_notify=1\n".formatted(device)
                + addAddressCommand(address, device));
        return link;
    }

    /** Returns the MAC address of a test interface. It is derived from the interface's static IP address. */
    static String mac(Address address) {
        return "02:00:00:00:%02x:%02x".formatted(address.net(), address.host());
    }

    /** Returns the hosts that send packets directly to the load balancers, on either the server or the client side. */
    List<Host> neighbours(boolean ofServers) {
        return ofServers ? List.copyOf(servers) : List.of(router, neighbour);
    }

    /** Configures NAT and a firewall on the router for the clients of one service, if its features require them. */
    private void addRouterRules(Service service) {
        String ports = service.firstPort() + "-" + (service.firstPort() + 9);
        List<String> rules = new ArrayList<>();
        if (service.has(CLIENTS_BEHIND_NAT)) {
            rules.add("chain nat { type nat hook postrouting priority srcnat");
            for (Address client : allClients()) {
                rules.add(inBothFamilies(family -> "%s saddr %s meta l4proto { tcp, udp } th dport %s snat %1$s to %s"
                        .formatted(
                                family == Family.V4 ? "ip" : "ip6",
                                client.text(family),
                                ports,
                                client.translated().text(family))));
            }
            rules.add("}");
        }
        if (service.has(STATEFUL_FIREWALL)) {
            rules.add("""
                    chain firewall { type filter hook forward priority filter
                    iifname outside meta l4proto { tcp, udp } th dport %s ct state invalid drop
                    oifname outside meta l4proto { tcp, udp } th sport %1$s ct state invalid,new drop
                    }""".formatted(ports));
        }
        if (!rules.isEmpty()) {
            router.run("nft -f "
                    + lab.write(
                            "rules.nft",
                            "table inet %s {\n%s\n}\n".formatted(service.name(), String.join("\n", rules))));
        }
    }

    private Host makeServer(int index) {
        Host server = lab.host("server" + index);
        connectToSwitch(server, "server" + index, "eth0", new Address(serverNet, 21 + index));
        Address routerAddress = Address.router(serverNet);
        StringBuilder script = new StringBuilder(synCookiesCommand() + defaultRoute(routerAddress));
        script.append("sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2\n");
        if (!scenario.has(BGP)) {
            script.append(inBothFamilies(family -> "ip %s route add %s via %s; ip %1$s route add %2$s via %s table 100"
                    .formatted(
                            family.ipOption(),
                            family.clientPrefix(),
                            gateway().text(family),
                            routerAddress.text(family))));
        }
        for (Service service : scenario.services()) {
            if (service.has(DSR)) {
                script.append(inBothFamilies(family -> "ip address add %s dev lo; ip %s rule add from %1$s table 100"
                        .formatted(service.vip().text(family), family.ipOption())));
            }
        }
        server.run(script.toString());
        if (scenario.services().stream().anyMatch(service -> service.has(IPIP) || service.has(GUE))) {
            server.run(TunnelDecapsulator.command("eth0", lab.file("unwrap.o")));
        }
        return server;
    }

    private String synCookiesCommand() {
        return "sysctl -qw net.ipv4.tcp_syncookies=" + (scenario.has(SYN_COOKIES) ? 2 : 1) + "\n";
    }

    /** Creates the host of a node. Each boot gets a new namespace, so that no kernel state survives. */
    Host boot(int node, int bootCount) {
        Host host = lab.host("lb" + node + "-" + bootCount);
        for (int net : nets()) {
            Link link = connectToSwitch(host, "lb" + node, device(net), Address.node(net, node));
            if (scenario.has(XDP_NATIVE)) {
                link.withXdpPass();
            }
        }
        host.run(synCookiesCommand() + defaultRoute(Address.router(Address.FRONT)));
        return host;
    }

    /** Returns the name of the interface that connects a node to the given network. */
    static String device(int net) {
        return net == Address.BACK ? "eth1" : "eth0";
    }

    /** Disconnects a node from the switches, as in a power failure. */
    void unplug(int node) {
        changeLinks(node, "ip link set %s down");
    }

    /**
     * Deletes the links of an unplugged node. The caller must first close the node's sockets. Otherwise the kernel may
     * delay the deletion, because an idle socket can hold a cached route that refers to the link.
     */
    void deleteLinks(int node) {
        changeLinks(node, "ip link delete %s");
    }

    private void changeLinks(int node, String command) {
        // Go in reverse order, to cut the node off from its peers first and from the clients last. Otherwise the node
        // could tell its peers that it has reset a connection, although the client never got the RST.
        switchHost.run(nets().reversed().stream()
                .map(net -> command.formatted("lb" + node + "-" + net))
                .collect(Collectors.joining("\n")));
    }

    /**
     * Runs {@code action} while the link to the clients is rate-limited. The added delay makes concurrent handshakes
     * overlap, as they do on a long-distance link.
     */
    void withSlowLink(Runnable action) {
        router.run("tc qdisc add dev outside root tbf rate 200kbit burst 1600 limit 1000000");
        try {
            router.in(Network::fillQueue);
            action.run();
        } finally {
            router.run("tc qdisc delete dev outside root");
        }
    }

    /**
     * Delays the SYN-ACKs to the clients, by queuing 0.4 s of filler traffic on their link.
     *
     * <p>The delay lets a whole burst of SYNs reach a server before any handshake completes. Without it, the first
     * completed handshakes could fill the server's accept queue, and the server would drop the remaining SYNs.
     */
    private static Void fillQueue() throws IOException {
        try (DatagramSocket socket = new DatagramSocket()) {
            for (int i = 0; i < 8; i++) {
                socket.send(new DatagramPacket(
                        new byte[1400], 1400, Address.CLIENTS.getFirst().inet(Family.V4), 9));
            }
        }
        return null;
    }
}
