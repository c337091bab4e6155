// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests short connections to one target from one NAT source address. The server closes first, so every source port is
 * reused while the server still has it in TIME-WAIT.
 *
 * <p>The server may see unrelated TCP timestamps when a port is reused, because the connections come from different
 * clients. Linux uses a different timestamp clock for each client address. Also, one client host sends no timestamps at
 * all.
 */
@LabTest
class PortReuseTest {

    private static final int EACH_SECOND = 10_000;
    private static final int ADDRESSES = 4;

    @Test
    void no_syn_is_retransmitted_when_each_source_port_is_used_three_times() throws Exception {
        churn(3 * 16_384, "1024 49151");
    }

    @Test
    @Tag("slow")
    void no_syn_is_retransmitted_in_three_minutes_at_10000_connections_per_second() throws Exception {
        assertThat(churn(180 * EACH_SECOND, "32768 60999")).isGreaterThan(0.99 * EACH_SECOND);
    }

    /** Opens and closes this many connections, and returns the achieved number of connections per second. */
    private static double churn(int connections, String hostsPorts) throws Exception {
        try (Site site = Site.twoArm(1, Site.Frames.OFFLOADED);
                ExecutorService threads = Executors.newCachedThreadPool()) {
            Host server = site.serverHost(1);
            Host plain = site.lab().host("plain");
            site.lab().link(site.balancer(), "side", plain, "eth0");
            site.balancer().address("side", "198.51.100.1/24");
            site.balancer().run("sysctl -qw net.ipv4.ip_local_port_range='" + hostsPorts + "'");
            plain.address("eth0", "198.51.100.10/24");
            plain.defaultRoute("198.51.100.1");
            plain.sysctl("net.ipv4.tcp_timestamps=0");
            server.sysctl("net.ipv4.tcp_max_tw_buckets=262144");
            closeFirst(server);
            Weir weir = new Weir(site.balancer(), "weir");
            weir.begin("""
                    {:proxies [{:name "web" :mode :full-nat :listen {:interfaces ["front" "side"] :address "%s" :port 80}
                                :default-target {:ip "10.80.1.2" :port 7000}}]
                     :settings {:pin-path "%s" :xdp-mode :tc}}
                    """.formatted(Site.VIP_V4, weir.pins())).await(line -> line.contains(" ready: "));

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
