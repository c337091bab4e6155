// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.lab.OptionalTargetFile.reportsDifference;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests state sharing between two full NAT nodes. The order is fixed, because one test kills a node. */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PairStateTest {

    private static final int LIMITED_PORT = 5432;
    private static final int PERSISTENCE_PORT = 8001;
    private static final int DATABASE_PORT = 8002;
    private static final int MAX_CONNECTIONS = 6;

    /**
     * A dummy target that no test connects to. It has a unique port, so that it cannot hide a failure to register a
     * real server's port.
     */
    private static final String PLACEHOLDER_TARGET = "192.0.2.99:7099";

    private static Lab lab;
    private static Switch lan;
    private static Host client;
    private static Host first;
    private static Host second;
    private static Program firstNode;
    private static Program secondNode;
    private static long readyAtNanos;
    private static String currentProxies = "";

    @BeforeAll
    static void start() {
        lab = new Lab();
        lan = new Switch(lab);
        client = lan.addHost("client", 10);
        first = lan.addHost("lb1", 1);
        second = lan.addHost("lb2", 2);
        lab.writeKey("keyring");
        firstNode = new Weir(first, "lb1").launch(config(1, ""));
        secondNode = new Weir(second, "lb2").launch(config(2, ""));
        List.of(firstNode, secondNode).forEach(node -> node.awaitLine(line -> line.contains(" ready: ")));
        readyAtNanos = System.nanoTime();
    }

    @AfterAll
    static void stop() {
        lab.close();
    }

    @Test
    @Order(1)
    void the_new_master_takes_over_idle_connections() throws IOException {
        LimitedService service = LimitedService.start("idle", 31, "192.0.2.81");
        makeDiscoveredTargetsDiffer(); // prepares the next test; a mismatch takes 10 s to be reported
        List<EchoClient> idle = List.of(service.connect(), service.connect());
        service.awaitOpen(first, 2);

        service.moveVip(first, second);
        service.awaitOpen(second, 2);
        Await.until("the former master has released the flows", () -> service.established(first) == 0);
        for (EchoClient connection : idle) {
            assertThat(connection.requestDetails().server()).isEqualTo("server");
        }
        idle.forEach(EchoClient::close);
        service.awaitOpen(second, 0);
    }

    /**
     * Makes the two nodes discover different targets. Both get a proxy that reads its targets from the same file, but
     * the file is deleted before the second node can read it.
     */
    private static void makeDiscoveredTargetsDiffer() throws IOException {
        OptionalTargetFile file = new OptionalTargetFile(lab, PLACEHOLDER_TARGET);
        file.write();
        new Weir(first, "lb1").reconfigure(config(1, currentProxies + file.proxy()));
        file.delete();
        new Weir(second, "lb2").reconfigure(config(2, currentProxies + file.proxy()));
    }

    /** The previous test has left the two nodes with different targets. */
    @Test
    @Order(2)
    void both_nodes_report_a_mismatch_while_their_discovered_targets_differ() {
        Await.until("both nodes report the difference", () -> reportsDifference(first) && reportsDifference(second));

        new OptionalTargetFile(lab, PLACEHOLDER_TARGET).write();
        Await.until("neither node reports it", () -> !reportsDifference(first) && !reportsDifference(second));
    }

    @Test
    @Order(3)
    void the_new_master_detects_connections_that_closed_during_a_network_partition() throws IOException {
        LimitedService service = LimitedService.start("closing", 32, "192.0.2.82");
        EchoClient kept = service.connect();
        List<EchoClient> unreported = List.of(service.connect(), service.connect());
        for (int i = 0; i < 2 * MAX_CONNECTIONS; i++) {
            service.connect().close();
            service.awaitOpen(first, 3);
        }
        awaitSync();
        first.run("nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; };"
                + " add chain inet cut out { type filter hook output priority 0; };"
                + " add rule inet cut in ip saddr 192.0.2.2 drop; add rule inet cut out ip daddr 192.0.2.2 drop'");
        unreported.forEach(EchoClient::close);
        service.awaitOpen(first, 1);
        service.moveVip(first, second);

        Await.until("the second node has claimed the flows", () -> service.count(second, "") > 2 * MAX_CONNECTIONS);
        assertThat(service.established(second)).isBetween(1, 3);
        service.awaitOpen(second, 1);
        List<EchoClient> openConnections = new ArrayList<>(List.of(kept));
        while (openConnections.size() < MAX_CONNECTIONS) {
            openConnections.add(service.connect());
        }
        assertThat(kept.requestDetails().server()).isEqualTo("server");

        openConnections.forEach(EchoClient::close);
        service.awaitOpen(second, 0);
        assertThat(service.established(first)).isEqualTo(1);
        first.run("nft delete table inet cut");
        service.awaitOpen(first, 0);
    }

    @Test
    @Order(4)
    void connections_survive_a_failover_to_a_node_that_has_not_discovered_their_target() throws IOException {
        LimitedService service = LimitedService.startWithDiscovery("added", 33, "192.0.2.83", 7001, false);
        List<EchoClient> open = List.of(service.connect(), service.connect());

        assertSurviveFailover(service, open);
    }

    @Test
    @Order(5)
    void connections_survive_a_failover_even_if_their_target_was_removed() throws IOException {
        LimitedService service = LimitedService.startWithDiscovery("removed", 34, "192.0.2.84", 7002, true);
        List<EchoClient> open = List.of(service.connect(), service.connect());
        List.of(first, second).forEach(node -> setOnlyTarget(node, service, PLACEHOLDER_TARGET));

        // Simulate a reboot of the second node, now that the target has been removed.
        secondNode.stop();
        Weir weir = new Weir(second, "lb2");
        weir.detach();
        secondNode = weir.launch(config(2, service.discoveringProxy(second)));
        secondNode.awaitLine(line -> line.contains(" ready: "));
        readyAtNanos = System.nanoTime();

        assertSurviveFailover(service, open);
    }

    /** Overwrites the node's target file with {@code target}, and waits until the node has loaded the file. */
    private static void setOnlyTarget(Host node, LimitedService service, String target) {
        node.run("echo %s > %s.new && mv %2$s.new %2$s".formatted(target, service.file(node)));
        Await.until(
                node.role() + " has only " + target, () -> service.targets(node).equals(List.of(target)));
    }

    private static void assertSurviveFailover(LimitedService service, List<EchoClient> open) throws IOException {
        for (EchoClient connection : open) {
            String explainPath = "explain?client=192.0.2.10:%d&vip=%s:%d"
                    .formatted(connection.local().getPort(), service.vip(), LIMITED_PORT);
            Await.until(
                    "the second node has the replica",
                    () -> new LabAdminClient(second).get(explainPath).toString().contains("this node has a replica"));
        }
        service.moveVip(first, second);
        for (EchoClient connection : open) {
            assertThat(connection.requestDetails().server()).isEqualTo("server");
        }
        assertThat(service.targets(second)).containsExactly(PLACEHOLDER_TARGET);
        open.forEach(EchoClient::close);
        service.awaitOpen(second, 0);
    }

    /** The client connects directly to each node's own address, because this test has no VIP. */
    @Test
    @Order(6)
    void session_persistence_and_backup_failover_both_survive_the_death_of_a_node() throws IOException {
        List<Host> servers = List.of(lan.addHost("web1", 21), lan.addHost("web2", 22));
        servers.forEach(server ->
                List.of(PERSISTENCE_PORT, DATABASE_PORT).forEach(port -> Backend.start(server, server.role(), port)));
        replaceProxies("""
                {:name "stored" :listen {:port 8001} :mode :full-nat :algorithm :round-robin :session-persistence {}
                 :default-target ["192.0.2.21:8001" "192.0.2.22:8001"]}
                {:name "db" :listen {:port 8002} :mode :full-nat :failback false :on-unhealthy :reset
                 :health-check {:interval-ms 1000 :timeout-ms 3000 :healthy-threshold 1 :unhealthy-threshold 1}
                 :default-target ["192.0.2.21:8002" {:ip "192.0.2.22" :port 8002 :backup true}]}""");
        LabAdminClient firstApi = new LabAdminClient(first);
        LabAdminClient secondApi = new LabAdminClient(second);
        List.of(firstApi, secondApi).forEach(PairStateTest::awaitHealthyPrimary);

        firstApi.post("drains", "{\"proxy\":\"stored\",\"target\":\"192.0.2.21\"}");
        assertThat(requestServerName(1, PERSISTENCE_PORT)).isEqualTo("web2");
        firstApi.delete("drains/192.0.2.21");
        Await.until(
                "the peer knows the client",
                () -> secondApi.get("persistence").path("count").asInt() == 1);

        List<SocketChannel> idleChannels = Stream.of(1, 2)
                .map(node -> lab.autoClose(
                        client.in(() -> SocketChannel.open(new InetSocketAddress("192.0.2." + node, DATABASE_PORT)))))
                .toList();
        servers.getFirst()
                .run(
                        "nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; }; add rule inet cut in tcp dport 8002 drop'");
        for (SocketChannel channel : idleChannels) {
            channel.socket().setSoTimeout((int) Await.DEFAULT_TIMEOUT.toMillis());
            assertThatThrownBy(() -> channel.socket().getInputStream().read()).hasMessage("Connection reset");
        }
        Await.until(
                "both have replaced the primary",
                () -> Stream.of(firstApi, secondApi)
                        .allMatch(node -> node.get("drains").toString().contains("192.0.2.21:8002")));

        firstNode.kill();
        first.run("ip link set eth0 down");
        servers.getFirst().run("nft delete table inet cut");
        awaitHealthyPrimary(secondApi);
        assertThat(requestServerName(2, DATABASE_PORT)).isEqualTo("web2");
        assertThat(List.of(requestServerName(2, PERSISTENCE_PORT), requestServerName(2, PERSISTENCE_PORT)))
                .containsOnly("web2");
    }

    /** Simulates a fresh install: the node starts empty, then restarts with a real configuration. */
    @Test
    @Order(7)
    void a_newly_configured_node_is_not_ready_until_it_is_in_sync_with_its_peer() {
        Host host = lan.addHost("lb3", 3);
        Weir weir = new Weir(host, "lb3");
        Program empty = weir.launch("{:proxies [] :settings {:pin-path \"%s\"}}".formatted(weir.pinPath()));
        empty.awaitLine(line -> line.contains(" ready: "));
        empty.stop();
        // If two nodes have the same ID, the one that is older by 5 s wins. Make sure that the existing peer will win.
        Await.until(
                "the peer is more than 5 s old", () -> System.nanoTime() - readyAtNanos > TimeUnit.SECONDS.toNanos(5));

        // Keep the new node from ever getting in sync, by giving it the same node ID as its peer.
        weir.launch("""
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                            :default-target [{:ip "192.0.2.21" :port 80}]}]
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections 2000
                            :cluster {:enabled true :node-id "lb-2" :bind-address "192.0.2.3" :seeds ["192.0.2.2:7946"]
                                      :keyring-file "%s"}}}
                """.formatted(weir.pinPath(), lab.file("keyring"))).awaitLine(line -> line.contains(" ready: "));

        String check = "sh %s %s || true"
                .formatted(Path.of("cluster-config/weir-ready").toAbsolutePath(), weir.pinPath());
        Await.until("the node has found the peer with its id", () -> {
            String output = host.run(check);
            assertThat(output).startsWith("not ready: ");
            return output.startsWith("not ready: this node takes no part in the cluster");
        });
    }

    /** A proxy with one server that has a connection limit. Tests use the limit to detect miscounted connections. */
    private record LimitedService(Host server, String vip) {

        /** Starts a server at 192.0.2.{@code number}, gives the first node the VIP, and configures the proxy. */
        static LimitedService start(String name, int number, String vip) {
            Host server = lan.addHost(name, number);
            Backend.start(server, "server", LIMITED_PORT);
            first.address("eth0", vip + "/32");
            replaceProxies("""
                    {:name "%s" :mode :full-nat :listen {:interfaces ["eth0"] :address "%s" :port %d} :when-no-target :reject
                     :default-target [{:ip "192.0.2.%d" :port %3$d :max-connections %d}]}""".formatted(name, vip, LIMITED_PORT, number, MAX_CONNECTIONS));
            return new LimitedService(server, vip);
        }

        /**
         * Starts a service with one server and no connection limit. Each node reads its targets from its own file.
         *
         * @param isOnBoth true to list the server in both nodes' files; false to list it only in the first node's file
         */
        static LimitedService startWithDiscovery(String name, int number, String vip, int port, boolean isOnBoth) {
            LimitedService service = new LimitedService(lan.addHost(name, number), vip);
            Backend.start(service.server(), "server", port);
            first.address("eth0", vip + "/32");
            lab.write(service.file(first).getFileName().toString(), "192.0.2.%d:%d\n".formatted(number, port));
            lab.write(
                    service.file(second).getFileName().toString(),
                    isOnBoth ? "192.0.2.%d:%d\n".formatted(number, port) : PLACEHOLDER_TARGET + "\n");
            new Weir(first, "lb1").reconfigure(config(1, service.discoveringProxy(first)));
            new Weir(second, "lb2").reconfigure(config(2, service.discoveringProxy(second)));
            awaitSync();
            return service;
        }

        Path file(Host node) {
            return lab.file(server.role() + "-" + node.role() + ".txt");
        }

        String discoveringProxy(Host node) {
            return """
                    {:name "%s" :mode :full-nat :listen {:interfaces ["eth0"] :address "%s" :port %d}
                     :default-target [{:file "%s"}]}""".formatted(server.role(), vip, LIMITED_PORT, file(node));
        }

        List<String> targets(Host node) {
            return new LabAdminClient(node).get("health/" + server.role()).findValuesAsText("target-id");
        }

        EchoClient connect() throws IOException {
            EchoClient connection = lab.autoClose(EchoClient.tcp(client, vip, LIMITED_PORT));
            connection.requestDetails();
            return connection;
        }

        void awaitOpen(Host node, int connections) {
            Await.until(
                    node.role() + " and the server have " + connections + " connections",
                    () -> established(node) == connections && server.establishedCount() == connections);
        }

        int established(Host node) {
            return count(node, "&state=established");
        }

        int count(Host node, String filter) {
            return new LabAdminClient(node)
                    .get("connections/count?proxy=" + server.role() + filter)
                    .path("count")
                    .asInt(-1);
        }

        void moveVip(Host from, Host to) {
            from.run("ip address del " + vip + "/32 dev eth0");
            to.address("eth0", vip + "/32");
            List.of(client, server).forEach(host -> host.run("ip neighbour flush all"));
        }
    }

    /** Replaces the proxies of both nodes. */
    private static void replaceProxies(String proxies) {
        currentProxies = proxies;
        new Weir(first, "lb1").reconfigure(config(1, proxies));
        new Weir(second, "lb2").reconfigure(config(2, proxies));
        awaitSync();
    }

    private static void awaitSync() {
        Await.until("the nodes are in sync", () -> {
            JsonNode response = new LabAdminClient(first).post("cluster/sync", "");
            // Check the message too, because a node that has not found its peer yet also reports success.
            return response.path("success").asBoolean()
                    && response.path("message").asText().contains("in sync with lb-2");
        });
    }

    private static void awaitHealthyPrimary(LabAdminClient node) {
        Await.until(
                "the primary is healthy",
                () -> node.get("health/db").at("/targets/0/status").asText().equals("healthy"));
    }

    private static String config(int number, String proxies) {
        return """
                {:proxies [%s]
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections 2000 :closing-timeout-sec 120 :admin-api {:enabled true}
                            :cluster {:enabled true :node-id "lb-%d" :bind-address "192.0.2.%3$d" :seeds ["192.0.2.%d:7946"]
                                      :push-pull-interval-ms 2000 :keyring-file "%s"}}}
                """.formatted(proxies, lab.pins("lb" + number), number, 3 - number, lab.file("keyring"));
    }

    private static String requestServerName(int node, int port) throws IOException {
        try (EchoClient connection = EchoClient.tcp(client, "192.0.2." + node, port)) {
            return connection.requestDetails().server();
        }
    }
}
