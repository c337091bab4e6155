// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.model.Endpoint;
import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * A test network that was not designed for a load balancer. The balancer has one NIC and IP forwarding off. All hosts
 * use the router as their gateway.
 *
 * <pre>
 *   client ── router ── far
 *               │
 *   ────────────┴───────┬─────────┬─────────┬──  one switch
 *                   neighbour    near       lb ── container
 * </pre>
 */
final class OfficeNetwork implements AutoCloseable {

    /** The IPv4 and IPv6 addresses of a host. */
    record DualStack(String v4, String v6) {

        String forFamily(int family) {
            return family == 4 ? v4 : v6;
        }

        /** Returns {@code v6} if the argument is an IPv6 address, and {@code v4} otherwise. */
        String sameFamilyAs(String address) {
            return address.contains(":") ? v6 : v4;
        }

        /** Swaps the IPv4 and IPv6 addresses. */
        DualStack swapped() {
            return new DualStack(v6, v4);
        }

        List<String> both() {
            return List.of(v4, v6);
        }
    }

    static final DualStack VIP = new DualStack(Site.VIP_V4, Site.VIP_V6);
    static final DualStack BALANCER = new DualStack("192.0.2.1", "2001:db8::1");
    static final DualStack SPARE = new DualStack("192.0.2.81", "2001:db8::81");
    static final DualStack NEIGHBOUR = new DualStack("192.0.2.11", "2001:db8::11");
    static final DualStack NEAR = new DualStack("192.0.2.21", "2001:db8::21");
    static final DualStack CLIENT = new DualStack("198.51.100.2", "2001:db8:1::2");
    static final DualStack FAR = new DualStack("10.80.1.2", "fd80:1::2");
    static final DualStack CONTAINER = new DualStack("172.17.0.2", "fd17::2");
    static final DualStack CONTAINERS_GATEWAY = new DualStack("172.17.0.1", "fd17::1");
    static final DualStack LOOPBACK = new DualStack("127.0.0.1", "::1");
    static final DualStack ROUTER = new DualStack("192.0.2.254", "2001:db8::fe");

    final Lab lab = new Lab();
    final Host balancer = lab.host("lb");
    final Host client = lab.host("client");
    final Host neighbour = lab.host("neighbour");
    final Host near = lab.host("near");
    final Host far = lab.host("far");
    final Host container = lab.host("container");
    final Host router = lab.host("router");
    final Weir weir = new Weir(balancer, "weir");

    private final Host switchHost = lab.host("switch");
    private final Link balancerLink;
    private XdpMode mode;

    OfficeNetwork(XdpMode mode) {
        this.mode = mode;
        switchHost.ip("link add fabric type bridge", "link set fabric up");
        router.enableForwarding();
        connectToSwitch(router, ROUTER);
        balancerLink = connectToSwitch(balancer, BALANCER);
        if (mode == XdpMode.NATIVE) {
            balancerLink.withXdpPass();
        }
        connectToSwitch(neighbour, NEIGHBOUR);
        connectToSwitch(near, NEAR);
        List.of(balancer, neighbour, near).forEach(host -> host.defaultRoute(ROUTER.v4(), ROUTER.v6()));
        connectToGateway(router, new DualStack("198.51.100.1", "2001:db8:1::1"), client, CLIENT);
        connectToGateway(router, new DualStack("10.80.1.1", "fd80:1::1"), far, FAR);
        connectToGateway(balancer, CONTAINERS_GATEWAY, container, CONTAINER);
        balancer.sysctl("net.ipv4.ip_forward=0", "net.ipv4.conf.all.rp_filter=1");
        // Mark the IPv6 addresses as deprecated (preferred_lft 0), so that the host does not use them as the source of
        // its own connections.
        for (DualStack extra : List.of(VIP, SPARE)) {
            balancer.ip(
                    "addr add " + extra.v4() + "/32 dev eth0",
                    "addr add " + extra.v6() + "/128 dev eth0 nodad preferred_lft 0");
        }
    }

