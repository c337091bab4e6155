// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests that Weir resets both ends of an idle connection in each forwarding mode. The client is behind NAT, and the
 * servers drop packets that conntrack considers invalid.
 */
@LabTest
class ResetBothEndsTest {

    private static final String PROXIES = """
            {:name "full" :mode :full-nat :listen {:addresses ["192.0.2.80" "2001:db8::80"] :port 8001} :on-unhealthy :reset
             :default-target ["192.0.2.21:8001" "[2001:db8::21]:8001"]}
            {:name "header" :mode :full-nat :proxy-protocol :v1 :listen {:address "192.0.2.80" :port 8002} :default-target "192.0.2.21:8001"}
            {:name "nat" :listen {:address "192.0.2.80" :port 8003} :default-target "192.0.2.21:8001"}
            {:name "direct" :mode :dsr :listen {:interfaces ["eth0"] :address "198.51.100.80" :port 8001} :default-target "192.0.2.22:8001"}
            """;

    private final Lab lab = new Lab();
    private final Switch lan = new Switch(lab);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void a_reset_closes_both_ends_of_an_idle_connection_or_the_server_end_if_the_client_is_gone() throws IOException {
        Host client = clientBehindMasquerade();
        Host server = server("web", 21);
        Host direct = server("direct", 22);
        server.route("192.0.2.254/32", "192.0.2.1");
        direct.address("lo", "198.51.100.80/32");
        Host balancer = dualStackHost("lb", 1);
        balancer.address("eth0", "192.0.2.80/32", "2001:db8::80/128");
        Weir weir = new Weir(balancer, "lb");
        weir.begin("{:proxies [%s] :settings {:pin-path \"%s\" :max-connections 2000 :admin-api {:enabled true}}}"
                        .formatted(PROXIES, weir.pins()))
                .await(line -> line.contains(" ready: "));
        Console console = new Console(balancer);

        connectToTranslatingProxies(client);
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
        connectToTranslatingProxies(client);
        Await.until("the server has all connections", () -> server.established() == 4);
        client.run("ip link set eth0 down");
        console.delete("connections?protocol=tcp");
        Await.until("the server's ends are reset without the client", () -> server.established() == 0);
        assertThat(client.established()).isEqualTo(4);
    }

    private void connectToTranslatingProxies(Host client) throws IOException {
        lab.closes(Conversation.tcp(client, "2001:db8::80", 8001)).seen();
        for (int port : List.of(8001, 8002, 8003)) {
            lab.closes(Conversation.tcp(client, "192.0.2.80", port)).exchange("hello");
        }
    }

    private Host clientBehindMasquerade() {
        Host router = dualStackHost("router", 254);
        Host client = lab.host("client");
        lab.link(router, "inside", client, "eth0");
        router.address("inside", "10.9.0.1/24", "fd09::1/64");
        client.address("eth0", "10.9.0.2/24", "fd09::2/64");
        client.defaultRoute("10.9.0.1", "fd09::1");
        router.forward();
        router.route("198.51.100.80/32", "192.0.2.1");
        router.run("nft 'add table inet t; add chain inet t out { type nat hook postrouting priority srcnat; };"
                + " add rule inet t out oifname eth0 meta l4proto tcp masquerade'");
        return client;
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
