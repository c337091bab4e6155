package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests a cluster of two nodes on one switch. There is no VRRP: the test simulates a failover by moving the VIP and the
 * servers' gateway address to the other node.
 */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ClusterLabTest {

    private static final String VIP = "192.0.2.80";
    private static final String GATEWAY = "10.80.0.1";
    private static final String SERVER = "10.80.0.11";
    /** The default interval of the full state exchange between nodes. */
    private static final Duration PUSH_PULL_INTERVAL = Duration.ofSeconds(10);

    /** Firewall rules that drop all messages between the nodes. */
    private static final String PARTITION_RULES = """
            table inet silence {
                chain in { type filter hook input priority 0; tcp dport 7946 drop; tcp sport 7946 drop; }
                chain out { type filter hook output priority 0; tcp dport 7946 drop; tcp sport 7946 drop; }
            }""";

    private static Lab lab;
    private static Host client;
    private static Host server;
    private static List<Host> nodes;
    private static List<Program> daemons;
    private static Path keyring;

    @BeforeAll
    static void start() {
        lab = new Lab();
        Host fabric = lab.host("switch");
        fabric.run("ip link add fabric type bridge && ip link set fabric up");
        client = addHost(fabric, "client", "192.0.2.10/24");
        client.defaultRoute("192.0.2.1");
        server = addHost(fabric, "web1", SERVER + "/24");
        server.defaultRoute(GATEWAY);
        nodes = List.of(
                addHost(fabric, "lb1", "192.0.2.1/24", "10.80.0.2/24"),
                addHost(fabric, "lb2", "192.0.2.2/24", "10.80.0.3/24"));
        nodes.forEach(node -> {
            node.enableForwarding();
            node.sysctl("net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.eth0.send_redirects=0");
        });
        Backend.start(server, "web1", 8080);
        assignVip(node(1));
        keyring = writeKeyring();
        List<Program> launched =
                IntStream.of(1, 2).mapToObj(ClusterLabTest::launch).toList();
        launched.forEach(program -> program.awaitLine(line -> line.contains(" ready: ")));
        daemons = new ArrayList<>(launched);
    }

    private static Program launch(int number) {
        return launch(number, config(number));
    }

    private static Program launch(int number, String config) {
        return new Weir(node(number), "lb-" + number).launch(config);
    }

    private static void restart(int number) {
        restart(number, config(number));
    }

    private static void restart(int number, String config) {
        Program program = launch(number, config);
        program.awaitLine(line -> line.contains(" ready: "));
        daemons.set(number - 1, program);
    }

    @AfterAll
    static void stop() {
        if (lab != null) {
            lab.close();
        }
    }

    private static Host addHost(Host fabric, String role, String... addresses) {
        Host host = lab.host(role);
        lab.link(fabric, role, host, "eth0").withoutOffloads();
        fabric.run("ip link set " + role + " master fabric");
        host.address("eth0", addresses);
        return host;
    }

    private static Path writeKeyring() {
        try {
            Path file = lab.write("keyring", "0123456789abcdef".repeat(4) + "\n");
            return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private static String config(int number) {
        return """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "%s" :port 80}
                            :default-target {:ip "%s" :port 8080}}
                           {:name "https" :listen {:interfaces ["eth0"] :address "%1$s" :port 443}
                            :default-target {:ip "%2$s" :port 8443}
                            :sni-routes [{:sni-hostname "a.test" :target {:ip "%2$s" :port 7001}}]}]
                 :settings {:pin-path "%s" :xdp-mode :tc :on-stop :detach :max-connections 2000
                            :closing-timeout-sec 1
                            :admin-api {:enabled true}
                            :cluster {:enabled true :node-id "lb-%d" :bind-address "192.0.2.%4$d"
                                      :seeds ["192.0.2.%d:7946"] :keyring-file "%s"}}}
                """.formatted(VIP, SERVER, lab.pins("lb-" + number), number, 3 - number, keyring);
    }

    private static Host node(int number) {
        return nodes.get(number - 1);
    }

    /** Assigns the VIP and the servers' gateway address to a node, as VRRP would. */
    private static void assignVip(Host node) {
        node.address("eth0", VIP + "/32", GATEWAY + "/24");
        routeThrough(node);
    }

    /** Routes the packets of clients and servers through this node. */
    private static void routeThrough(Host node) {
        String mac = node.run("ip -o link show dev eth0 | sed 's/.*ether \\([^ ]*\\).*/\\1/'")
                .strip();
        client.run("ip neigh replace " + VIP + " lladdr " + mac + " dev eth0");
        server.run("ip neigh replace " + GATEWAY + " lladdr " + mac + " dev eth0");
    }

    private static JsonNode get(int node, String path) {
        return api(node).get(path);
    }

    private static LabAdminClient api(int node) {
        return new LabAdminClient(node(node));
    }

    @Test
    @Order(1)
    void the_nodes_discover_each_other_and_synchronize() {
        for (int number : List.of(1, 2)) {
            awaitPeer(number);
            assertThat(get(number, "cluster/status").path("cluster-size").asInt())
                    .isEqualTo(2);
            Await.until(
                    "the node is ready",
                    () -> node(number)
                            .run("curl -s http://127.0.0.1:8081/ready")
                            .contains("\"ready\":true"));
        }
        assertThat(api(1).post("cluster/sync", "").path("message").asText())
                .isEqualTo("target state and connections: in sync with lb-2");
    }

    private static void awaitPeer(int number) {
        // Poll, because a peer that starts slowly may miss a ping and briefly be in the "suspect" state.
        Await.until("lb-" + number + " sees its peer alive and in sync", () -> {
            JsonNode peer = get(number, "cluster/nodes").at("/lb-" + (3 - number));
            return peer.path("in-sync").asBoolean()
                    && peer.path("state").asText().equals("alive");
        });
    }

    @Test
    @Order(2)
    void starting_or_cancelling_a_drain_on_one_node_affects_both_nodes() {
        String target = SERVER + ":8080";
        drain(1, target);
        Await.until("lb-2 drains the target too", () -> isDrained(2, target));
        api(1).delete("drains/" + target);
        Await.until("the drain is cancelled on lb-2", () -> !isDrained(2, target));
    }

    private static void drain(int node, String target) {
        api(node).post("drains", "{\"target\": \"" + target + "\"}");
    }

    private static boolean isDrained(int node, String target) {
        return get(node, "health").findValuesAsText("reason").stream().anyMatch("drained"::equals)
                || get(node, "drains")
                        .valueStream()
                        .anyMatch(drain -> drain.path("target-id").asText().equals(target)
                                && !drain.path("status").asText().equals("cancelled"));
    }

    @Test
    @Order(3)
    void partitioned_nodes_keep_serving_and_converge_after_they_reconnect() throws Exception {
        String target = SERVER + ":8080";
        node(1).run("nft '" + PARTITION_RULES + "'");
        for (int number : List.of(1, 2)) {
            Await.until(
                    "lb-" + number + " considers its peer dead",
                    () -> get(number, "cluster/nodes")
                            .at("/lb-" + (3 - number) + "/state")
                            .asText()
                            .equals("dead"));
        }
        try (EchoClient first = EchoClient.tcp(client, VIP, 80)) {
            assertThat(first.request()).isEqualTo("web1");
            routeThrough(node(2));
            try (EchoClient second = EchoClient.tcp(client, VIP, 80)) {
                assertThat(second.request()).isEqualTo("web1");
                drain(1, target);
                assertThat(isDrained(2, target)).isFalse();

                long start = System.nanoTime();
                node(1).run("nft delete table inet silence");
                Await.until("both connections are replicated", ClusterLabTest::haveBothConnections);
                Await.until("the drain has reached lb-2", () -> isDrained(2, target));
                Duration elapsed = Duration.ofNanos(System.nanoTime() - start);
                Measurements.report("the nodes converged %d ms after the partition ended", elapsed.toMillis());
                assertThat(elapsed).isLessThanOrEqualTo(PUSH_PULL_INTERVAL.multipliedBy(2));
                assertThat(second.request()).isEqualTo("web1");
            }
            routeThrough(node(1));
            assertThat(first.request()).isEqualTo("web1");
        }
        api(2).delete("drains/" + target);
        Await.until("the drain is cancelled on both nodes", () -> !isDrained(1, target) && !isDrained(2, target));
    }

    /** Whether both nodes are in sync, and hold a total of two replicated flows ("shadows"). */
    private static boolean haveBothConnections() {
        JsonNode first = get(1, "cluster/sync");
        JsonNode second = get(2, "cluster/sync");
        // Check the total, because a replica can move between the nodes at any time. The node that receives a packet,
        // even a keepalive reply, becomes the connection's owner. The other node then holds the replica.
        return first.path("in-sync").asBoolean()
                && second.path("in-sync").asBoolean()
                && first.at("/peers/lb-2/shadows").asLong() >= 1
                && first.at("/peers/lb-2/shadows").asLong()
                                + second.at("/peers/lb-1/shadows").asLong()
                        == 2;
    }

    @Test
    @Order(4)
    @Tag("slow")
    void replicated_flows_are_discarded_if_their_owner_restarts_with_connection_sync_off() throws Exception {
        String keepOnStopConfig = config(1).replace(":on-stop :detach", ":on-stop :keep");
        assertThat(new Weir(node(1), "lb-1").reload(keepOnStopConfig).status()).isZero();
        try (EchoClient connection = EchoClient.tcp(client, VIP, 80)) {
            assertThat(connection.request()).isEqualTo("web1");
            Await.until("lb-2 has the replica", () -> replicaCount(2) >= 1);

            daemons.getFirst().stop();
            restart(1, keepOnStopConfig.replace(":keyring-file", ":sync-conntrack false :keyring-file"));
            Await.until("lb-2 drops the replica", () -> replicaCount(2) == 0);
            assertThat(syncCount(1, "unprotected")).isEqualTo(1);
            Await.until(
                    "lb-2 is in sync with lb-1",
                    () -> get(2, "cluster/nodes").at("/lb-1/in-sync").asBoolean());
            assertThat(get(2, "connections/count").path("count").asInt()).isZero();
            assertThat(connection.request()).isEqualTo("web1");

            daemons.getFirst().stop();
            restart(1, config(1));
            Await.until("lb-2 has the replica again", () -> replicaCount(2) >= 1);
            assertThat(connection.request()).isEqualTo("web1");
        }
    }

    @Test
    @Order(5)
    void a_node_takes_over_a_replicated_connection_when_the_owning_host_dies() throws Exception {
        try (EchoClient connection = EchoClient.tcp(client, VIP, 80)) {
            assertThat(connection.request()).isEqualTo("web1");
            String explain = "explain?client=192.0.2.10:" + connection.local().getPort() + "&vip=" + VIP + ":80";
            // Look up this specific connection. Replica counts can include closed connections from earlier tests.
            Await.until(
                    "lb-2 has the replica of this connection",
                    () -> get(2, explain).path("steps").toString().contains("this node has a replica"));
            Await.until("lb-2 has no other replica", () -> replicaCount(2) == 1);
            Await.until("lb-1 reports one own flow", () -> syncCount(1, "own") == 1);
            JsonNode explanation = get(2, explain);
            assertThat(explanation.path("steps").toString()).contains("lb-1 carries it, and this node has a replica");
            assertThat(explanation.path("target").asText()).isEqualTo(SERVER + ":8080");

            int promoted = syncCount(2, "promoted");
            // Simulate a host failure by taking the link down. Keep the Weir process running for a later test.
            node(1).run("ip link set eth0 down");
            assignVip(node(2));

            assertThat(connection.request()).isEqualTo("web1");
            assertThat(connection.request()).isEqualTo("web1");
            Await.until("the takeover is counted", () -> syncCount(2, "promoted") == promoted + 1);
            Await.until(
                    "lb-2 considers lb-1 dead",
                    () -> get(2, "cluster/nodes").at("/lb-1/state").asText().equals("dead"));
            Await.until(
                    "lb-2 lists the events node-suspect and node-dead",
                    () -> get(2, "events/recent")
                            .findValuesAsText("type")
                            .containsAll(List.of("node-suspect", "node-dead")));
            assertThat(connection.request()).isEqualTo("web1");
        }
    }

    /** Continues from the previous test: node 1 is disconnected, and node 2 has the VIP. */
    @Test
    @Order(6)
    @Tag("slow")
    void connections_survive_if_the_master_dies_while_the_backup_is_restarting() throws Exception {
        daemons.getFirst().kill();
        node(1).run("ip link set eth0 up");
        restart(1);
        try (EchoClient active = EchoClient.tcp(client, VIP, 80);
                EchoClient idle = EchoClient.tcp(client, VIP, 80)) {
            assertThat(active.request()).isEqualTo("web1");
            assertThat(idle.request()).isEqualTo("web1");
            Await.until("the peer has the replicas", () -> replicaCount(1) >= 2);

            daemons.getFirst().kill();
            failHost(2);
            restart(1);
            assertThat(replicaCount(1)).isGreaterThanOrEqualTo(2);
            int promoted = syncCount(1, "promoted");
            routeThrough(node(1));
            assertThat(active.request()).isEqualTo("web1");
            Await.until("the takeover is counted", () -> syncCount(1, "promoted") == promoted + 1);

            Await.until("lb-1 has taken over the other flows", Duration.ofSeconds(60), () -> replicaCount(1) == 0);
            assertThat(idle.request()).isEqualTo("web1");
            assertThat(syncCount(1, "promoted")).isEqualTo(promoted + 1);
        }
    }

    @Test
    @Order(7)
    void a_thousand_sni_connections_survive_a_process_crash_followed_by_a_host_failure() throws Exception {
        for (int number : List.of(1, 2)) {
            node(number).run("ip link set eth0 up");
            if (!daemons.get(number - 1).isAlive()) {
                restart(number);
            }
        }
        List.of(1, 2).forEach(ClusterLabTest::awaitPeer);
        routeThrough(node(1));
        NamedEchoServer.start(server, "tenant", 7001);
        List<EchoConnection> connections = ParallelClients.repeat(1000, () -> {
            EchoConnection connection = EchoConnection.open(client, VIP, 443);
            assertThat(connection.sendAndReadName(EchoConnection.clientHello("a.test", 1700)))
                    .isEqualTo("tenant");
            return connection;
        });
        connections.forEach(lab::autoClose);
        Await.until(
                "the peer has the replicas",
                () -> replicaCount(2) >= connections.size() && replicaCount(2) == syncCount(1, "own"));

        daemons.getFirst().kill();
        for (EchoConnection connection : connections) {
            connection.exchange();
        }
        failHost(1);
        routeThrough(node(2));
        for (EchoConnection connection : connections) {
            connection.exchange();
        }
        Measurements.report(
                "%d SNI-routed connections survived a process crash and a host failure", connections.size());
    }

    private static void failHost(int number) {
        node(number).run("ip link set eth0 down");
        daemons.get(number - 1).kill();
    }

    private static long replicaCount(int node) {
        return get(node, "cluster/status").at("/sync/shadows").asLong();
    }

    private static int syncCount(int node, String field) {
        return get(node, "cluster/status").at("/sync/" + field).asInt();
    }
}
