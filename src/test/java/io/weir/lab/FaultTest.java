package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how a running node copes with faults on its host. The tests share one node, and the last test kills it. */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class FaultTest {

    private static final int CAPACITY = 1000;

    /**
     * Settings with short timeouts for half-open and closed connections, so that the flow table empties between tests.
     */
    private static final Settings SETTINGS = Settings.DEFAULT
            .withMaxConnections(CAPACITY)
            .withTimeouts(new Settings.Timeouts(
                    Duration.ofSeconds(300), Duration.ofSeconds(60), Duration.ofSeconds(5), Duration.ofSeconds(1)));

    private static Site site;
    private static Weir weir;
    private static Program node;

    @BeforeAll
    static void build() {
        site = Site.twoArm(1, Frames.NO_OFFLOADS);
        weir = new Weir(site.balancer(), "weir");
        node = weir.run(site.desired(SETTINGS.withXdpMode(XdpMode.NATIVE), 100));
    }

    @AfterAll
    static void close() {
        site.close();
    }

    private static void switchTo(XdpMode mode) {
        site.switchMode(mode, () -> weir.reconfigure(weir.configText(site.desired(SETTINGS.withXdpMode(mode), 100))));
    }

    /** Also checks that the refused frames are counted as {@code redirect_lost}. */
    @Test
    @Order(1)
    void forwarding_falls_back_to_tc_when_a_NIC_refuses_redirected_frames() throws Exception {
        try (EchoClient connection = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
            String server = connection.request();
            assertThat(weir.packetCount("redirect_lost")).isZero();
            // Turn off GRO on the server's veth, so that XDP redirects to the server fail. Without GRO, the veth has no
            // receive queue for redirected frames.
            site.serverHost(1).run("ethtool -K eth0 gro off");
            for (int i = 0; i < 100; i++) {
                assertThat(connection.request()).isEqualTo(server);
            }
            long lost = weir.packetCount("redirect_lost");
            assertThat(lost).isPositive();
            Measurements.report("a NIC refused %d redirected frames, then TC forwarded all requests", lost);
        } finally {
            site.serverHost(1).run("ethtool -K eth0 gro on");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"TC", "NATIVE"})
    @Order(2)
    void forwarding_resumes_when_a_deleted_interface_is_recreated(XdpMode mode) throws Exception {
        switchTo(mode);
        try (EchoClient idle = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT);
                EchoClient busy = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
            idle.request();
            AtomicBoolean stopped = new AtomicBoolean();
            AtomicLong responses = new AtomicLong();
            CompletableFuture<Void> traffic = CompletableFuture.runAsync(() -> sendRequests(busy, stopped, responses));
            Await.until("the busy connection has a response", () -> responses.get() > 0);

            site.deleteFrontLink();
            long before = responses.get();
            site.recreateFrontLink();
            // Add the VIP only after the data path is attached. Otherwise the packets of established connections would
            // reach the host's own TCP stack, which would reset these connections.
            Await.until(
                    "the data path is attached", () -> weir.attachMode("front").equalsIgnoreCase(mode.name()));
            site.restoreFrontAddresses();

            Await.until("new connections are answered", () -> responds(Site.VIP_V4) && responds(Site.VIP_V6));
            assertThat(idle.request()).as("the idle connection survived").isEqualTo("web1");
            Await.until("the busy connection resumes", () -> traffic.isDone() || responses.get() > before);
            stopped.set(true);
            traffic.join();
            assertThat(responses).hasValueGreaterThan(before);
            assertThat(node.errors()).noneMatch(line -> line.startsWith("\tat "));
            Measurements.report("%s: forwarding resumed after the interface was recreated under traffic", mode);
        }
    }

    private static void sendRequests(EchoClient connection, AtomicBoolean stopped, AtomicLong responses) {
        try {
            while (!stopped.get()) {
                assertThat(connection.request()).isEqualTo("web1");
                responses.incrementAndGet();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    @Order(4)
    void closed_connections_expire_while_the_node_process_is_dead() throws Exception {
        startEmptyInTcMode();
        List<EchoClient> clients =
                ParallelClients.open(20, () -> EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT));
        for (EchoClient connection : clients) {
            connection.request();
        }
        node.kill();
        EchoClient stillOpen = clients.removeFirst();
        assertThat(listedConnections()).isEqualTo(20);

        clients.forEach(EchoClient::close);

        Await.until("the closed connections have expired", () -> pinnedConnections() == 1);
        assertThat(listedConnections()).isEqualTo(1);
        assertThat(stillOpen.request()).isEqualTo("web1");
        stillOpen.close();
    }

    private static void startEmptyInTcMode() {
        switchTo(XdpMode.TC);
        Await.until("the flow table is empty", () -> pinnedConnections() == 0);
    }

    /** Returns the number of connections that {@code weir connections} lists. */
    private static int listedConnections() {
        return (int) weir.commandOutput("connections", "--json").stream()
                .filter(line -> line.contains("\"client\""))
                .count();
    }

    /** Counts the connections that {@code weir connections} would list, but without formatting them. */
    private static int pinnedConnections() {
        AtomicInteger count = new AtomicInteger();
        return weir.runInProcess(pinned -> {
            pinned.connections((_, _) -> count.incrementAndGet() > 0);
            return count.get();
        });
    }

    private static boolean responds(String vip) {
        try (EchoClient connection =
                EchoClient.tcp(site.client(), new java.net.InetSocketAddress(0).getAddress(), vip, Site.PORT, 1000)) {
            return connection.request().equals("web1");
        } catch (IOException e) {
            return false;
        }
    }

    @Test
    @Order(3)
    void a_full_flow_table_is_reported_and_established_connections_survive() throws Exception {
        startEmptyInTcMode();
        assertThat(node.errors()).noneMatch(line -> line.contains("outage table_full"));
        long before = weir.packetCount("table_full");
        List<EchoClient> withinCapacity = new ArrayList<>(
                ParallelClients.open(CAPACITY, () -> EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)));
        for (EchoClient connection : withinCapacity) {
            connection.request();
        }
        // Connections beyond :max-connections are still served, but their flow records may be evicted.
        List<EchoClient> overCapacity =
                ParallelClients.open(CAPACITY, () -> EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT));
        int responses = 0;
        for (EchoClient connection : overCapacity) {
            responses += connection.request().equals("web1") ? 1 : 0;
        }

        long tableFullPackets = weir.packetCount("table_full") - before;
        assertThat(tableFullPackets).isPositive();
        assertThat(node.awaitLine(line -> line.contains("outage table_full")))
                .contains("no room for some new connections", "raise :max-connections");
        for (EchoClient connection : withinCapacity) {
            assertThat(connection.request()).isEqualTo("web1");
        }
        Measurements.report(
                "a table for %d connections: %d more were served, %d packets counted as table_full, and all"
                        + " %d earlier connections survived",
                CAPACITY, responses, tableFullPackets, CAPACITY);
        withinCapacity.forEach(EchoClient::close);
        overCapacity.forEach(EchoClient::close);
    }
}
