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

    private static final int ROOM = 1000;

    /**
     * Settings with short timeouts for half-open and closed connections, so that the flow table empties between tests.
     */
    private static final Settings SETTINGS = Settings.DEFAULT
            .withMaxConnections(ROOM)
            .withTimeouts(new Settings.Timeouts(
                    Duration.ofSeconds(300), Duration.ofSeconds(60), Duration.ofSeconds(5), Duration.ofSeconds(1)));

    private static Site site;
    private static Weir weir;
    private static Program node;

    @BeforeAll
    static void build() {
        site = Site.twoArm(1, Frames.WHOLE);
        weir = new Weir(site.balancer(), "weir");
        node = weir.run(site.desired(SETTINGS.withXdpMode(XdpMode.NATIVE), 100));
    }

    @AfterAll
    static void close() {
        site.close();
    }

    private static void switchTo(XdpMode mode) {
        site.switchTo(mode, () -> weir.reconfigure(weir.text(site.desired(SETTINGS.withXdpMode(mode), 100))));
    }

    /**
     * Weir must also count the refused frames as lost. It learns of them from a kernel tracepoint, because an XDP
     * program is not told when its redirect fails.
     */
    @Test
    @Order(1)
    void forwarding_falls_back_to_tc_when_a_NIC_refuses_redirected_frames() throws Exception {
        try (Conversation conversation = Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
            String server = conversation.ask();
            assertThat(weir.verdict("redirect_lost")).isZero();
            // Turn off GRO on the server's veth, so that XDP redirects to the server fail. Without GRO, the veth has no
            // receive queue for redirected frames.
            site.serverHost(1).run("ethtool -K eth0 gro off");
            for (int question = 0; question < 100; question++) {
                assertThat(conversation.ask()).isEqualTo(server);
            }
            long lost = weir.verdict("redirect_lost");
            assertThat(lost).isPositive();
            Proof.say("a NIC refused %d redirected frames, then TC forwarded all requests", lost);
        } finally {
            site.serverHost(1).run("ethtool -K eth0 gro on");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"TC", "NATIVE"})
    @Order(2)
    void forwarding_resumes_when_a_deleted_interface_is_recreated(XdpMode mode) throws Exception {
        switchTo(mode);
        try (Conversation cut = Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT);
                Conversation busy = Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
            cut.ask();
            AtomicBoolean over = new AtomicBoolean();
            AtomicLong answered = new AtomicLong();
            CompletableFuture<Void> talk = CompletableFuture.runAsync(() -> talk(busy, over, answered));
            Await.until("the busy connection has a response", () -> answered.get() > 0);

            site.pullFront();
            long before = answered.get();
            site.plugFront();
            // Add the VIP only after the data path is attached. Otherwise the packets of established connections would
            // reach the host's own TCP stack, which would reset these connections.
            Await.until("the data path is attached", () -> weir.attachedAs("front").equalsIgnoreCase(mode.name()));
            site.addressFront();

            Await.until("new connections are answered", () -> answers(Site.VIP_V4) && answers(Site.VIP_V6));
            assertThat(cut.ask()).as("the idle connection survived").isEqualTo("web1");
            Await.until("the busy connection resumes", () -> talk.isDone() || answered.get() > before);
            over.set(true);
            talk.join();
            assertThat(answered).hasValueGreaterThan(before);
            assertThat(node.errors()).noneMatch(line -> line.startsWith("\tat "));
            Proof.say("%s: forwarding resumed after the interface was recreated under traffic", mode);
        }
    }

    private static void talk(Conversation conversation, AtomicBoolean over, AtomicLong answered) {
        try {
            while (!over.get()) {
                assertThat(conversation.ask()).isEqualTo("web1");
                answered.incrementAndGet();
            }
        } catch (IOException broken) {
            throw new UncheckedIOException(broken);
        }
    }

    @Test
    @Order(4)
    void closed_connections_expire_while_the_node_process_is_dead() throws Exception {
        startEmptyInTcMode();
        List<Conversation> open = Crowd.open(20, () -> Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT));
        for (Conversation conversation : open) {
            conversation.ask();
        }
        node.kill();
        Conversation kept = open.removeFirst();
        assertThat(connections()).isEqualTo(20);

        open.forEach(Conversation::close);

        Await.until("the closed connections have expired", () -> pinnedConnections() == 1);
        assertThat(connections()).isEqualTo(1);
        assertThat(kept.ask()).isEqualTo("web1");
        kept.close();
    }

    private static void startEmptyInTcMode() {
        switchTo(XdpMode.TC);
        Await.until("the flow table is empty", () -> pinnedConnections() == 0);
    }

    /** Returns the number of connections that {@code weir connections} lists. */
    private static int connections() {
        return (int) weir.ask("connections", "--json").stream()
                .filter(line -> line.contains("\"client\""))
                .count();
    }

    /** Counts the connections that {@code weir connections} would list, but without formatting them. */
    private static int pinnedConnections() {
        AtomicInteger count = new AtomicInteger();
        return weir.directly(pinned -> {
            pinned.connections((_, _) -> count.incrementAndGet() > 0);
            return count.get();
        });
    }

    private static boolean answers(String vip) {
        try (Conversation conversation =
                Conversation.tcp(site.client(), new java.net.InetSocketAddress(0).getAddress(), vip, Site.PORT, 1000)) {
            return conversation.ask().equals("web1");
        } catch (IOException notYet) {
            return false;
        }
    }

    @Test
    @Order(3)
    void a_full_flow_table_is_reported_and_established_connections_survive() throws Exception {
        startEmptyInTcMode();
        long before = weir.verdict("table_full");
        List<Conversation> inside =
                new ArrayList<>(Crowd.open(ROOM, () -> Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT)));
        for (Conversation conversation : inside) {
            conversation.ask();
        }
        // Connections beyond :max-connections are still served, but their flow records may be evicted.
        List<Conversation> beyond = Crowd.open(ROOM, () -> Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT));
        int answered = 0;
        for (Conversation conversation : beyond) {
            answered += conversation.ask().equals("web1") ? 1 : 0;
        }

        long counted = weir.verdict("table_full") - before;
        assertThat(counted).isPositive();
        for (Conversation conversation : inside) {
            assertThat(conversation.ask()).isEqualTo("web1");
        }
        Proof.say(
                "a table for %d connections: %d more were served, %d packets counted as table_full, and all"
                        + " %d earlier connections survived",
                ROOM, answered, counted, ROOM);
        inside.forEach(Conversation::close);
        beyond.forEach(Conversation::close);
    }
}
