package io.weir.lab;

import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.model.Target;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * A test network with a client, a load balancer, and servers that reply with their names. Client and servers use either
 * the same load balancer interface (one-arm) or separate interfaces (two-arm).
 *
 * <p>The servers always route their replies through the load balancer, as {@code :mode :nat} requires.
 */
final class Site implements AutoCloseable {

    static final String CLIENT_V4 = "192.0.2.10";
    static final String CLIENT_V6 = "2001:db8::10";
    static final String VIP_V4 = "192.0.2.80";
    static final String VIP_V6 = "2001:db8::80";
    static final int PORT = 80;
    static final int SERVER_PORT = 8080;

    /** The port of the echo service. */
    static final int ECHO_PORT = 9000;

    /** Whether checksum and segmentation offloads are enabled on the test network's veth interfaces. */
    enum Frames {
        /** The veth default: segments can be up to 64 KB long, and their checksums are incomplete. */
        OFFLOADED,
        /** Offloads are disabled. As on a physical link, frames fit the MTU and have valid checksums. */
        NO_OFFLOADS
    }

    private final Lab lab;
    private final Host client;
    private final Host balancer;
    private final List<Backend> servers;
    private final List<Host> serverHosts;
    private final Function<Integer, String> serverAddressV4;
    private final Function<Integer, String> serverAddressV6;
    private final List<Link> links;

    /** The switch port that leads to the load balancer. Empty in the two-arm topology, which has no switch. */
    private final Optional<Link> switchPort;

    private Frames frames;

    private Site(
            Lab lab,
            Frames frames,
            Host client,
            Host balancer,
            List<Host> serverHosts,
            List<Link> links,
            Optional<Link> switchPort,
            Function<Integer, String> serverAddressV4,
            Function<Integer, String> serverAddressV6) {
        this.lab = lab;
        this.frames = frames;
        this.client = client;
        this.balancer = balancer;
        this.serverHosts = serverHosts;
        this.links = links;
        this.switchPort = switchPort;
        this.serverAddressV4 = serverAddressV4;
        this.serverAddressV6 = serverAddressV6;
        this.servers = new ArrayList<>();
        for (int number = 1; number <= serverHosts.size(); number++) {
            servers.add(Backend.start(serverHosts.get(number - 1), serverName(number), SERVER_PORT));
        }
    }

    /** Creates a network in which each host has its own link to the load balancer. */
    static Site twoArm(int servers, Frames frames) {
        Lab lab = new Lab();
        Host client = lab.host("client");
        Host balancer = balancer(lab);
        List<Link> links = new ArrayList<>(List.of(createLink(lab, balancer, "front", client, frames)));
        assignFrontAddresses(balancer, "front");
        client(client);
        List<Host> hosts = new ArrayList<>();
        for (int number = 1; number <= servers; number++) {
            Host server = lab.host(serverName(number));
            hosts.add(server);
            String backDevice = "back" + number;
            links.add(createLink(lab, balancer, backDevice, server, frames));
            balancer.address(backDevice, "10.80." + number + ".1/24", "fd80:" + number + "::1/64");
            server.address("eth0", "10.80." + number + ".2/24", "fd80:" + number + "::2/64");
            server.defaultRoute("10.80." + number + ".1", "fd80:" + number + "::1");
        }
        return new Site(
                lab,
                frames,
                client,
                balancer,
                hosts,
                links,
                Optional.empty(),
                number -> "10.80." + number + ".2",
                number -> "fd80:" + number + "::2");
    }

    /** Creates a site with all hosts on one switch. The load balancer has a single interface, {@code front}. */
    static Site oneArm(int servers, Frames frames) {
        Lab lab = new Lab();
        Host switchHost = lab.host("switch");
        switchHost.ip("link add fabric type bridge", "link set fabric up");
        Host client = lab.host("client");
        Host balancer = balancer(lab);
        Link clientPort = connectToSwitch(lab, switchHost, "p1", client, "eth0", frames);
        Link balancerPort = connectToSwitch(lab, switchHost, "p2", balancer, "front", frames);
        List<Link> links = new ArrayList<>(List.of(clientPort, balancerPort));
        if (frames == Frames.NO_OFFLOADS) {
            balancerPort.withXdpPass();
        }
        assignFrontAddresses(balancer, "front");
        balancer.address("front", "10.80.0.1/24", "fd80::1/64");
        client(client);
        List<Host> hosts = new ArrayList<>();
        for (int number = 1; number <= servers; number++) {
            Host server = lab.host(serverName(number));
            hosts.add(server);
            links.add(connectToSwitch(lab, switchHost, "s" + number, server, "eth0", frames));
            server.address("eth0", "10.80.0." + (10 + number) + "/24", "fd80::1" + number + "/64");
            server.defaultRoute("10.80.0.1", "fd80::1");
        }
        return new Site(
                lab,
                frames,
                client,
                balancer,
                hosts,
                links,
                Optional.of(balancerPort),
                number -> "10.80.0." + (10 + number),
                number -> "fd80::1" + number);
    }

    private static Host balancer(Lab lab) {
        Host balancer = lab.host("lb");
        balancer.enableForwarding();
        // Disable ICMP redirects. The load balancer would send them if the client and the servers share a link.
        balancer.sysctl("net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.default.send_redirects=0");
        return balancer;
    }

    private static void assignFrontAddresses(Host balancer, String device) {
        balancer.address(device, "192.0.2.1/24", "2001:db8::1/64", VIP_V4 + "/32", VIP_V6 + "/128");
    }

