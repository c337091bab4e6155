// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code weir rebalance} with idle clients that reconnect when they get an RST. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class RebalanceCases {

    private static final String API_SETTINGS = ":admin-api {:enabled true} ";
    private static final String SERVER_PREFIX = "192.0.2.3";

    private final OfficeNetwork office;

    /** Each connection gets a new client port, so that Weir cannot mistake it for an earlier connection. */
    private final AtomicInteger nextClientPort = new AtomicInteger(21_000);

    private List<Host> servers = List.of();

    RebalanceCases(OfficeNetwork office) {
        this.office = office;
    }

    @BeforeAll
    void addServers() {
        office.switchMode(XdpMode.NATIVE, API_SETTINGS);
        servers = IntStream.rangeClosed(1, 3).mapToObj(this::addServer).toList();
    }

    /**
     * Creates a server host that supports all forwarding modes. For NAT, its route to the client {@code office.far}
     * goes through the balancer. For direct server return, it has the VIP on its loopback interface.
     */
    private Host addServer(int number) {
        Host host = office.lab.host("pool" + number);
        host.sysctl("net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2");
        office.connectToSwitch(host, new OfficeNetwork.DualStack(SERVER_PREFIX + number, "2001:db8::3" + number));
        host.ip(
                "addr add " + OfficeNetwork.VIP.v4() + "/32 dev lo",
                "route add default via " + OfficeNetwork.ROUTER.v4(),
                "route add " + OfficeNetwork.FAR.v4() + " via " + OfficeNetwork.BALANCER.v4());
        return host;
    }

    /**
     * Adds a third server and rebalances. The test allows each server to be 5% off its fair share, because a few
     * clients may reconnect to an old server by chance. A false failure has a probability below 1e-10.
     */
    @ParameterizedTest
    @CsvSource({
        "full-nat, maglev, 1000, 7001",
        "full-nat, round-robin, 1000, 7002",
        "full-nat, least-connections, 1000, 7003",
        "nat, maglev, 300, 7004",
        "dsr, maglev, 300, 7005"
    })
    void a_rebalance_gives_a_new_server_its_fair_share_of_the_connections(
            String mode, String algorithm, int count, int port) {
        String vip = mode.equals("dsr") ? OfficeNetwork.VIP.v4() : OfficeNetwork.SPARE.v4();
        String proxy =
                ":name \"lasting%d\" :mode :%s :algorithm :%s :listen {:interfaces [\"eth0\"] :address \"%s\" :port %d}"
                        .formatted(port, mode, algorithm, vip, port);
        servers.forEach(server -> Backend.start(server, server.role(), port));
        configure(proxy, 2, port);
        try (Clients clients = new Clients(mode.equals("nat") ? office.far : office.client, vip, port)) {
            ParallelClients.repeat(count, clients::connect);
            configure(proxy, 3, port);
            List<Long> before = socketCounts();

            Program.Exit exit = office.weir.command("rebalance", "lasting" + port, "--yes", "--rate", "1000");
            assertThat(exit.status()).as(exit.toString()).isZero();
            int reportedResets = Integer.parseInt(exit.output().getLast().split(" ")[1]);
            Await.until(
                    "the clients have reconnected, and the servers have closed the old sockets",
                    () -> !clients.failures.isEmpty()
                            || clients.reconnected.get() >= reportedResets
                                    && socketCounts().equals(clients.countsPerServer()));
            List<Long> after = socketCounts();
            System.out.printf(
                    "rebalance, %s, %s: %s before, %d resets, %s after%n",
                    mode, algorithm, before, clients.reconnected.get(), after);
            assertThat(clients.failures).isEmpty();
            assertThat(clients.reconnected.get()).isEqualTo(reportedResets).isLessThanOrEqualTo(count * 35 / 100);
            assertThat(after).allMatch(open -> Math.abs(open - count / 3.0) <= 0.05 * count / 3);
        }
        Await.until(
                "the servers have closed their sockets", () -> socketCounts().equals(List.of(0L, 0L, 0L)));
    }

    private void configure(String proxy, int targets, int port) {
        String targetsEdn = IntStream.rangeClosed(1, targets)
                .mapToObj(number -> "\"" + SERVER_PREFIX + number + ":" + port + "\"")
                .collect(Collectors.joining(" "));
        office.weir.runOrReconfigure(
                office.configuration("{" + proxy + " :default-target [" + targetsEdn + "]}", API_SETTINGS));
    }

    private List<Long> socketCounts() {
        return servers.stream().map(Host::establishedCount).toList();
    }

    /** Clients that send one request, and then wait silently. */
    private final class Clients implements AutoCloseable {

        /** Maps each open connection to the name of its server. */
        final Map<EchoClient, String> open = new ConcurrentHashMap<>();

        final AtomicInteger reconnected = new AtomicInteger();
        final Queue<IOException> failures = new ConcurrentLinkedQueue<>();
        private final Host host;
        private final String vip;
        private final int port;

        Clients(Host host, String vip, int port) {
            this.host = host;
            this.vip = vip;
            this.port = port;
        }

        EchoClient connect() throws IOException {
            var local = new InetSocketAddress(nextClientPort.getAndIncrement());
            var connection =
                    (EchoClient.Tcp) EchoClient.tcp(host, local, vip, port, (int) Await.DEFAULT_TIMEOUT.toMillis());
            open.put(connection, connection.requestDetails().server());
            Thread.startVirtualThread(() -> reconnectAfterReset(connection));
            return connection;
        }

        private void reconnectAfterReset(EchoClient.Tcp connection) {
            try {
                awaitReset(connection);
                if (open.remove(connection) != null) {
                    connection.close();
                    connect();
                    reconnected.incrementAndGet();
                }
            } catch (IOException e) {
                failures.add(e);
            }
        }

        private static void awaitReset(EchoClient.Tcp connection) throws IOException {
            while (true) {
                try {
                    throw new IOException("an unexpected line: " + connection.receive());
                } catch (SocketTimeoutException timeout) {
                    // The connection is still open.
                } catch (SocketException reset) {
                    return;
                }
            }
        }

        List<Long> countsPerServer() {
            return servers.stream()
                    .map(server ->
                            open.values().stream().filter(server.role()::equals).count())
                    .toList();
        }

        @Override
        public void close() {
            List<EchoClient> connections = List.copyOf(open.keySet());
            open.clear();
            connections.forEach(EchoClient::close);
        }
    }
}
