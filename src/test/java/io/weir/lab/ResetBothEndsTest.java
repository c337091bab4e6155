// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that Weir resets both ends of an idle connection in each forwarding mode. The client is behind NAT, and the
 * servers drop packets that conntrack considers invalid.
 */
@LabTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ResetBothEndsTest {

    private static final String PROXIES = """
            {:name "full" :mode :full-nat :listen {:addresses ["192.0.2.80" "2001:db8::80"] :port 8001} :on-unhealthy :reset
             :default-target ["192.0.2.21:8001" "[2001:db8::21]:8001"]}
            {:name "header" :mode :full-nat :proxy-protocol :v1 :listen {:address "192.0.2.80" :port 8002} :default-target "192.0.2.21:8001"}
            {:name "nat" :listen {:address "192.0.2.80" :port 8003} :default-target "192.0.2.21:8001"}
            {:name "direct" :mode :dsr :listen {:interfaces ["eth0"] :address "198.51.100.80" :port 8001} :default-target "192.0.2.22:8001"}
            """;

    /**
     * {@link #PROXIES} and three more proxies, all with an idle timeout of 2 s. The proxy "kept" lets idle connections
     * time out silently. The others reset them.
     */
    private static final String RESETTING_IDLE =
            (PROXIES + """
            {:name "across" :mode :full-nat :listen {:address "2001:db8::80" :port 8004} :default-target "192.0.2.21:8001"}
            {:name "single" :mode :full-nat :listen {:address "192.0.2.80" :port 8005} :when-no-target :reject
             :default-target {:ip "192.0.2.21" :port 8005 :max-connections 1}}
            """).replace(":listen", ":connection-timeout-sec 2 :on-idle :reset :listen") + """
            {:name "kept" :mode :full-nat :connection-timeout-sec 2 :listen {:address "192.0.2.80" :port 8006} :default-target "192.0.2.21:8001"}
            """;

    private final Lab lab = new Lab();
    private final Switch lan = new Switch(lab);
    private final Host client = clientBehindMasquerade();
    private final Host server = server("web", 21);
    private final Host direct = server("direct", 22);
    private final Host balancer = dualStackHost("lb", 1);
    private final Weir weir = new Weir(balancer, "lb");

    @BeforeAll
    void build() {
        server.route("192.0.2.254/32", "192.0.2.1");
        direct.address("lo", "198.51.100.80/32");
        balancer.address("eth0", "192.0.2.80/32", "2001:db8::80/128");
        Backend.start(server, "single", 8005);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private void configure(String proxies, String xdpMode) {
        weir.runOrReconfigure(
                "{:proxies [%s] :settings {:pin-path \"%s\" :xdp-mode :%s :max-connections 2000 :admin-api {:enabled true}}}"
                        .formatted(proxies, weir.pins(), xdpMode));
    }

    /** Also checks that a reset connection no longer counts towards its target's connection limit. */
    @ParameterizedTest
    @ValueSource(strings = {"generic", "tc"})
    @Order(1)
    void the_idle_timeout_resets_both_ends_of_an_idle_connection(String xdpMode) throws IOException {
        configure(RESETTING_IDLE, xdpMode);
        assertThat(weir.attachedAs("eth0")).isEqualTo(xdpMode);
        Console console = new Console(balancer);
        String explain = "explain?client=192.0.2.254&vip=192.0.2.80:";
        assertThat(console.get(explain + 8001).toString()).contains("both ends are reset after 2 s");
        assertThat(console.get(explain + 8006).toString())
                .contains("the target sees")
                .doesNotContain("reset");
        // These two connections must survive: "kept" uses a proxy without idle resets, and "active" keeps sending. The
        // test then opens idle connections, and waits until Weir has reset them. Because "kept" and "active" are older,
        // a wrong timeout would have hit them by then too.
        try (Conversation kept = Conversation.tcp(client, "192.0.2.80", 8006);
                Conversation active = Conversation.tcp(client, "192.0.2.80", 8001)) {
            kept.seen();
            long began = System.nanoTime();
            connectToTranslatingProxies();
            lab.closes(Conversation.tcp(client, "198.51.100.80", 8001)).seen();
            lab.closes(Conversation.tcp(client, "2001:db8::80", 8004)).seen();
            Conversation idle = lab.closes(Conversation.tcp(client, "192.0.2.80", 8005));
            idle.seen();
            assertThatThrownBy(() -> Conversation.tcp(client, "192.0.2.80", 8005))
                    .isInstanceOf(ConnectException.class);

            Await.until("only the active and the kept connection are left", () -> {
                assertThatCode(active::seen).doesNotThrowAnyException();
                return client.established() == 2 && server.established() == 2 && direct.established() == 0;
            });

            assertThat(Duration.ofNanos(System.nanoTime() - began)).isGreaterThan(Duration.ofSeconds(2));
            assertThatThrownBy(idle::seen).hasMessageContaining("reset");
            assertThat(List.of(kept.seen().server(), active.seen().server())).containsOnly("web");
            try (Conversation next = Conversation.tcp(client, "192.0.2.80", 8005)) {
                assertThat(next.seen().server()).isEqualTo("single");
            }
        }
        Await.until("the server has closed its ends", () -> server.established() == 0);
    }

    /**
     * To reset an idle connection, Weir needs its sequence numbers, so it sends a keepalive probe to the client and to
     * the server. One answer is enough to build both RSTs.
     *
     * @param answering the end that answers the probe; the test drops the other end's packets
     */
    @ParameterizedTest
    @CsvSource({"generic, client", "tc, server"})
    @Order(2)
    void a_packet_trace_shows_the_rsts_sent_to_both_ends_of_an_idle_connection(String xdpMode, String answering)
            throws IOException {
        configure(PROXIES, xdpMode);
        boolean isClient = answering.equals("client");
        Host silent = isClient ? server : client;
        Program trace = weir.trace("--target", "192.0.2.21:8001");
        Conversation idle = lab.closes(Conversation.tcp(client, "192.0.2.80", 8001));
        String source = "192.0.2.80:" + idle.seen().client().getPort();
        String request = " > 192.0.2.80:8001 ";
        String reply = "192.0.2.21:8001 > " + source;
        try {
            silent.run("nft 'add table inet mute; add chain inet mute out { type filter hook output priority 0; };"
                    + " add rule inet mute out meta l4proto tcp drop'");
            configure(RESETTING_IDLE, xdpMode);

            String toClient = "=> 192.0.2.80:8001 > 192.0.2.254:";
            String toServer = "=> " + source + " > 192.0.2.21:8001";
            assertThat(trace.await(line -> line.endsWith("(ended)")))
                    .containsSubsequence(" full ", isClient ? request : reply, isClient ? toClient : toServer, "[R]");
            assertThat(trace.await(line -> line.contains("[R") && line.endsWith(" forwarded")))
                    .containsSubsequence(" full ", isClient ? request : reply, isClient ? toServer : toClient);
            Await.until("both ends are reset", () -> client.established() + server.established() == 0);
        } finally {
            silent.run("nft delete table inet mute");
            trace.stop();
        }
    }

    /** Runs last, because it disconnects the client. */
    @Test
    @Order(3)
    void terminating_a_connection_sends_an_rst_to_each_reachable_end() throws IOException {
        configure(PROXIES, "auto");
        Console console = new Console(balancer);

        connectToTranslatingProxies();
        lab.closes(Conversation.tcp(client, "198.51.100.80", 8001)).seen();
        Await.until("the servers have all connections", () -> server.established() == 4 && direct.established() == 1);
        console.put("health/full/192.0.2.21:8001", "{\"status\":\"unhealthy\"}");
        Await.until(
                "a failed target's connection is reset", () -> server.established() + client.established() == 3 + 4);
        console.delete("connections?protocol=tcp");
        Await.until(
                "all connections are reset",
                () -> client.established() + server.established() + direct.established() == 0);

        console.put("health/full/192.0.2.21:8001", "{\"status\":\"healthy\"}");
        connectToTranslatingProxies();
        Await.until("the server has all connections", () -> server.established() == 4);
        client.run("ip link set eth0 down");
        console.delete("connections?protocol=tcp");
        Await.until("the server's ends are reset without the client", () -> server.established() == 0);
        assertThat(client.established()).isEqualTo(4);
    }

    private void connectToTranslatingProxies() throws IOException {
        lab.closes(Conversation.tcp(client, "2001:db8::80", 8001)).seen();
        for (int port : List.of(8001, 8002, 8003)) {
            lab.closes(Conversation.tcp(client, "192.0.2.80", port)).exchange("hello");
        }
    }

    private Host clientBehindMasquerade() {
        Host router = dualStackHost("router", 254);
        Host host = lab.host("client");
        lab.link(router, "inside", host, "eth0");
        router.address("inside", "10.9.0.1/24", "fd09::1/64");
        host.address("eth0", "10.9.0.2/24", "fd09::2/64");
        host.defaultRoute("10.9.0.1", "fd09::1");
        router.forward();
        router.route("198.51.100.80/32", "192.0.2.1");
        router.run("nft 'add table inet t; add chain inet t out { type nat hook postrouting priority srcnat; };"
                + " add rule inet t out oifname eth0 meta l4proto tcp masquerade'");
        return host;
    }

    private Host server(String role, int number) {
        Host host = dualStackHost(role, number);
        host.run("nft 'add table inet t; add chain inet t in { type filter hook input priority 0; };"
                + " add rule inet t in meta l4proto tcp ct state invalid drop'");
        Backend.start(host, role, 8001);
        return host;
    }

    private Host dualStackHost(String role, int number) {
        Host host = lab.host(role);
        lan.connect(host, new Office.At("192.0.2." + number, "2001:db8::" + number));
        return host;
    }
}
