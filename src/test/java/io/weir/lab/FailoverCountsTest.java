// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests an HA pair in full NAT mode whose server has a connection limit. Closed connections must not count against that
 * limit.
 */
@LabTest
class FailoverCountsTest {

    private static final String VIP = "192.0.2.80";
    private static final int PORT = 5432;
    private static final int LIMIT = 6;

    private final Lab lab = new Lab();
    private final Switch lan = new Switch(lab);
    private Host client;
    private Host server;
    private Host first;
    private Host second;

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void after_failover_closed_connections_are_not_counted_even_if_close_events_were_lost() throws IOException {
        startPair();
        Conversation kept = connect();
        List<Conversation> unreported = List.of(connect(), connect());
        for (int i = 0; i < 2 * LIMIT; i++) {
            connect().close();
            awaitOpen(first, 3);
        }
        Await.until(
                "the second node has all flows",
                () -> new Console(first)
                        .post("cluster/sync", "")
                        .path("success")
                        .asBoolean());
        first.run("nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; };"
                + " add chain inet cut out { type filter hook output priority 0; };"
                + " add rule inet cut in ip saddr 192.0.2.2 drop; add rule inet cut out ip daddr 192.0.2.2 drop'");
        unreported.forEach(Conversation::close);
        awaitOpen(first, 1);
        moveVip(first, second);

        Await.until("the second node has claimed the flows", () -> count(second, "") > 2 * LIMIT);
        assertThat(count(second, "?state=established")).isBetween(1, 3);
        awaitOpen(second, 1);
        List<Conversation> later = new ArrayList<>(List.of(kept));
        while (later.size() < LIMIT) {
            later.add(connect());
        }
        assertThat(kept.seen().server()).isEqualTo("server");

        later.forEach(Conversation::close);
        awaitOpen(second, 0);
        assertThat(count(first, "?state=established")).isEqualTo(1);
        first.run("nft delete table inet cut");
        awaitOpen(first, 0);
    }

    @Test
    void the_node_that_gains_the_vip_takes_over_idle_connections_from_a_running_peer() throws IOException {
        startPair();
        List<Conversation> idle = List.of(connect(), connect());
        awaitOpen(first, 2);

        moveVip(first, second);
        awaitOpen(second, 2);
        Await.until("the former master has given them up", () -> count(first, "?state=established") == 0);
        for (Conversation conversation : idle) {
            assertThat(conversation.seen().server()).isEqualTo("server");
        }
    }

    private void startPair() {
        client = lan.addHost("client", 10);
        server = lan.addHost("server", 21);
        Backend.start(server, "server", PORT);
        first = lan.addHost("lb1", 1);
        second = lan.addHost("lb2", 2);
        lab.writeKey("keyring");
        first.address("eth0", VIP + "/32");
        List.of(startNode(first, 1), startNode(second, 2))
                .forEach(node -> node.await(line -> line.contains(" ready: ")));
    }

    private Conversation connect() throws IOException {
        Conversation conversation = lab.closes(Conversation.tcp(client, VIP, PORT));
        conversation.seen();
        return conversation;
    }

    private void awaitOpen(Host node, int connections) {
        Await.until(
                node.role() + " and the server have " + connections + " connections",
                () -> count(node, "?state=established") == connections && server.established() == connections);
    }

    private static int count(Host node, String query) {
        return new Console(node).get("connections/count" + query).path("count").asInt(-1);
    }

    private void moveVip(Host from, Host to) {
        from.run("ip address del " + VIP + "/32 dev eth0");
        to.address("eth0", VIP + "/32");
        List.of(client, server).forEach(host -> host.run("ip neighbour flush all"));
    }

    private Program startNode(Host host, int number) {
        Weir weir = new Weir(host, host.role());
        return weir.begin("""
                {:proxies [{:name "db" :mode :full-nat :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 5432} :when-no-target :reject
                            :default-target [{:ip "192.0.2.21" :port 5432 :max-connections %d}]}]
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections 2000 :closing-timeout-sec 120 :admin-api {:enabled true}
                            :cluster {:enabled true :node-id "lb-%d" :bind-address "192.0.2.%3$d" :seeds ["192.0.2.%d:7946"]
                                      :push-pull-interval-ms 2000 :keyring-file "%s"}}}
                """.formatted(LIMIT, weir.pins(), number, 3 - number, lab.file("keyring")));
    }
}