    private static void client(Host client) {
        client.address("eth0", CLIENT_V4 + "/24", CLIENT_V6 + "/64");
        client.defaultRoute("192.0.2.1", "2001:db8::1");
    }

    private static Link createLink(Lab lab, Host balancer, String device, Host other, Frames frames) {
        Link link = lab.link(balancer, device, other, "eth0");
        return frames == Frames.NO_OFFLOADS ? link.withoutOffloads() : link;
    }

    private static Link connectToSwitch(
            Lab lab, Host switchHost, String port, Host host, String device, Frames frames) {
        Link link = lab.link(switchHost, port, host, device);
        if (frames == Frames.NO_OFFLOADS) {
            link.withoutOffloads();
        }
        switchHost.ip("link set " + port + " master fabric");
        return link;
    }

    List<Link> links() {
        return List.copyOf(links);
    }

    /** Adds a host, and links it to a new load balancer interface named {@code device}. Assigns no IP addresses. */
    Host addHost(String role, String device) {
        Host host = lab.host(role);
        links.add(createLink(lab, balancer, device, host, frames));
        return host;
    }

    /**
     * Changes the attach mode of a running node. Turns veth offloads off for native XDP, and on for all other modes.
     *
     * @param reconfigure the action that switches the node to the new mode
     */
    void switchMode(XdpMode mode, Runnable reconfigure) {
        // Offloads must be off for the whole time that a native XDP program is attached.
        if (mode == XdpMode.NATIVE && frames == Frames.OFFLOADED) {
            frames = Frames.NO_OFFLOADS;
            links.forEach(Link::withoutOffloads);
            switchPort.ifPresent(Link::withXdpPass);
        }
        reconfigure.run();
        if (mode != XdpMode.NATIVE && frames == Frames.NO_OFFLOADS) {
            frames = Frames.OFFLOADED;
            switchPort.ifPresent(port -> port.host().run("ip link set " + port.device() + " xdpdrv off"));
            links.forEach(Link::withOffloads);
        }
    }

    /** Deletes the veth pair between the client and the load balancer. Works only in the two-arm topology. */
    void deleteFrontLink() {
        balancer.run("ip link del front");
    }

    /** Recreates the link between the client and the load balancer, without addresses. */
    void recreateFrontLink() {
        createLink(lab, balancer, "front", client, frames);
    }

    /** Restores the IP addresses on the client's link, after {@link #recreateFrontLink} has recreated that link. */
    void restoreFrontAddresses() {
        assignFrontAddresses(balancer, "front");
        client(client);
    }

    Lab lab() {
        return lab;
    }

    Host client() {
        return client;
    }

    Host balancer() {
        return balancer;
    }

    /** Returns the host of a server. Servers are numbered from 1. */
    Host serverHost(int number) {
        return serverHosts.get(number - 1);
    }

    Backend server(int number) {
        return servers.get(number - 1);
    }

    static String serverName(int number) {
        return "web" + number;
    }

    Endpoint serverV4(int number) {
        return Endpoint.of(serverAddressV4.apply(number), SERVER_PORT);
    }

    Endpoint serverV6(int number) {
        return Endpoint.of(serverAddressV6.apply(number), SERVER_PORT);
    }

    /**
     * Returns a configuration with one proxy for the IPv4 VIP and one for the IPv6 VIP. Servers with the weight 0 are
     * omitted.
     */
    Desired desired(Settings settings, int... weights) {
        return new Desired(
                List.of(
                        proxy("web", VIP_V4, group(this::serverV4, weights)),
                        proxy("web6", VIP_V6, group(this::serverV6, weights))),
                settings);
    }

    /** Adds proxies that forward {@link #ECHO_PORT} to the first server. */
    Desired withEcho(Desired desired) {
        return withPort(desired, ECHO_PORT);
    }

    /** Adds an IPv4 and an IPv6 proxy that listen on {@code port} and forward to the same port of the first server. */
    Desired withPort(Desired desired, int port) {
        List<Proxy> proxies = new ArrayList<>(desired.proxies());
        proxies.add(proxyOnPort("port" + port, VIP_V4, serverV4(1), port));
        proxies.add(proxyOnPort("port6-" + port, VIP_V6, serverV6(1), port));
        return new Desired(proxies, desired.settings());
    }

    private static Proxy proxyOnPort(String name, String vip, Endpoint server, int port) {
        Endpoint target = new Endpoint(server.address(), server.zone(), port);
        return proxy(name, listen(Optional.of(vip), port), new Group(List.of(Target.of(target))));
    }

    static Proxy proxy(String name, String vip, Group group) {
        return proxy(name, listen(Optional.of(vip)), group);
    }

    static Proxy proxy(String name, Listen listen, Group group) {
        return new Proxy(name, listen, group, List.of(), List.of(), false, Optional.empty());
    }

    static Listen listen(Optional<String> vip) {
        return listen(vip, PORT);
    }

    static Listen listen(Optional<String> vip, int port) {
        return new Listen(List.of("front"), port, vip.map(IpAddress::parse), Set.of(Protocol.TCP, Protocol.UDP));
    }

    static Group group(Function<Integer, Endpoint> server, int... weights) {
        List<Target> targets = new ArrayList<>();
        for (int number = 1; number <= weights.length; number++) {
            if (weights[number - 1] > 0) {
                targets.add(Target.of(server.apply(number), weights[number - 1]));
            }
        }
        return new Group(targets);
    }

    @Override
    public void close() {
        lab.close();
    }
}
