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
 * Tests that a server accepts new connections from reused NAT ports. Opens connections so fast that Weir reuses a port
 * while the server still has the previous connection in TIME-WAIT.
 *
 * <p>In TIME-WAIT, a server accepts a SYN only if its sequence number or TCP timestamp looks newer than before. To make
 * that harder, the test mixes clients with and without TCP timestamps.
 */
final class PortChurn {

    static final int CONNECTIONS_PER_SECOND = 10_000;
    private static final int ADDRESSES_PER_CLIENT = 4;
    private static final String PORT_RANGE_SYSCTL = "net.ipv4.ip_local_port_range";

    private PortChurn() {}

    /**
     * Opens and closes many connections, and returns their rate per second. Leaves the node without proxies.
     *
     * @param site an unused network from {@link Site#twoArm}, with offloads enabled
     * @param ephemeralPorts the port range that Weir must not use for NAT
     */
    static double run(Site site, Weir weir, int connections, String ephemeralPorts) throws Exception {
        Lab.Checkpoint checkpoint = site.lab().checkpoint();
        String defaultPorts = site.balancer().command("sysctl", "-n", PORT_RANGE_SYSCTL);
        site.balancer().sysctl(PORT_RANGE_SYSCTL + "=" + ephemeralPorts);
        try {
            double rate = churn(site, weir, connections);
            weir.reconfigure(configuration(weir, ""));
            return rate;
        } finally {
            site.balancer().sysctl(PORT_RANGE_SYSCTL + "=" + defaultPorts);
            site.lab().rollBack(checkpoint);
        }
    }

    private static String configuration(Weir weir, String proxies) {
        return "{:proxies [%s] :settings {:pin-path \"%s\" :xdp-mode :tc}}".formatted(proxies, weir.pinPath());
    }

    private static double churn(Site site, Weir weir, int connections) throws Exception {
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            Host server = site.serverHost(1);
            Host noTimestampClient = site.lab().host("plain");
            site.lab().link(site.balancer(), "side", noTimestampClient, "eth0");
            site.balancer().address("side", "198.51.100.1/24");
            noTimestampClient.address("eth0", "198.51.100.10/24");
            noTimestampClient.defaultRoute("198.51.100.1");
            noTimestampClient.sysctl("net.ipv4.tcp_timestamps=0");
            server.sysctl("net.ipv4.tcp_max_tw_buckets=262144");
            startClosingServer(server);
            weir.runOrReconfigure(configuration(weir, """
                    {:name "web" :mode :full-nat :listen {:interfaces ["front" "side"] :address "%s" :port 80}
                     :default-target {:ip "10.80.1.2" :port 7000}}
                    """.formatted(Site.VIP_V4)));

            Map<Host, String> clients = Map.of(site.client(), "192.0.2.", noTimestampClient, "198.51.100.");
            clients.forEach((host, network) -> IntStream.range(0, ADDRESSES_PER_CLIENT)
                    .forEach(i -> host.address("eth0", network + (100 + i) + "/24")));
            AtomicInteger nextConnection = new AtomicInteger();
            long startNanos = System.nanoTime();
            List<Callable<Void>> tasks = new ArrayList<>();
            clients.forEach((host, network) -> IntStream.range(0, ADDRESSES_PER_CLIENT)
                    .forEach(i -> tasks.add(() -> host.inNewThread(
                            () -> runClient(network + (100 + i), nextConnection, connections, startNanos)))));
            for (Future<Void> future : threads.invokeAll(tasks)) {
                future.get();
            }
            double seconds = (System.nanoTime() - startNanos) / 1e9;

            long timeouts = Stream.of(site.client(), noTimestampClient, server)
                    .mapToLong(host -> host.counter("TcpExtTCPTimeouts"))
                    .sum();
            long timeWaitSockets =
                    Long.parseLong(server.run("ss -Htn state time-wait | wc -l").strip());
            Measurements.report(
                    "%,d connections in %.1f s (%,.0f a second) by one source address, %,d without timestamps; %,d ports in TIME-WAIT; %d retransmission timeouts",
                    connections,
                    seconds,
                    connections / seconds,
                    noTimestampClient.counter("TcpActiveOpens"),
                    timeWaitSockets,
                    timeouts);
            assertThat(timeouts).isZero();
            assertThat(timeWaitSockets).isGreaterThan(10_000);
            return connections / seconds;
        }
    }

    private static void startClosingServer(Host server) {
        ServerSocketChannel listener = server.lab()
                .autoClose(server.in(() -> ServerSocketChannel.open().bind(new InetSocketAddress(7000), 4096)));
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
    private static Void runClient(String address, AtomicInteger nextConnection, int connections, long startNanos)
            throws IOException {
        InetSocketAddress source = new InetSocketAddress(address, 0);
        InetSocketAddress vip = new InetSocketAddress(Site.VIP_V4, Site.PORT);
        ByteBuffer buffer = ByteBuffer.allocateDirect(1);
        for (int number; (number = nextConnection.getAndIncrement()) < connections; ) {
            LockSupport.parkNanos(startNanos + number * (1_000_000_000L / CONNECTIONS_PER_SECOND) - System.nanoTime());
            try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.INET)) {
                channel.bind(source).connect(vip);
                assertThat(channel.read(buffer)).isNegative();
            }
        }
        return null;
    }
}
