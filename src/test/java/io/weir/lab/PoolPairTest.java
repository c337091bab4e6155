// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests two nodes in full NAT mode. The client simulates a failover by switching to the second node's address. */
@LabTest
class PoolPairTest {

    private static final int STORED = 8001;
    private static final int DATABASE = 8002;

    private final Lab lab = new Lab();
    private final Switch lan = new Switch(lab);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void both_nodes_share_session_persistence_and_the_switch_to_a_backup_target() throws IOException {
        Host client = lan.addHost("client", 10);
        List<Host> servers = List.of(lan.addHost("web1", 21), lan.addHost("web2", 22));
        servers.forEach(
                server -> List.of(STORED, DATABASE).forEach(port -> Backend.start(server, server.role(), port)));
        List<Host> hosts = List.of(lan.addHost("lb1", 1), lan.addHost("lb2", 2));
        lab.writeKey("keyring");
        Console first = new Console(hosts.getFirst());
        Console second = new Console(hosts.getLast());

        Program dying = begin(hosts.getFirst(), 1);
        Program living = begin(hosts.getLast(), 2);
        List.of(dying, living).forEach(node -> node.await(line -> line.contains(" ready: ")));
        first.post("drains", "{\"proxy\":\"stored\",\"target\":\"192.0.2.21\"}");
        assertThat(ask(client, 1, STORED)).isEqualTo("web2");
        first.delete("drains/192.0.2.21");
        Await.until(
                "the peer knows the client",
                () -> second.get("persistence").path("count").asInt() == 1);

        List<SocketChannel> waiting = Stream.of(1, 2)
                .map(node -> lab.closes(
                        client.in(() -> SocketChannel.open(new InetSocketAddress("192.0.2." + node, DATABASE)))))
                .toList();
        servers.getFirst()
                .run(
                        "nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; }; add rule inet cut in tcp dport 8002 drop'");
        for (SocketChannel channel : waiting) {
            channel.socket().setSoTimeout((int) Await.LONG.toMillis());
            assertThatThrownBy(() -> channel.socket().getInputStream().read()).hasMessage("Connection reset");
        }
        Await.until(
                "both have replaced the primary",
                () -> Stream.of(first, second)
                        .allMatch(node -> node.get("drains").toString().contains("192.0.2.21:8002")));

        dying.kill();
        hosts.getFirst().run("ip link set eth0 down");
        servers.getFirst().run("nft delete table inet cut");
        Await.until(
                "the primary is healthy again",
                () -> second.get("health/db").at("/targets/0/status").asText().equals("healthy"));
        assertThat(ask(client, 2, DATABASE)).isEqualTo("web2");
        assertThat(List.of(ask(client, 2, STORED), ask(client, 2, STORED))).containsOnly("web2");
    }

    private Program begin(Host host, int number) {
        Weir weir = new Weir(host, host.role());
        return weir.begin("""
                {:proxies [{:name "stored" :listen {:port 8001} :mode :full-nat :algorithm :round-robin :session-persistence {}
                            :default-target ["192.0.2.21:8001" "192.0.2.22:8001"]}
                           {:name "db" :listen {:port 8002} :mode :full-nat :failback false :on-unhealthy :reset
                            :health-check {:interval-ms 1000 :timeout-ms 500 :healthy-threshold 1 :unhealthy-threshold 1}
                            :default-target ["192.0.2.21:8002" {:ip "192.0.2.22" :port 8002 :backup true}]}]
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections 2000 :admin-api {:enabled true}
                            :cluster {:enabled true :node-id "lb-%d" :bind-address "192.0.2.%2$d" :seeds ["192.0.2.%d:7946"] :keyring-file "%s"}}}
                """.formatted(weir.pins(), number, 3 - number, lab.file("keyring")));
    }

    private static String ask(Host client, int node, int port) throws IOException {
        try (Conversation conversation = Conversation.tcp(client, "192.0.2." + node, port)) {
            return conversation.seen().server();
        }
    }
}
