// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cli.PinnedNode;
import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests how a node diagnoses failed connections. The node has one proxy for each kind of failure. The tests of {@link
 * ExplainCases} and {@link TraceCases} use the same node.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class DiagnosisCases extends ExplainCases {

    private static final String PROXIES = """
            {:name "web" :listen {:addresses ["192.0.2.80" "2001:db8::80"] :port 80} :deny ["192.0.2.11"]
             :default-target [{:ip "10.80.1.2" :port 80 :weight 3} {:ip "10.80.2.2" :port 80 :weight 1} {:ip "fd80:1::2" :port 80 :weight 1}]}
            {:name "closed" :listen {:address "192.0.2.80" :port 81} :default-target "10.80.1.2:81"}
            {:name "lost" :listen {:address "192.0.2.80" :port 82} :default-target "10.80.2.2:82"}
            {:name "forged" :listen {:address "192.0.2.80" :port 83} :default-target "10.80.1.2:83"}
            {:name "small" :listen {:address "192.0.2.80" :port 84} :default-target [{:ip "10.80.1.2" :port 84 :max-connections 1}]}
            {:name "empty" :listen {:address "192.0.2.80" :port 85} :default-target "10.80.1.2:85"}
            {:name "turns" :listen {:address "192.0.2.80" :port 86} :algorithm :round-robin :mode :full-nat :default-target ["10.80.1.2:80" "10.80.2.2:80"]}
            {:name "names" :listen {:address "192.0.2.80" :port 87} :default-target "10.80.1.2:80"
             :sni-routes [{:sni-hostname "*.shop.test" :target "10.80.2.2:80"}]}
            {:name "flooded" :listen {:address "192.0.2.80" :port 88} :allow ["203.0.113.0/24"] :default-target "10.80.1.2:80"}
            {:name "traced" :listen {:address "192.0.2.80" :port 89} :allow ["203.0.113.0/24"] :default-target "10.80.1.2:80"}
            {:name "astray" :listen {:address "192.0.2.80" :port 90} :default-target "10.99.0.2:80"}
            {:name "first" :listen {:address "192.0.2.80" :port 91} :default-target "10.80.1.2:80"}
            {:name "second" :listen {:address "192.0.2.80" :port 92} :default-target "10.80.1.2:80"}
            {:name "either" :listen {:address "192.0.2.80" :port 93} :default-target ["10.80.1.2:80" "10.80.2.2:80"]}
            {:name "strict" :listen {:address "192.0.2.80" :port 94} :default-target "10.80.1.2:80" :when-no-name :reject
             :sni-routes [{:sni-hostname "a.test" :target "10.80.2.2:80"}]}
            {:name "unseen" :listen {:address "192.0.2.80" :port 95} :default-target "10.80.1.2:95"}
            {:name "counted" :listen {:address "192.0.2.80" :port 98} :default-target "10.80.2.2:98"}
            {:name "short" :listen {:address "192.0.2.80" :port 97} :default-target "10.80.2.2:82" :udp-timeout-sec 1}
            {:name "mute-sni" :listen {:address "192.0.2.80" :port 101} :default-target "10.80.1.2:101"
             :sni-routes [{:sni-hostname "a.test" :target "10.80.1.2:101"}]}
            {:name "mute-header" :listen {:address "192.0.2.80" :port 102} :default-target "10.80.1.2:101" :proxy-protocol :v2}
            """;

    private final ControlSite shared;
    private final Site site;
    private final Weir weir;
    private final LabAdminClient api;
    private final Lab.Checkpoint checkpoint;

    DiagnosisCases(ControlSite shared) {
        super(shared.site(), shared.weir(), shared.api());
        this.shared = shared;
        this.site = shared.site();
        this.weir = shared.weir();
        this.api = shared.api();
        this.checkpoint = site.lab().checkpoint();
    }

    @BeforeAll
    void configure() {
        site.client().address("eth0", OTHER_CLIENT + "/24", "192.0.2.12/24", "192.0.2.13/24");
        List.of(80, 83, 84).forEach(port -> Backend.start(site.serverHost(1), "web1", port));
        List.of(80, 82, 98).forEach(port -> Backend.start(site.serverHost(2), "web2", port));
        site.switchMode(XdpMode.NATIVE, () -> weir.reconfigure(configurationFor("native")));
    }

    @Override
    String configurationFor(String mode) {
        return """
                {:proxies [%s]
                 :settings {:pin-path "%s" :xdp-mode :%s :admin-api {:enabled true} :syn-timeout-sec 1 :vrrp-notify-fifo "%s"
                            :closing-timeout-sec 600 :access-log {:enabled true :path "%s"}}}
                """.formatted(
                        PROXIES,
                        weir.pinPath(),
                        mode,
                        site.lab().file("vrrp"),
                        site.lab().file("access.log"));
    }

    @AfterAll
    void restoreSite() {
        site.client().run("nft 'add table inet deaf; delete table inet deaf'");
        site.serverHost(2).ip("route flush type unreachable");
        List.of(OTHER_CLIENT, "192.0.2.12", "192.0.2.13")
                .forEach(address -> site.client().ip("address delete " + address + "/24 dev eth0"));
        site.lab().keepOnRollback(shared.node());
        site.lab().rollBack(checkpoint);
        site.switchMode(XdpMode.AUTO, () -> shared.withNewService(1, "", ""));
    }

    /** Also checks that {@code weir connections --failed} lists the failed connections. */
    @Test
    @Order(8)
    void each_kind_of_connection_failure_is_counted_and_logged() throws IOException {
        site.serverHost(2).run("ip route add unreachable 192.0.2.12");
        site.client()
                .run(
                        "nft 'add table inet deaf; add chain inet deaf in { type filter hook input priority 0; }; add rule inet deaf in tcp sport 83 drop'");
        api.post("drains", "{\"proxy\":\"empty\",\"target\":\"10.80.1.2:85\"}");
        site.lab().autoClose(EchoClient.tcp(site.client(), Site.VIP_V4, 84)).request();

        assertConnectFails(OTHER_CLIENT, 80);
        assertConnectFails("192.0.2.12", 82);
        List.of(81, 83, 84, 85, 90).forEach(port -> assertConnectFails(Site.CLIENT_V4, port));

        List<String> expected = List.of(
                "astray 10.99.0.2:80 no_target 1",
                "closed 10.80.1.2:81 refused 1",
                "empty - no_target 1",
                "forged 10.80.1.2:83 incomplete 1",
                "lost 10.80.2.2:82 unanswered 1",
                "small - limited 1",
                "web - denied 1");
        Await.until("the handshakes have timed out", () -> failureCounts().size() == expected.size());
        assertThat(failureCounts()).isEqualTo(expected);
        assertThat(weir.startCommand("status").awaitSuccess())
                .anyMatch(line -> line.matches("lost +10.80.2.2:82 +unanswered +1"));
        assertThat(weir.startCommand("connections", "--failed", "--client", "192.0.2.12")
                        .awaitSuccess())
                .hasSize(4)
                .anyMatch(
                        line -> line.matches(".* tcp +192.0.2.12:\\d+ +192.0.2.80:82 +lost +10.80.2.2:82 +unanswered"))
                .anyMatch(line -> line.contains("has no route back"));
        assertThat(explain("192.0.2.12", "82").path("steps").toString())
                .contains("1 connection of this client unanswered at 10.80.2.2:82");
        assertThat(explain(OTHER_CLIENT, "80").path("steps").toString())
                .contains("1 connection of this client denied: ");
        for (String count : expected) {
            String[] fields = count.split(" ");
            Await.until(
                    count + " is logged",
                    () -> accessLogLines()
                            .anyMatch(line -> line.contains("\"proxy\":\"" + fields[0] + "\"")
                                    && line.contains("\"ended\":\"" + fields[2] + "\"")));
        }
    }

    @Test
    @Order(1)
    void a_restarted_node_logs_the_connections_that_failed_or_ended_during_its_downtime() throws IOException {
        shared.node().kill();
        assertConnectFails(Site.CLIENT_V4, 95);
        EchoClient udp = site.lab().autoClose(EchoClient.udp(site.client(), Site.VIP_V4, 97));
        udp.request();
        udp.request();
        Await.until(
                "the UDP flow has expired",
                () -> weir.runInProcess(PinnedNode::status).targets().stream()
                        .anyMatch(target -> target.targetId().equals("10.80.2.2:82")
                                && target.opened() == 1
                                && target.volume().active() == 0));
        assertThat(weir.status().path("targets"))
                .anyMatch(target -> target.path("target-id").asText().equals("10.80.2.2:82")
                        && target.path("opened").asInt() == 1
                        && target.at("/volume/active").asInt() == 0);
        shared.startNode(configurationFor("native"));

        assertThat(api.get("connections/failed?proxy=unseen").findValuesAsText("failure"))
                .containsExactly("refused");
        for (String regex : List.of("\"unseen\".*\"refused\"", "\"short\".*\"timeout\"")) {
            Await.until(
                    regex + " is logged",
                    () -> accessLogLines().anyMatch(Pattern.compile(regex).asPredicate()));
        }
    }

    @Test
    @Order(10)
    void closed_connections_in_the_flow_table_do_not_count_as_open() throws IOException {
        site.lab().autoClose(EchoClient.tcp(site.client(), Site.VIP_V4, 98)).request();
        try (EchoClient shortLived = EchoClient.tcp(site.client(), Site.VIP_V4, 98)) {
            shortLived.request();
        }

        Await.until(
                "one of the two connections counts as open",
                () -> api.get("traffic")
                        .path("targets")
                        .valueStream()
                        .anyMatch(row -> row.path("proxy-name").asText().equals("counted")
                                && row.path("opened").asInt() == 2
                                && row.at("/volume/active").asInt() == 1
                                && row.at("/volume/open").asInt() == 1));
    }

    @Test
    @Order(9)
    void during_a_flood_every_failed_connection_is_counted_but_logging_is_rate_limited() {
        int clients = 3000;
        long start = System.nanoTime();
        flood(clients);
        long seconds = 2 + Duration.ofNanos(System.nanoTime() - start).toSeconds();

        Await.until(
                "all failures are counted",
                () -> api.failures("flooded").equals(List.of("flooded - denied " + clients)));
        long omitted = api.get("connections/failed?limit=1").path("omitted").asLong();
        assertThat(clients - omitted)
                .as("logged failures: 100 a second, plus a few from races between CPUs")
                .isBetween(90L, 110 * seconds);
        Await.until(
                "each failure is logged or counted as omitted",
                () -> accessLogLines()
                                        .filter(line -> line.contains("\"flooded\""))
                                        .count()
                                == clients - omitted
                        && accessLogLines()
                                        .filter(line -> line.contains("\"omitted\""))
                                        .mapToLong(line -> Long.parseLong(line.replaceAll(".*:|}", "")))
                                        .sum()
                                == omitted);
    }

    @Test
    @Order(11)
    void an_unresponsive_target_raises_an_alert_even_with_SNI_or_the_PROXY_protocol() throws IOException {
        Host server = site.serverHost(1);
        NamedEchoServer.start(server, "web1", 101);
        server.run("nft 'table inet mute { chain in { type filter hook input priority 0; tcp dport 101 drop; }; }'");
        byte[] hello = EchoConnection.clientHello("a.test", 0);
        Await.until("both proxies are reported", () -> {
            // Connecting succeeds although the server drops the packets, because with SNI routes Weir itself answers
            // the SYN.
            try (EchoConnection connection = EchoConnection.open(site.client(), Site.VIP_V4, 101)) {
                connection.send(hello);
                assertConnectFails(Site.CLIENT_V4, 102);
            } catch (IOException failed) {
                throw new UncheckedIOException(failed);
            }
            return failingProxies().containsAll(List.of("mute-sni", "mute-header"));
        });

        server.run("nft delete table inet mute");
        for (int port : List.of(101, 102)) {
            try (EchoConnection connection = EchoConnection.open(site.client(), Site.VIP_V4, port)) {
                connection.send(hello);
                assertThat(connection.readServerName(new byte[0])).isEqualTo("web1");
            }
        }
        Await.until("neither is reported", () -> failingProxies().stream().noneMatch(name -> name.startsWith("mute")));
    }

    private List<String> failingProxies() {
        return api.get("status")
                .path("outages")
                .valueStream()
                .filter(problem -> problem.path("kind").asText().equals("connections_fail"))
                .map(problem -> problem.path("subject").asText())
                .toList();
    }

    @Test
    @Order(12)
    void the_cli_on_a_vrrp_backup_says_that_the_other_node_has_the_traffic() throws IOException {
        Files.writeString(site.lab().file("vrrp"), "INSTANCE \"clients\" BACKUP 100\n", StandardOpenOption.WRITE);
        Await.until(
                "the node is the backup",
                () -> api.get("status").findValuesAsText("role").contains("backup"));

        // Run "weir top" as a separate process. Inside the test's JVM, it would take over that JVM's terminal.
        for (Program.Exit result : List.of(
                weir.command("connections"),
                weir.start(List.of(), "top", "-n", "1").awaitExit())) {
            assertThat(result.output() + " " + result.errors()).contains("the traffic is on the other node");
        }
        Files.writeString(site.lab().file("vrrp"), "INSTANCE \"clients\" MASTER 100\n", StandardOpenOption.WRITE);
    }

    /** Sends {@code ports} datagrams, each from a different client port. */
    private void flood(int ports) {
        site.client().in(() -> {
            for (int port = 2000; port < 2000 + ports; port++) {
                try (DatagramSocket socket = new DatagramSocket(port)) {
                    socket.send(new DatagramPacket(new byte[1], 1, new InetSocketAddress(Site.VIP_V4, 88)));
                }
            }
            return null;
        });
    }

    private void assertConnectFails(String client, int port) {
        assertThatThrownBy(() -> EchoClient.tcp(site.client(), InetAddress.ofLiteral(client), Site.VIP_V4, port, 200))
                .isInstanceOf(IOException.class);
    }

    /** Returns the failure counts, excluding the proxies "flooded" and "unseen", which other tests use. */
    private List<String> failureCounts() {
        return api.failures("(?!flooded|unseen).*");
    }

    private Stream<String> accessLogLines() {
        return site.lab().read("access.log").lines();
    }
}
