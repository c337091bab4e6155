// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the load balancing options, with one proxy for each option. Each proxy uses its own port, both on the VIP and
 * on the three servers.
 */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PoolTest {

    private static final String PROXIES = """
            {:name "turns" :listen {:address "192.0.2.80" :port 8001} :algorithm :round-robin :default-target ["10.80.1.2:8001" "10.80.2.2:8001"]}
            {:name "least" :listen {:address "192.0.2.80" :port 8002} :algorithm :least-connections
             :default-target [{:ip "10.80.1.2" :port 8002 :weight 3 :max-connections 999} {:ip "10.80.2.2" :port 8002 :weight 1}]}
            {:name "nat" :listen {:address "192.0.2.80" :port 8003} :retries 2 :default-target THREE}
            {:name "full-nat" :listen {:address "192.0.2.80" :port 8004} :retries 2 :mode :full-nat :default-target THREE}
            {:name "by-name" :listen {:address "192.0.2.80" :port 8005} :retries 2 :default-target THREE
             :sni-routes [{:sni-hostname "a.test" :target "10.80.1.2:443"}]}
            {:name "db" :listen {:address "192.0.2.80" :port 8006} :failback false :on-unhealthy :reset :notify "note"
             :health-check {:interval-ms 1000 :timeout-ms 3000 :healthy-threshold 1 :unhealthy-threshold 1}
             :default-target [{:ip "10.80.1.2" :port 8006 :name "primary"} {:ip "10.80.2.2" :port 8006 :backup true}]}
            {:name "control" :listen {:address "192.0.2.80" :port 8007} :algorithm :round-robin :session-persistence {:group "ftp"}
             :default-target ["10.80.1.2:8007" "10.80.2.2:8007"]}
            {:name "data" :listen {:address "192.0.2.80" :ports ["8020-8029"]} :algorithm :round-robin :session-persistence {:group "ftp"}
             :default-target ["10.80.2.2" "10.80.1.2"]}
            {:name "small" :listen {:address "192.0.2.80" :port 8009} :when-no-target :reject :connection-timeout-sec 1
             :default-target [{:ip "10.80.1.2" :port 8009 :max-connections 2} {:ip "10.80.2.2" :port 8009 :max-connections 1}]}
            {:name "closed" :listen {:address "192.0.2.80" :port 8010} :deny {:file "DENIED"} :default-target "10.80.1.2:8010"}
            {:name "own" :listen {:port 8011} :default-target ["10.80.1.2:8011" "10.80.3.2:8011"]}
            """;

    private static final int LARGE_DENY_LIST_SIZE = 100_000;

    private static Site site;
    private static Weir weir;
    private static LabAdminClient console;
    private static Program node;

    @BeforeAll
    static void start() {
        site = Site.twoArm(3, Site.Frames.NO_OFFLOADS);
        weir = new Weir(site.balancer(), "weir");
        console = new LabAdminClient(site.balancer());
        startServers(8006, 1, 2);
        site.client().address("eth0", "192.0.2.11/24");
        writeDenyList(LARGE_DENY_LIST_SIZE, "192.0.2.11");
        startNode();
    }

    private static void startNode() {
        String proxies = PROXIES.replace("DENIED", site.lab().file("denied").toString())
                .lines()
                .map(line -> line.replace(
                        "THREE",
                        "[\"10.80.1.2:P\" \"10.80.2.2:P\" \"10.80.3.2:P\"]"
                                .replace("P", line.replaceAll(".*:port (\\d+).*", "$1"))))
                .collect(Collectors.joining("\n"));
        node = weir.launch("""
                {:proxies [%s]
                 :settings {:pin-path "%s" :xdp-mode :native :admin-api {:enabled true} :recovery-step-sec 0
                            :commands {"note" ["/bin/sh" "-c" "echo $WEIR_PROXY $WEIR_TARGET $WEIR_STATUS >>%s"]}}}
                """.formatted(proxies, weir.pinPath(), site.lab().write("notes", "")));
        node.awaitLine(line -> line.contains(" ready: "));
    }

    private static void writeDenyList(int prefixes, String client) {
        site.lab()
                .write(
                        "denied",
                        IntStream.range(0, prefixes)
                                .mapToObj(n -> (20 + (n >> 16)) + "." + (n >> 8 & 255) + "." + (n & 255) + ".0/24\n")
                                .collect(Collectors.joining("", "# scanners\n", client + "\n")));
    }

    @AfterAll
    static void stop() {
        site.close();
    }

    @Test
    @Order(5)
    void round_robin_splits_ten_connections_evenly_between_two_targets() {
        startServers(8001, 1, 2);
        assertThat(Stream.generate(() -> respondingServer(8001)).limit(10).collect(Collectors.joining(" ")))
                .isEqualTo("web1 web2 ".repeat(5).strip());
    }

    @Test
    @Order(6)
    void the_least_connections_algorithm_sends_all_new_connections_to_an_idle_target() {
        startServers(8002, 1, 2);
        Map<String, List<EchoClient>> byServer = openByServer(8002, 200);
        assertThat(byServer.get("web1").size())
                .as("split by weight, within 1 because two CPUs can choose concurrently")
                .isBetween(149, 151);

        byServer.get("web1").forEach(EchoClient::close);
        Await.until("web1 has no connections", () -> healthReason("least", 1).contains("; 0 of 999 connections"));
        assertThat(openByServer(8002, 100)).containsOnlyKeys("web1");
    }

    @ParameterizedTest
    @ValueSource(ints = {8003, 8004, 8005})
    @Order(3)
    void retries_hide_a_dead_server_from_clients_even_if_there_are_no_health_checks(int port) {
        List<Backend> servers = startServers(port, 1, 2, 3);
        assertThat(respondingServers(port, 60)).containsOnly("web1", "web2", "web3");

        servers.get(1).close();
        assertThat(respondingServers(port, 300)).containsOnly("web1", "web3");

        site.serverHost(3)
                .run(
                        "nft 'add table inet t%d; add chain inet t%1$d in { type filter hook input priority 0; }; add rule inet t%1$d in tcp dport %1$d drop'"
                                .formatted(port));
        assertThat(respondingServers(port, 8)).containsOnly("web1");
    }

    @Test
    @Order(9)
    void without_failback_a_backup_server_keeps_serving_after_the_primary_recovers() throws IOException {
        assertThat(healthReason("db", 2)).isEqualTo("backup, standing by");
        try (SocketChannel idleChannel =
                site.client().in(() -> SocketChannel.open(new InetSocketAddress(Site.VIP_V4, 8006)))) {
            site.serverHost(1)
                    .run(
                            "nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; }; add rule inet cut in tcp dport 8006 drop'");
            idleChannel.socket().setSoTimeout((int) Await.DEFAULT_TIMEOUT.toMillis());
            assertThatThrownBy(() -> idleChannel.socket().getInputStream().read())
                    .hasMessage("Connection reset");
        }
        assertThat(respondingServer(8006)).isEqualTo("web2");

        site.serverHost(1).run("nft delete table inet cut");
        Await.until(
                "the notify command has run for both changes",
                () -> site.balancer()
                        .run("cat " + site.lab().file("notes"))
                        .lines()
                        .toList()
                        .equals(List.of("db 10.80.1.2:8006 unhealthy", "db 10.80.1.2:8006 healthy")));
        assertThat(healthReason("db", 1)).startsWith("replaced by a backup");
        assertThat(respondingServer(8006)).isEqualTo("web2");

        assertThat(command("undrain", "primary")).anyMatch(line -> line.contains("10.80.1.2:8006"));
        assertThat(respondingServer(8006)).isEqualTo("web1");
    }

    @Test
    @Order(1)
    void a_persistence_entry_keeps_a_client_on_its_server_until_the_entry_is_cleared() {
        List.of(8007, 8020, 8029).forEach(port -> startServers(port, 1, 2));
        assertThat(respondingServer(8007)).isEqualTo("web1");
        console.post("drains", "{\"proxy\":\"control\",\"target\":\"10.80.1.2\"}");
        console.post("drains", "{\"proxy\":\"data\",\"target\":\"10.80.1.2\"}");
        node.kill();
        startNode();

        assertDenied("192.0.2.11");
        assertThat(Stream.of(8007, 8020, 8029, 8007).map(PoolTest::respondingServer))
                .containsOnly("web1");
        assertThat(healthReason("control", 1)).contains("keeps its stored clients");
        // Accept any of the three ports. The output shows the port of the client's latest connection, but the
        // connections may have equal timestamps.
        assertThat(command("persistence"))
                .anyMatch(line -> line.matches("ftp +192.0.2.10/32 +10.80.1.2:80(07|20|29) .*"));

        assertThat(console.delete("persistence?server=10.80.1.2")
                        .path("cleared")
                        .asInt())
                .isOne();
        assertThat(Stream.of(8020, 8007).map(PoolTest::respondingServer)).containsOnly("web2");
    }

    @Test
    @Order(7)
    void a_target_at_its_connection_limit_gets_no_new_connections() throws IOException {
        startServers(8009, 1, 2);
        List<EchoClient> connections = List.of(open(8009), open(8009), open(8009));
        assertThat(connections.stream().map(PoolTest::server)).containsExactlyInAnyOrder("web1", "web1", "web2");
        for (EchoClient idle : connections) {
            String explainPath = "explain?client=%s:%d&vip=%s:8009"
                    .formatted(Site.CLIENT_V4, idle.local().getPort(), Site.VIP_V4);
            Await.until(
                    "the flow is silent",
                    () -> console.get(explainPath).path("state").asText().equals("silent"));
        }
        assertThat(console.get("connections/count?proxy=small").path("count").asInt())
                .isEqualTo(3);
        assertThatThrownBy(() -> open(8009)).isInstanceOf(ConnectException.class);
        assertThat(healthReason("small", 1)).contains("full: 2 of 2 connections");

        String freedServer = server(connections.getFirst());
        connections.getFirst().close();
        Await.until(
                "the target is below its limit",
                () -> !healthReason("small", freedServer.equals("web1") ? 1 : 2).contains("full"));
        assertThat(respondingServer(8009)).isEqualTo(freedServer);
    }

    /** Runs early to speed up the other tests: its last step replaces the huge deny list with a short one. */
    @Test
    @Order(2)
    void a_deny_list_of_100000_prefixes_blocks_clients_and_can_be_reloaded() throws IOException {
        startServers(8010, 1);
        InetAddress otherClient = InetAddress.ofLiteral("192.0.2.11");
        assertDenied("192.0.2.11");
        EchoClient established = open(8010);

        writeDenyList(LARGE_DENY_LIST_SIZE, Site.CLIENT_V4);
        console.post("reload", "");
        assertThat(server(site.lab().autoClose(EchoClient.tcp(site.client(), otherClient, Site.VIP_V4, 8010, 5000))))
                .isEqualTo("web1");
        assertThat(server(established)).isEqualTo("web1");
        assertDenied(Site.CLIENT_V4);

        writeDenyList(10, "192.0.2.11");
        console.post("reload", "");
        assertThat(respondingServer(8010)).isEqualTo("web1");
    }

    private static void assertDenied(String client) {
        assertThatThrownBy(() -> EchoClient.tcp(site.client(), InetAddress.ofLiteral(client), Site.VIP_V4, 8010, 200))
                .isInstanceOf(SocketTimeoutException.class);
    }

    @Test
    @Order(8)
    void a_wildcard_listener_balances_only_connections_that_are_addressed_to_this_host() {
        startServers(8011, 1, 3);
        assertThat(ParallelClients.countByServer(40, () -> EchoClient.tcp(site.client(), "192.0.2.1", 8011)))
                .containsOnlyKeys("web1", "web3");
        assertThat(ParallelClients.countByServer(20, () -> EchoClient.tcp(site.client(), "10.80.3.2", 8011)))
                .as("transit traffic")
                .containsOnlyKeys("web3");

        command("drain", "10.80.3.2");
        assertThat(respondingServers(8011, 40)).containsOnly("web1");
        assertThat(healthReason("nat", 3)).startsWith("drained");
        console.delete("drains/10.80.3.2");
        assertThat(respondingServers(8011, 40)).containsOnly("web1", "web3");
    }

    @Test
    @Order(4)
    void the_admin_api_can_add_a_proxy_but_refuses_file_paths_and_commands() throws IOException {
        startServers(8012, 1, 2);
        String proxy = """
    {"name": "added", "listen": {"addresses": ["192.0.2.80", "2001:db8::80"], "port": 8012}, "on-unhealthy": "reset",
     "default-target": ["10.80.1.2:8012", "[fd80:2::2]:8012"]%s}""";
        assertThatThrownBy(() -> console.post("proxies", proxy.formatted(", \"deny\": {\"file\": \"/etc/hosts\"}")))
                .hasMessageContaining("422");
        assertThatThrownBy(() -> console.post(
                        "config", "{\"proxies\": [], \"settings\": {\"commands\": {\"x\": [\"/bin/true\"]}}}"))
                .hasMessageContaining("422");
        console.post("proxies", proxy.formatted(""));
        EchoClient ipv6 = site.lab().autoClose(EchoClient.tcp(site.client(), Site.VIP_V6, 8012));
        EchoClient ipv4 = open(8012);
        assertThat(List.of(server(ipv4), server(ipv6))).containsExactly("web1", "web2");

        console.put("proxies/added/targets", "[\"10.80.2.2:8012\", \"[fd80:2::2]:8012\"]");
        Await.until(
                "one connection is left",
                () -> console.get("connections/count?proxy=added&state=established")
                                .path("count")
                                .asInt()
                        == 1);
        assertThatThrownBy(ipv4::requestDetails).isInstanceOf(IOException.class);
        assertThat(server(ipv6)).isEqualTo("web2");
        console.delete("proxies/added");
    }

    private static List<Backend> startServers(int port, int... servers) {
        return IntStream.of(servers)
                .mapToObj(number -> Backend.start(site.serverHost(number), Site.serverName(number), port))
                .toList();
    }

    private static EchoClient open(int port) throws IOException {
        return site.lab().autoClose(EchoClient.tcp(site.client(), Site.VIP_V4, port));
    }

    private static String server(EchoClient connection) {
        try {
            return connection.requestDetails().server();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String respondingServer(int port) {
        return respondingServers(port, 1).getFirst();
    }

    private static List<String> respondingServers(int port, int connections) {
        return ParallelClients.repeat(connections, () -> {
            try (EchoClient connection = EchoClient.tcp(site.client(), Site.VIP_V4, port)) {
                return server(connection);
            }
        });
    }

    /** Opens connections, leaves them open, and groups them by server. */
    private static Map<String, List<EchoClient>> openByServer(int port, int connections) {
        List<EchoClient> opened =
                ParallelClients.open(connections, () -> EchoClient.tcp(site.client(), Site.VIP_V4, port));
        opened.forEach(site.lab()::autoClose);
        return opened.stream().collect(Collectors.groupingBy(PoolTest::server));
    }

    private static String healthReason(String proxy, int number) {
        return console.get("health/" + proxy)
                .path("targets")
                .path(number - 1)
                .path("reason")
                .asText();
    }

    private static List<String> command(String... arguments) {
        Program.Exit exit = weir.command(arguments);
        assertThat(exit.status()).as("%s", exit).isZero();
        return exit.output();
    }
}
