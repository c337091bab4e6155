// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Tests the reuse of NAT source ports, with many short connections from one NAT address to one server. The server
 * closes first, so its old socket is still in TIME-WAIT when a port is reused.
 *
 * <p>A socket in TIME-WAIT can reject a new SYN whose TCP timestamp seems too old. To provoke this, the clients use
 * different timestamp clocks, and one client sends no timestamps.
 */
final class PortChurn {

    static final int EACH_SECOND = 10_000;
    private static final int ADDRESSES = 4;
    private static final String LOCAL_PORTS = "net.ipv4.ip_local_port_range";

    private PortChurn() {}

    /**
     * Opens and closes the given number of connections, and returns the rate per second. Removes all proxies from the
     * node afterwards.
     *
     * @param site an unused network from {@link Site#twoArm}, with offloads enabled
     * @param ephemeralPorts the load balancer's ephemeral port range; Weir takes its NAT ports from outside this range
     */
    static double run(Site site, Weir weir, int connections, String ephemeralPorts) throws Exception {
        Lab.Checkpoint bare = site.lab().checkpoint();
        String defaultPorts = site.balancer().command("sysctl", "-n", LOCAL_PORTS);
        site.balancer().sysctl(LOCAL_PORTS + "=" + ephemeralPorts);
        try {
            double rate = churn(site, weir, connections);
            weir.reconfigure(configuration(weir, ""));
            return rate;
        } finally {
            site.balancer().sysctl(LOCAL_PORTS + "=" + defaultPorts);
            site.lab().rollBack(bare);
        }
    }

    private static String configuration(Weir weir, String proxies) {
        return "{:proxies [%s] :settings {:pin-path \"%s\" :xdp-mode :tc}}".formatted(proxies, weir.pins());
    }

    private static double churn(Site site, Weir weir, int connections) throws Exception {
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            Host server = site.serverHost(1);
            Host plain = site.lab().host("plain");
            site.lab().link(site.balancer(), "side", plain, "eth0");
            site.balancer().address("side", "198.51.100.1/24");
            plain.address("eth0", "198.51.100.10/24");
            plain.defaultRoute("198.51.100.1");
            plain.sysctl("net.ipv4.tcp_timestamps=0");
            server.sysctl("net.ipv4.tcp_max_tw_buckets=262144");
            closeFirst(server);
            weir.runOrReconfigure(configuration(weir, """
                    {:name "web" :mode :full-nat :listen {:interfaces ["front" "side"] :address "%s" :port 80}
                     :default-target {:ip "10.80.1.2" :port 7000}}
                    """.formatted(Site.VIP_V4)));

            Map<Host, String> clients = Map.of(site.client(), "192.0.2.", plain, "198.51.100.");
            clients.forEach((host, network) ->
                    IntStream.range(0, ADDRESSES).forEach(i -> host.address("eth0", network + (100 + i) + "/24")));
            AtomicInteger next = new AtomicInteger();
            long began = System.nanoTime();
            List<Callable<Void>> all = new ArrayList<>();
            clients.forEach((host, network) -> IntStream.range(0, ADDRESSES)
                    .forEach(i ->
                            all.add(() -> host.beside(() -> visit(network + (100 + i), next, connections, began)))));
            for (Future<Void> one : threads.invokeAll(all)) {
                one.get();
            }
            double seconds = (System.nanoTime() - began) / 1e9;

            long repeated = Stream.of(site.client(), plain, server)
                    .mapToLong(host -> host.counter("TcpExtTCPTimeouts"))
                    .sum();
            long waiting =
                    Long.parseLong(server.run("ss -Htn state time-wait | wc -l").strip());
            Proof.say(
                    "%,d connections in %.1f s (%,.0f a second) by one source address, %,d without timestamps; %,d ports in TIME-WAIT; %d retransmission timeouts",
                    connections, seconds, connections / seconds, plain.counter("TcpActiveOpens"), waiting, repeated);
            assertThat(repeated).isZero();
            assertThat(waiting).isGreaterThan(10_000);
            return connections / seconds;
        }
    }

    private static void closeFirst(Host server) {
        ServerSocketChannel listener = server.lab()
                .closes(server.in(() -> ServerSocketChannel.open().bind(new InetSocketAddress(7000), 4096)));
        Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    listener.accept().close();
                }
            } catch (IOException closed) {
                // The listening socket was closed, so stop accepting.
            }
        });
    }

    /** Opens each connection at its scheduled time, and reads it to the end. */
    private static Void visit(String address, AtomicInteger next, int connections, long began) throws IOException {
        InetSocketAddress from = new InetSocketAddress(address, 0);
        InetSocketAddress vip = new InetSocketAddress(Site.VIP_V4, Site.PORT);
        ByteBuffer nothing = ByteBuffer.allocateDirect(1);
        for (int number; (number = next.getAndIncrement()) < connections; ) {
            LockSupport.parkNanos(began + number * (1_000_000_000L / EACH_SECOND) - System.nanoTime());
            try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.INET)) {
                channel.bind(from).connect(vip);
                assertThat(channel.read(nothing)).isNegative();
            }
        }
        return null;
    }
}
