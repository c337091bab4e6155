// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests targets from SRV records and from a file. dnsmasq is the host's only DNS server. */
abstract class DiscoveryCases {

    private static final String SERVICE = "_web._tcp.site.test";
    private static final String SRV = "{:srv \"" + SERVICE + "\" :dns-refresh-seconds 1}";

    private final RestartableNode node;
    private final ControlSite control;
    private Optional<Program> dns = Optional.empty();

    DiscoveryCases(RestartableNode node) {
        this.node = node;
        this.control = node.control();
    }

    @Test
    void targets_from_srv_records_survive_a_restart_during_a_dns_outage() throws IOException {
        restartDns(Stream.of(srv(1, 8080, 10, 7), srv(2, 8080, 20, 5), srv(3, 8080, 30, 5)));
        node.startOrReload(node.config(SRV));
        assertThat(control.api().weights()).containsExactly(7, 0, 0);
        assertThat(targets().map(target -> target.path("backup").asBoolean())).containsExactly(false, true, true);
        assertThat(control.weir()
                        .command("explain", "192.0.2.12", Site.VIP_V4 + ":" + Site.PORT)
                        .output())
                .anyMatch(line -> line.contains(control.target(1) + " from srv:" + SERVICE));
        try (EchoClient established = control.open()) {
            assertThat(established.request()).isEqualTo("web1");

            control.api().post("drains", "{\"target\": \"" + control.target(1) + "\"}");
            assertThat(respondingServer()).as("the next priority takes over").isEqualTo("web2");
            control.api().delete("drains/" + control.target(1));

            restartDns(Stream.of(srv(3, 8080, 10, 0)));
            Await.until("only the third server is listed", () -> targetIds().equals(List.of(targetId(3))));
            assertThat(respondingServer()).isEqualTo("web3");
            assertThat(established.request()).isEqualTo("web1");

            stopDns();
            Await.until(
                    "the node reports that DNS is down", () -> discoveryError().contains(SERVICE));
            node.process().stop();
            node.start(node.config(SRV));
            assertThat(targetIds()).containsExactly(targetId(3));
            assertThat(respondingServer()).isEqualTo("web3");
            assertThat(established.request()).isEqualTo("web1");
        }
    }

    @Test
    void a_truncated_srv_answer_is_discarded_and_the_query_is_repeated_over_tcp() {
        String name = "_many._tcp.site.test";
        restartDns(
                IntStream.range(9000, 9100).mapToObj(port -> srv(1, port, 0, 0).replace(SERVICE, name)));
        Host balancer = control.site().balancer();
        node.startOrReload(node.config(SRV.replace(SERVICE, name)));
        assertThat(targetIds()).as("one address with 100 ports").hasSize(100).doesNotHaveDuplicates();

        balancer.run(
                "nft 'table inet dns { chain out { type filter hook output priority 0; tcp dport 53 reject with tcp reset; }; }'");
        try {
            Await.until(
                    "the node reports that it gets no complete answer",
                    () -> discoveryError().contains(name));
            assertThat(targetIds()).hasSize(100);
        } finally {
            balancer.run("nft delete table inet dns");
        }
        Await.until("the error is cleared", () -> discoveryError().isEmpty());

        restartDns(Stream.of("--srv-host=" + name));
        Await.until("the SRV target '.' empties the list", () -> targetIds().equals(List.of("srv:" + name)));
    }

    @Test
    void editing_the_targets_file_updates_the_targets_unless_the_file_is_invalid() throws IOException {
        Path file = control.site().lab().file("web.json");
        replace(file, targetId(1) + "\n");
        node.startOrReload(node.config("{:file \"web.json\"}"));
        try (EchoClient established = control.open()) {
            assertThat(established.request()).isEqualTo("web1");

            replace(file, "[{\"targets\": [\"" + targetId(2) + "\"], \"labels\": {\"weight\": \"50\"}}]");
            Await.until("the second server is listed", () -> targetIds().equals(List.of(targetId(2))));
            assertThat(respondingServer()).isEqualTo("web2");
            assertThat(control.api().weights()).containsExactly(50);
            assertThat(control.weir().command("status").output())
                    .anyMatch(line -> line.contains(targetId(2) + " from file:web.json"));

            replace(file, "[\n{\"targets\": [\"" + targetId(3));
            Await.until(
                    "the node reports the file", () -> discoveryError().contains(file + ": line 2 is not valid JSON"));
            assertThat(respondingServer()).isEqualTo("web2");

            replace(file, "[]");
            Await.until("the list is empty", () -> targetIds().equals(List.of("file:web.json")));
            assertThat(control.request()).isEqualTo(ControlSite.NO_RESPONSE);
            assertThat(established.request()).isEqualTo("web1");
        }
        assertThat(control.weir().reload(node.config("{:file \"typo.json\"}")).errors())
                .anyMatch(line -> line.contains("no targets can be read from typo.json"));
        assertThatThrownBy(() -> control.api().put("proxies/web/targets", "{\"file\": \"" + file + "\"}"))
                .hasMessageContaining("only the configuration file may name the file");
        control.weir().reconfigure(node.config(control.targets(100))); // a valid reload clears the alert
    }

    private static void replace(Path file, String text) throws IOException {
        Files.move(Files.writeString(file.resolveSibling("next"), text), file, StandardCopyOption.ATOMIC_MOVE);
    }

    private String srv(int server, int port, int priority, int weight) {
        return "--srv-host=%s,web%d.site.test,%d,%d,%d".formatted(SERVICE, server, port, priority, weight);
    }

    /** Stops any running dnsmasq, and starts a new one with these records. */
    private void restartDns(Stream<String> records) {
        stopDns();
        Stream<String> hosts = IntStream.rangeClosed(1, 3)
                .mapToObj(server -> "--host-record=web" + server + ".site.test,"
                        + control.target(server).address());
        dns = Optional.of(Dnsmasq.start(
                control.site().balancer(), Stream.concat(hosts, records).toArray(String[]::new)));
    }

    @AfterEach
    void stopDns() {
        dns.ifPresent(Program::stop);
        dns = Optional.empty();
        // dnsmasq forks a child for each TCP connection. Such a child can hold the port after dnsmasq has exited.
        Await.until(
                "port 53 is free",
                () -> control.site().balancer().run("ss -Hlntu sport = :53").isBlank());
    }

    private String respondingServer() throws IOException {
        try (EchoClient connection = control.open()) {
            return connection.request();
        }
    }

    private String targetId(int server) {
        return control.target(server).toString();
    }

    private Stream<JsonNode> targets() {
        return control.api().get("health/web").path("targets").valueStream();
    }

    private List<String> targetIds() {
        return targets().map(target -> target.path("target-id").asText()).toList();
    }

    private String discoveryError() {
        return control.api()
                .get("status")
                .path("outages")
                .valueStream()
                .filter(problem -> problem.path("kind").asText().equals("discovery_failed"))
                .map(problem -> problem.path("message").asText())
                .findFirst()
                .orElse("");
    }
}