    /**
     * Prepares the shared node and the network for another XDP mode. Removes all proxies and flushes the neighbour
     * table, so that no health state or neighbour entry carries over from the old mode.
     *
     * @param settings the node's startup settings, which must stay the same in every reload
     */
    void switchMode(XdpMode newMode, String settings) {
        if (newMode == mode) {
            return;
        }
        weir.runOrReconfigure(configuration("", settings));
        if (mode == XdpMode.NATIVE) {
            switchHost.ip("link set " + balancerLink.device() + " xdp off");
        }
        if (mode == XdpMode.TC || newMode == XdpMode.TC) {
            lab.links().forEach(newMode == XdpMode.TC ? Link::withOffloads : Link::withoutOffloads);
        }
        if (newMode == XdpMode.NATIVE) {
            balancerLink.withXdpPass();
        }
        balancer.ip("neigh flush all");
        mode = newMode;
    }

    Link connectToSwitch(Host host, DualStack addresses) {
        Link link = createLink(switchHost, "p-" + host.role(), host);
        switchHost.ip("link set p-" + host.role() + " master fabric");
        host.address("eth0", addresses.v4() + "/24", addresses.v6() + "/64");
        return link;
    }

    /** Connects a host to a new interface of its gateway. The interface is named after the host. */
    Link connectToGateway(Host gateway, DualStack gatewayAddresses, Host host, DualStack addresses) {
        Link link = createLink(gateway, host.role(), host);
        gateway.address(host.role(), gatewayAddresses.v4() + "/24", gatewayAddresses.v6() + "/64");
        host.address("eth0", addresses.v4() + "/24", addresses.v6() + "/64");
        host.defaultRoute(gatewayAddresses.v4(), gatewayAddresses.v6());
        return link;
    }

    private Link createLink(Host from, String device, Host to) {
        Link link = lab.link(from, device, to, "eth0");
        return mode == XdpMode.TC ? link : link.withoutOffloads();
    }

    /**
     * Returns the EDN configuration of one proxy per VIP.
     *
     * @param extraEdn more settings for each proxy. Write {@code TARGET} as a placeholder for the target's address
     */
    static String proxies(int port, DualStack target, int targetPort, String extraEdn) {
        return VIP.both().stream()
                .map(vip -> """
                        {:name "p%d-%d" :listen {:interfaces ["eth0"] :address "%s" :port %d}
                         :default-target {:ip "TARGET" :port %d} %s}
                        """.formatted(port, vip.contains(":") ? 6 : 4, vip, port, targetPort, extraEdn)
                        .replace("TARGET", target.sameFamilyAs(vip)))
                .collect(Collectors.joining());
    }

    /** Returns the EDN configuration of one proxy per VIP. The function {@code targets} maps a VIP to its targets. */
    static String proxies(DualStack vips, int port, Function<String, List<Endpoint>> targets, String extraEdn) {
        return vips.both().stream()
                .map(vip -> """
                        {:name "p%d-%d" :listen {:interfaces ["eth0"] :address "%s" :port %d} :default-target [%s] %s}
                        """.formatted(
                        port,
                        vip.contains(":") ? 6 : 4,
                        vip,
                        port,
                        targets.apply(vip).stream().map("\"%s\""::formatted).collect(Collectors.joining(" ")),
                        extraEdn))
                .collect(Collectors.joining());
    }

    String configuration(String proxies, String settings) {
        return "{:proxies [%s] :settings {:pin-path \"%s\" :xdp-mode :%s %s}}"
                .formatted(proxies, weir.pinPath(), mode.name().toLowerCase(Locale.ROOT), settings);
    }

    /** Starts the node, and waits until it forwards. */
    Program startNode(String proxies, String settings) {
        Program node = weir.launch(configuration(proxies, settings));
        node.awaitLine(line -> line.contains(" ready: "));
        return node;
    }

    /** Sends a GET request to the node's admin API, and returns the JSON response. The API must be enabled. */
    JsonNode apiGet(String path) {
        try {
            return new ObjectMapper().readTree(balancer.run("curl -s http://127.0.0.1:8081/api/v1/" + path));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        lab.close();
    }
}
