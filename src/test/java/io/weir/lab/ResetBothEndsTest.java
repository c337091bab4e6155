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
import java.util.Map;
import java.util.TreeMap;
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

    /** These proxies reset a connection after 2 idle seconds, except for the proxy named "kept". */
    private static final String IDLE_RESET_PROXIES =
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
    private final Host server = addServer("web", 21);
    private final Host dsrServer = addServer("direct", 22);
    private final Host balancer = dualStackHost("lb", 1);
    private final Weir weir = new Weir(balancer, "lb");

    @BeforeAll
    void build() {
        server.route("192.0.2.254/32", "192.0.2.1");
        dsrServer.address("lo", "198.51.100.80/32");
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
                        .formatted(proxies, weir.pinPath(), xdpMode));
    }

    /** Also checks that resetting a connection makes room for a new connection under the target's limit. */
    @ParameterizedTest
    @ValueSource(strings = {"generic", "tc"})
    @Order(1)
    void the_idle_timeout_resets_both_ends_of_an_idle_connection(String xdpMode) throws IOException {
        configure(IDLE_RESET_PROXIES, xdpMode);
        assertThat(weir.attachMode("eth0")).isEqualTo(xdpMode);
        LabAdminClient console = new LabAdminClient(balancer);
        String explainPath = "explain?client=192.0.2.254&vip=192.0.2.80:";
        assertThat(console.get(explainPath + 8001).toString()).contains("both ends are reset after 2 s");
        assertThat(console.get(explainPath + 8006).toString())
                .contains("the target sees")
                .doesNotContain("reset");
        // Weir must leave these two connections alone. The first uses a proxy that does not reset idle connections, and
        // the second is never idle.
        try (EchoClient kept = EchoClient.tcp(client, "192.0.2.80", 8006);
                EchoClient active = EchoClient.tcp(client, "192.0.2.80", 8001)) {
            kept.requestDetails();
            long startNanos = System.nanoTime();
            connectToTranslatingProxies();
            lab.autoClose(EchoClient.tcp(client, "198.51.100.80", 8001)).requestDetails();
            lab.autoClose(EchoClient.tcp(client, "2001:db8::80", 8004)).requestDetails();
            EchoClient idle = lab.autoClose(EchoClient.tcp(client, "192.0.2.80", 8005));
            idle.requestDetails();
            assertThatThrownBy(() -> EchoClient.tcp(client, "192.0.2.80", 8005)).isInstanceOf(ConnectException.class);

            Await.until("only the active and the kept connection are left", () -> {
                assertThatCode(active::requestDetails).doesNotThrowAnyException();
                return client.establishedCount() == 2
                        && server.establishedCount() == 2
                        && dsrServer.establishedCount() == 0;
            });

            assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(Duration.ofSeconds(2));
            assertThatThrownBy(idle::requestDetails).hasMessageContaining("reset");
            assertThat(List.of(
                            kept.requestDetails().server(),
                            active.requestDetails().server()))
                    .containsOnly("web");
            try (EchoClient next = EchoClient.tcp(client, "192.0.2.80", 8005)) {
                assertThat(next.requestDetails().server()).isEqualTo("single");
            }
        }
        Await.until("the server has closed its ends", () -> server.establishedCount() == 0);
    }

    /**
     * An RST is accepted only with the right sequence number. Weir learns the numbers by sending keepalive probes to
     * client and server. Here only {@code respondingEnd} answers, which must be enough to reset both ends.
     */
    @ParameterizedTest
    @CsvSource({"generic, client", "tc, server"})
    @Order(2)
    void a_trace_shows_both_rsts_when_a_connection_times_out(String xdpMode, String respondingEnd) throws IOException {
        configure(PROXIES, xdpMode);
        boolean isClient = respondingEnd.equals("client");
        Host mutedHost = isClient ? server : client;
        Program trace = weir.trace("--target", "192.0.2.21:8001");
        EchoClient idle = lab.autoClose(EchoClient.tcp(client, "192.0.2.80", 8001));
        String source = "192.0.2.80:" + idle.requestDetails().client().getPort();
        String request = " > 192.0.2.80:8001 ";
        String reply = "192.0.2.21:8001 > " + source;
        try {
            mutedHost.run("nft 'add table inet mute; add chain inet mute out { type filter hook output priority 0; };"
                    + " add rule inet mute out meta l4proto tcp drop'");
            configure(IDLE_RESET_PROXIES, xdpMode);

            String toClient = "=> 192.0.2.80:8001 > 192.0.2.254:";
            String toServer = "=> " + source + " > 192.0.2.21:8001";
            assertThat(trace.awaitLine(line -> line.endsWith("(ended)")))
                    .containsSubsequence(" full ", isClient ? request : reply, isClient ? toClient : toServer, "[R]");
            assertThat(trace.awaitLine(line -> line.contains("[R") && line.endsWith(" forwarded")))
                    .containsSubsequence(" full ", isClient ? request : reply, isClient ? toServer : toClient);
            Await.until("both ends are reset", () -> client.establishedCount() + server.establishedCount() == 0);
        } finally {
            mutedHost.run("nft delete table inet mute");
            trace.stop();
        }
    }

    @Test
    @Order(3)
    void a_restart_keeps_the_connections_of_a_failed_target_that_serves_as_the_last_resort() throws IOException {
        String proxies = """
                {:name "last" :listen {:address "192.0.2.80" :port 8007} :on-unhealthy :reset :default-target "192.0.2.21:8001"
                 :health-check {:port 8009 :interval-ms 1000 :unhealthy-threshold 1}}
                {:name "other" :listen {:address "192.0.2.80" :port 8008} :on-unhealthy :reset
                 :default-target ["192.0.2.21:8005" {:ip "192.0.2.22" :port 8001 :backup true}]}
                """;
        try (Backend _ = Backend.start(server, "check", 8009)) {
            configure(proxies, "auto");
            lab.autoClose(EchoClient.tcp(client, "192.0.2.80", 8007)).requestDetails();
        }
        Await.until("the failure has reset the connection", () -> client.establishedCount() == 0);

        try (EchoClient lastResort = EchoClient.tcp(client, "192.0.2.80", 8007);
                EchoClient other = EchoClient.tcp(client, "192.0.2.80", 8008)) {
            lastResort.requestDetails();
            other.requestDetails();
            weir.stopSharedNode();
            configure(proxies, "auto");
            // The reset of the other connection shows that the new process has looked for failed targets.
            new LabAdminClient(balancer).put("health/other/192.0.2.21:8005", "{\"status\":\"unhealthy\"}");
            Await.until("a connection is reset", () -> client.establishedCount() < 2);

            assertThat(lastResort.requestDetails().server()).isEqualTo("web");
        }
        Await.until("the server has closed its ends", () -> server.establishedCount() == 0);
    }

    /** Each expected reset also shows that the node has scanned its connections since the reload or the restart. */
    @ParameterizedTest
    @CsvSource({"nat, 8011, 8012", "full-nat, 8013, 8014"})
    @Order(4)
    void connections_stay_with_their_proxy_when_two_proxies_swap_ports(String mode, int firstPort, int secondPort)
            throws IOException {
        // Each proxy has its own target, and both use the server "web".
        String template = """
                {:name "blue-%1$s" :mode :%1$s :listen {:address "192.0.2.80" :port %2$d} :on-unhealthy :reset
                 :algorithm :round-robin :default-target ["192.0.2.21:8001" "192.0.2.21:8021"]}
                {:name "green-%1$s" :mode :%1$s :listen {:address "192.0.2.80" :port %3$d} :on-unhealthy :reset
                 :algorithm :round-robin :default-target ["192.0.2.21:8001" "192.0.2.21:8022"]}
                """;
        String swapped = template.formatted(mode, secondPort, firstPort);
        Map<String, EchoClient> open = new TreeMap<>();
        try (Backend _ = Backend.start(server, "blue1", 8021);
                Backend _ = Backend.start(server, "green1", 8022)) {
            configure(template.formatted(mode, firstPort, secondPort), "auto");
            for (int port : List.of(firstPort, firstPort, secondPort, secondPort)) {
                EchoClient connection = lab.autoClose(EchoClient.tcp(client, "192.0.2.80", port));
                String proxy = port == firstPort ? "blue" : "green";
                open.put(proxy + " to " + connection.requestDetails().server(), connection);
            }
            assertThat(open).containsOnlyKeys("blue to web", "blue to blue1", "green to web", "green to green1");

            configure(swapped, "auto");
            assertAllRespond(open);
            assertFailureResetsOnly("blue-" + mode + "/192.0.2.21:8001", "blue to web", open);

            weir.stopSharedNode();
            configure(swapped, "auto");
            assertAllRespond(open);
            assertFailureResetsOnly("green-" + mode + "/192.0.2.21:8022", "green to green1", open);

            try (EchoClient next = EchoClient.tcp(client, "192.0.2.80", secondPort)) {
                assertThat(next.requestDetails().server()).isEqualTo("blue1");
            }
        } finally {
            open.values().forEach(EchoClient::close);
        }
        Await.until("the server has closed its ends", () -> server.establishedCount() == 0);
    }

    /** Forces a target unhealthy, and removes the connection that must be reset from {@code open}. */
    private void assertFailureResetsOnly(String proxyAndTarget, String connectionName, Map<String, EchoClient> open) {
        try (EchoClient failed = open.remove(connectionName)) {
            new LabAdminClient(balancer).put("health/" + proxyAndTarget, "{\"status\":\"unhealthy\"}");
            Await.until(
                    "both ends of a connection are reset",
                    () -> client.establishedCount() <= open.size() && server.establishedCount() <= open.size());
            assertAllRespond(open);
            assertThatThrownBy(failed::requestDetails).hasMessageContaining("reset");
        }
    }

    private static void assertAllRespond(Map<String, EchoClient> connections) {
        connections.forEach((name, connection) ->
                assertThatCode(connection::requestDetails).as(name).doesNotThrowAnyException());
    }

    /** Runs last, because it disconnects the client. */
    @Test
    @Order(5)
    void terminating_a_connection_sends_an_rst_to_each_reachable_end() throws IOException {
        configure(PROXIES, "auto");
        LabAdminClient console = new LabAdminClient(balancer);

        connectToTranslatingProxies();
        lab.autoClose(EchoClient.tcp(client, "198.51.100.80", 8001)).requestDetails();
        Await.until(
                "the servers have all connections",
                () -> server.establishedCount() == 4 && dsrServer.establishedCount() == 1);
        console.put("health/full/192.0.2.21:8001", "{\"status\":\"unhealthy\"}");
        Await.until(
                "a failed target's connection is reset",
                () -> server.establishedCount() + client.establishedCount() == 3 + 4);
        console.delete("connections?protocol=tcp");
        Await.until(
                "all connections are reset",
                () -> client.establishedCount() + server.establishedCount() + dsrServer.establishedCount() == 0);

        console.put("health/full/192.0.2.21:8001", "{\"status\":\"healthy\"}");
        connectToTranslatingProxies();
        Await.until("the server has all connections", () -> server.establishedCount() == 4);
        client.run("ip link set eth0 down");
        console.delete("connections?protocol=tcp");
        Await.until("the server's ends are reset without the client", () -> server.establishedCount() == 0);
        assertThat(client.establishedCount()).isEqualTo(4);
    }

    private void connectToTranslatingProxies() throws IOException {
        lab.autoClose(EchoClient.tcp(client, "2001:db8::80", 8001)).requestDetails();
        for (int port : List.of(8001, 8002, 8003)) {
            lab.autoClose(EchoClient.tcp(client, "192.0.2.80", port)).exchange("hello");
        }
    }

    private Host clientBehindMasquerade() {
        Host router = dualStackHost("router", 254);
        Host host = lab.host("client");
        lab.link(router, "inside", host, "eth0");
        router.address("inside", "10.9.0.1/24", "fd09::1/64");
        host.address("eth0", "10.9.0.2/24", "fd09::2/64");
        host.defaultRoute("10.9.0.1", "fd09::1");
        router.enableForwarding();
        router.route("198.51.100.80/32", "192.0.2.1");
        router.run("nft 'add table inet t; add chain inet t out { type nat hook postrouting priority srcnat; };"
                + " add rule inet t out oifname eth0 meta l4proto tcp masquerade'");
        return host;
    }

    private Host addServer(String role, int number) {
        Host host = dualStackHost(role, number);
        host.run("nft 'add table inet t; add chain inet t in { type filter hook input priority 0; };"
                + " add rule inet t in meta l4proto tcp ct state invalid drop'");
        Backend.start(host, role, 8001);
        return host;
    }

    private Host dualStackHost(String role, int number) {
        Host host = lab.host(role);
        lan.connect(host, new OfficeNetwork.DualStack("192.0.2." + number, "2001:db8::" + number));
        return host;
    }
}
