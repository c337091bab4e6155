// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.config.importer.Dialect;
import io.weir.lab.ImpliedNetwork.AddressPort;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/**
 * Builds a test network with the clients and servers that an HAProxy or nginx configuration file mentions (see
 * {@link ImpliedNetwork}). The network has three isolated namespaces:
 *
 * <pre>clients ── balancer ── servers</pre>
 *
 * <p>The two links use addresses that are reserved for benchmarks (RFC 2544, RFC 5180). The addresses from the file are
 * added to the namespaces one by one, and the balancer gets a host route to each server.
 */
final class ImpliedSite implements AutoCloseable {

    static final List<IpAddress> BALANCER = List.of(IpAddress.parse("198.18.0.1"), IpAddress.parse("2001:2::1"));
    static final List<IpAddress> CLIENT = List.of(IpAddress.parse("198.18.0.2"), IpAddress.parse("2001:2::2"));
    /** A set of client addresses that is large enough for source address hashing to reach every server. */
    static final List<IpAddress> MANY_CLIENTS = IntStream.range(100, 196)
            .mapToObj(lastOctet -> IpAddress.parse("198.18.0." + lastOctet))
            .toList();

    private static final int GAP_MS = 20;

    private final Lab lab = new Lab();
    private final ImpliedNetwork network;
    private final Map<AddressPort, MockServer> mocks = new LinkedHashMap<>();
    private final Host balancer = lab.host("lb");
    private final Host clients = lab.host("clients");
    private final Host servers = lab.host("servers");

    ImpliedSite(ImpliedNetwork network) {
        this.network = network;
    }

    void build(Supplier<SSLContext> tls) {
        lab.link(balancer, network.device, clients, "eth0");
        lab.link(balancer, "servers", servers, "eth0");
        List<IpAddress> remote = network.sockets.keySet().stream()
                .map(AddressPort::address)
                .distinct()
                .filter(address -> !isOnBalancer(address))
                .toList();
        configure(
                clients,
                "eth0",
                "198.18.0",
                "2001:2::",
                2,
                Stream.of(MANY_CLIENTS, network.clients).flatMap(addresses -> addresses.stream()));
        configure(servers, "eth0", "198.18.1", "2001:2:0:1::", 2, remote.stream());
        configure(balancer, network.device, "198.18.0", "2001:2::", 1, network.balancerAddresses.stream());
        balancer.address("servers", "198.18.1.1/24", "2001:2:0:1::1/64");
        batch(
                balancer,
                remote.stream()
                        .map(address ->
                                "route add " + address + " via " + (isV4(address) ? "198.18.1.2" : "2001:2:0:1::2")));
        network.sockets.forEach((socket, checks) -> mocks.put(
                socket,
                new MockServer(
                        isOnBalancer(socket.address()) ? balancer : servers,
                        new InetSocketAddress(socket.address().toInetAddress(), socket.port()),
                        network.name(socket),
                        new MockServer.Checks(checks, true, tls))));
        setUpDns();
    }

    /**
     * Configures one end of a link, with the other end as its default gateway.
     *
     * @param hostNumber the last byte of the host's address, 1 or 2
     */
    private void configure(
            Host host, String device, String v4, String v6, int hostNumber, Stream<IpAddress> extraAddresses) {
        batch(
                host,
                Stream.concat(
                        Stream.of(
                                "address add %s.%d/24 dev %s".formatted(v4, hostNumber, device),
                                "address add %s%d/64 dev %s nodad".formatted(v6, hostNumber, device),
                                "route add default via %s.%d".formatted(v4, 3 - hostNumber),
                                "route add ::/0 via %s%d".formatted(v6, 3 - hostNumber)),
                        extraAddresses.map(address ->
                                "address replace " + address + " dev " + device + (isV4(address) ? "" : " nodad"))));
    }

    private void batch(Host host, Stream<String> commands) {
        host.run("ip -batch " + lab.write("batch", commands.collect(Collectors.joining("\n", "", "\n"))));
    }

    private void setUpDns() {
        Path hosts = lab.write(
                "hosts",
                network.hosts.entrySet().stream()
                        .map(host -> host.getValue() + " " + host.getKey() + "\n")
                        .collect(Collectors.joining("", "127.0.0.1 localhost\n", "")));
        lab.write("resolv.conf", "nameserver 127.0.0.1\n");
        if (!network.nameServers.isEmpty()) {
            List<String> command =
                    new ArrayList<>(List.of(("dnsmasq --keep-in-foreground --conf-file=/dev/null --user=root"
                                    + " --pid-file= --log-facility=- --no-resolv --no-hosts --local=/#/ --bind-interfaces")
                            .split(" ")));
            command.add("--addn-hosts=" + hosts);
            network.nameServers.forEach(address -> command.add("--listen-address=" + address));
            balancer.start(command.toArray(String[]::new));
            Await.until(
                    "dnsmasq listens",
                    () -> balancer.run("ss -Hlun sport = :53").contains(":53"));
        }
    }

    static boolean isV4(IpAddress address) {
        return address.family() == IpAddress.Family.V4;
    }

    boolean isOnBalancer(IpAddress address) {
        return address.isLoopback() || BALANCER.contains(address) || network.balancerAddresses.contains(address);
    }

    /** Starts a program on the balancer host, with a private /etc/hosts and /etc/resolv.conf for the test network. */
    private Program start(List<String> program) {
        String mountScript = "mount --bind %s /etc/hosts; mount --bind %s /etc/resolv.conf; exec \"$@\""
                .formatted(lab.file("hosts"), lab.file("resolv.conf"));
        return balancer.start(
                Stream.concat(Stream.of("unshare", "--mount", "sh", "-ec", mountScript, "-"), program.stream())
                        .toArray(String[]::new));
    }

    Program startOriginal(Path file, Dialect dialect) throws IOException {
        // A transparent proxy connects from the client's address, so the servers reply to that address. Make the kernel
        // deliver those replies to the proxy, instead of routing them to the client.
        balancer.run("""
                ip rule add iif servers table 100; ip route add local default dev lo table 100
                ip -6 rule add iif servers table 100; ip -6 route add local default dev lo table 100""");
        return start(OriginalProgram.commandLine(lab, file, dialect));
    }

    /**
     * Starts Weir on the balancer host.
     *
     * @param configuration builds the configuration text from the given settings
     */
    Program startWeir(Function<Map<String, String>, String> configuration) {
        Weir weir = new Weir(balancer, "weir");
        weir.writeConfig(configuration.apply(Map.of("pin-path", "\"" + weir.pinPath() + "\"", "xdp-mode", ":tc")));
        return start(weir.commandLine("run", "-c", lab.file("weir.edn").toString()));
    }

    /** Returns the lines of {@code ss} output that show the program's listening sockets. */
    List<String> listeningSockets(Program program) {
        return balancer.run("ss -Hlntup")
                .lines()
                .filter(line -> line.contains("pid=" + program.pid() + ","))
                .toList();
    }

    SortedMap<String, Integer> send(ListenerProbe request, int connections) {
        return request.countReplies(
                isOnBalancer(request.clients().getFirst()) ? balancer : clients, connections, GAP_MS);
    }

    /** The HTTP checks that the servers have received. */
    Set<String> httpChecks() {
        Set<String> checks = new TreeSet<>();
        mocks.forEach(
                (socket, mock) -> mock.httpChecks().forEach(check -> checks.add(network.name(socket) + " " + check)));
        return checks;
    }

    void stop(String server) {
        network.socketsOf(server).map(mocks::get).forEach(MockServer::close);
    }

    @Override
    public void close() {
        lab.close();
    }
}
