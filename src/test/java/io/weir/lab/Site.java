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
        WHOLE
    }

    private final Lab lab;
    private final Host client;
    private final Host balancer;
    private final List<Backend> servers;
    private final List<Host> serverHosts;
    private final Function<Integer, String> v4;
    private final Function<Integer, String> v6;
    private final List<Link> cables;

    /** The switch port that leads to the load balancer. Empty in the two-arm topology, which has no switch. */
    private final Optional<Link> switchPort;

    private Frames frames;

    private Site(
            Lab lab,
            Frames frames,
            Host client,
            Host balancer,
            List<Host> serverHosts,
            List<Link> cables,
            Optional<Link> switchPort,
            Function<Integer, String> v4,
            Function<Integer, String> v6) {
        this.lab = lab;
        this.frames = frames;
        this.client = client;
        this.balancer = balancer;
        this.serverHosts = serverHosts;
        this.cables = cables;
        this.switchPort = switchPort;
        this.v4 = v4;
        this.v6 = v6;
        this.servers = new ArrayList<>();
        for (int number = 1; number <= serverHosts.size(); number++) {
            servers.add(Backend.start(serverHosts.get(number - 1), name(number), SERVER_PORT));
        }
    }

    /**
     * Creates a two-arm site. The client is connected to the load balancer's interface {@code front}. Each server has
     * its own interface: {@code back1}, {@code back2} and so on.
     */
    static Site twoArm(int servers, Frames frames) {
        Lab lab = new Lab();
        Host client = lab.host("client");
        Host balancer = balancer(lab);
        List<Link> cables = new ArrayList<>(List.of(cable(lab, balancer, "front", client, frames)));
        front(balancer, "front");
        client(client);
        List<Host> hosts = new ArrayList<>();
        for (int number = 1; number <= servers; number++) {
            Host server = lab.host(name(number));
            hosts.add(server);
            String back = "back" + number;
            cables.add(cable(lab, balancer, back, server, frames));
            balancer.address(back, "10.80." + number + ".1/24", "fd80:" + number + "::1/64");
            server.address("eth0", "10.80." + number + ".2/24", "fd80:" + number + "::2/64");
            server.defaultRoute("10.80." + number + ".1", "fd80:" + number + "::1");
        }
        return new Site(
                lab,
                frames,
                client,
                balancer,
                hosts,
                cables,
                Optional.empty(),
                number -> "10.80." + number + ".2",
                number -> "fd80:" + number + "::2");
    }

    /** All hosts are on one switch, so the load balancer receives and sends on the same interface ({@code front}). */
    static Site oneArm(int servers, Frames frames) {
        Lab lab = new Lab();
        Host fabric = lab.host("switch");
        fabric.ip("link add fabric type bridge", "link set fabric up");
        Host client = lab.host("client");
        Host balancer = balancer(lab);
        Link clientPort = port(lab, fabric, "p1", client, "eth0", frames);
        Link balancerPort = port(lab, fabric, "p2", balancer, "front", frames);
        List<Link> cables = new ArrayList<>(List.of(clientPort, balancerPort));
        if (frames == Frames.WHOLE) {
            balancerPort.takesFramesOfXdpTx();
        }
        front(balancer, "front");
        balancer.address("front", "10.80.0.1/24", "fd80::1/64");
        client(client);
        List<Host> hosts = new ArrayList<>();
        for (int number = 1; number <= servers; number++) {
            Host server = lab.host(name(number));
            hosts.add(server);
            cables.add(port(lab, fabric, "s" + number, server, "eth0", frames));
            server.address("eth0", "10.80.0." + (10 + number) + "/24", "fd80::1" + number + "/64");
            server.defaultRoute("10.80.0.1", "fd80::1");
        }
        return new Site(
                lab,
                frames,
                client,
                balancer,
                hosts,
                cables,
                Optional.of(balancerPort),
                number -> "10.80.0." + (10 + number),
                number -> "fd80::1" + number);
    }

    private static Host balancer(Lab lab) {
        Host balancer = lab.host("lb");
        balancer.forward();
        // Disable ICMP redirects. The load balancer would send them if the client and the servers share a link.
        balancer.sysctl("net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.default.send_redirects=0");
        return balancer;
    }

    private static void front(Host balancer, String device) {
        balancer.address(device, "192.0.2.1/24", "2001:db8::1/64", VIP_V4 + "/32", VIP_V6 + "/128");
    }

    private static void client(Host client) {
        client.address("eth0", CLIENT_V4 + "/24", CLIENT_V6 + "/64");
        client.defaultRoute("192.0.2.1", "2001:db8::1");
    }

    private static Link cable(Lab lab, Host balancer, String device, Host other, Frames frames) {
        Link link = lab.link(balancer, device, other, "eth0");
        return frames == Frames.WHOLE ? link.withoutOffloads() : link;
    }

    private static Link port(Lab lab, Host fabric, String port, Host host, String device, Frames frames) {
        Link link = lab.link(fabric, port, host, device);
        if (frames == Frames.WHOLE) {
            link.withoutOffloads();
        }
        fabric.ip("link set " + port + " master fabric");
        return link;
    }

    List<Link> cables() {
        return List.copyOf(cables);
    }

    /** Adds a host, and links it to a new load balancer interface named {@code device}. Assigns no IP addresses. */
    Host addHost(String role, String device) {
        Host host = lab.host(role);
        cables.add(cable(lab, balancer, device, host, frames));
        return host;
    }

    /**
     * Changes the attach mode of a running node. Turns veth offloads off for native XDP, and on for all other modes.
     *
     * @param reconfigure the action that switches the node to the new mode
     */
    void switchTo(XdpMode mode, Runnable reconfigure) {
        // Offloads must be off for the whole time that a native XDP program is attached.
        if (mode == XdpMode.NATIVE && frames == Frames.OFFLOADED) {
            frames = Frames.WHOLE;
            cables.forEach(Link::withoutOffloads);
            switchPort.ifPresent(Link::takesFramesOfXdpTx);
        }
        reconfigure.run();
        if (mode != XdpMode.NATIVE && frames == Frames.WHOLE) {
            frames = Frames.OFFLOADED;
            switchPort.ifPresent(port -> port.host().run("ip link set " + port.device() + " xdpdrv off"));
            cables.forEach(Link::withOffloads);
        }
    }

    /** Deletes the veth pair between the client and the load balancer. Works only in the two-arm topology. */
    void pullFront() {
        balancer.run("ip link del front");
    }

    /** Recreates the link between the client and the load balancer, without addresses. */
    void plugFront() {
        cable(lab, balancer, "front", client, frames);
    }

    /** Restores the IP addresses on the client's link, after {@link #plugFront} has recreated that link. */
    void addressFront() {
        front(balancer, "front");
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

    static String name(int number) {
        return "web" + number;
    }

    Endpoint serverV4(int number) {
        return Endpoint.of(v4.apply(number), SERVER_PORT);
    }

    Endpoint serverV6(int number) {
        return Endpoint.of(v6.apply(number), SERVER_PORT);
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
        proxies.add(onPort("port" + port, VIP_V4, serverV4(1), port));
        proxies.add(onPort("port6-" + port, VIP_V6, serverV6(1), port));
        return new Desired(proxies, desired.settings());
    }

    private static Proxy onPort(String name, String vip, Endpoint server, int port) {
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
