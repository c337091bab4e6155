// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.failover.LocalHttp;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Replaces a full NAT source address on a pair. In place of keepalived, the test moves the VIP and runs weir-vips. */
@LabTest
class ReplacedSourceAddressTest {

    private static final String VIP = "192.0.2.80";
    private static final String OLD_SOURCE = "192.0.2.81";
    private static final String NEW_SOURCE = "192.0.2.82";

    private final Program[] nodes = new Program[3];
    private final Host[] hosts = new Host[3];
    private Lab lab;
    private Host client;
    private Host server;

    @BeforeEach
    void start() throws IOException {
        lab = new Lab();
        Switch lan = new Switch(lab);
        client = lan.addHost("client", 10);
        server = lan.addHost("web", 21);
        Backend.start(server, "web", 80);
        lab.writeKey("keyring");
        lab.writeKey("api-key");
        lab.write("hosts", Files.readString(Path.of("/etc/hosts")));
        for (int node = 1; node <= 2; node++) {
            hosts[node] = lan.addHost("lb" + node, node);
            startNode(node, OLD_SOURCE);
        }
    }

    @AfterEach
    void stop() throws IOException {
        for (int node = 1; node <= 2; node++) {
            String name = lab.pins("lb" + node).toString().substring(1).replace("/", "%2f");
            Files.deleteIfExists(Path.of("/run/weir-vips." + name));
        }
        lab.close();
    }

    @Test
    void the_old_address_survives_a_reload_a_restart_and_a_failover_until_its_connection_ends() throws IOException {
        hosts[1].run("ip address add " + VIP + "/32 dev eth0");
        awaitAddress(1, OLD_SOURCE);
        try (EchoClient connection = EchoClient.tcp(client, VIP, 80)) {
            assertServedAfterArpFlush(connection);
            Await.until(
                    "the backup has the replica",
                    () -> hosts[2].run("curl -sS http://127.0.0.1:9090/metrics")
                            .lines()
                            .anyMatch(line -> line.matches("lb_cluster_conntrack_sync.* 1(\\.0)?")));

            replaceSourceAddress(1);
            awaitAddress(1, NEW_SOURCE);
            assertServedAfterArpFlush(connection);

            nodes[2].kill();
            startNode(2, NEW_SOURCE);
            failOver();
            assertServedAfterArpFlush(connection);
        }
        Await.until(
                "the old address is released",
                Duration.ofMinutes(1),
                () -> !syncAddresses(2).contains(OLD_SOURCE));
        assertThat(syncAddresses(2)).contains(NEW_SOURCE);
    }

    @Test
    void a_backup_that_was_reloaded_first_takes_over_the_connections_that_the_master_opens_later() throws IOException {
        hosts[1].run("ip address add " + VIP + "/32 dev eth0");
        awaitAddress(1, OLD_SOURCE);
        replaceSourceAddress(2);
        nodes[2].awaitLine(line -> line.contains("released the removed address " + OLD_SOURCE), Duration.ofMinutes(1));

        try (EchoClient connection = EchoClient.tcp(client, VIP, 80)) {
            assertServedAfterArpFlush(connection);
            nodes[2].awaitLine(line -> line.contains("keeping the removed address " + OLD_SOURCE + " again"));

            failOver();

            awaitAddress(2, OLD_SOURCE);
            assertServedAfterArpFlush(connection);
        }
    }

    private void replaceSourceAddress(int node) throws IOException {
        Path configuration = lab.file("lb" + node + ".edn");
        Files.writeString(configuration, Files.readString(configuration).replace(OLD_SOURCE, NEW_SOURCE));
        api(node, "POST", "reload");
        nodes[node].awaitLine(line -> line.contains("keeping the removed address " + OLD_SOURCE));
    }

    private void failOver() {
        nodes[1].kill();
        hosts[1].run("ip link set eth0 down");
        hosts[2].run("ip address add " + VIP + "/32 dev eth0");
        awaitAddress(2, NEW_SOURCE);
    }

    private void assertServedAfterArpFlush(EchoClient connection) throws IOException {
        client.run("ip neighbour flush all");
        server.run("ip neighbour flush all");
        assertThat(connection.requestDetails().server()).isEqualTo("web");
    }

    private void startNode(int node, String source) {
        String proxies = """
                :proxies [{:name "web" :listen {:address "%s" :port 80} :mode :full-nat
                           :source-addresses ["%s"] :default-target ["192.0.2.21:80"]}]""".formatted(VIP, source);
        nodes[node] = RevisionNode.start(hosts[node], node, proxies, false);
        nodes[node].awaitLine(line -> line.contains(" ready: "));
    }

    private void awaitAddress(int node, String address) {
        Await.until("lb" + node + " has " + address, () -> syncAddresses(node).contains(address));
    }

    /** Runs weir-vips, and returns the host's addresses. */
    private String syncAddresses(int node) {
        return hosts[node].run("bash %s %s %s; ip -brief address"
                .formatted(Path.of("cluster-config/weir-vips").toAbsolutePath(), lab.pins("lb" + node), VIP));
    }

    private void api(int node, String method, String path) {
        new LocalHttp(Path.of("/run/netns", hosts[node].namespace())).api(method, path, "{}", "X-API-Key: " + Lab.KEY);
    }
}
