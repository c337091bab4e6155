package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests that a node determines its targets' state at startup, and keeps that state across a restart. Also tests the
 * data path while no Weir process is running. The tests run in order, and each builds on the previous one.
 */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class RestartTest {

    private static final String HEALTH_SETTINGS =
            ":health-check-enabled true :health-check-defaults {:interval-ms 60000 :timeout-ms 2000}";

    private static final String IPV6_PROXY = """
            {:name "web6" :listen {:interfaces ["front"] :address "2001:db8::80" :port 80}
             :default-target "[fd80:1::2]:8080"}
            """;

    private static ControlSite control;
    private static Site site;
    private static DetachCheck detach;
    private static LabAdminClient console;
    private static Program node;

    /** Builds a lab in which server 2 refuses connections, server 5 has no route, and server 6's link is down. */
    @BeforeAll
    static void build() {
        control = ControlSite.withoutNode(6);
        console = control.api();
        site = control.site();
        site.server(2).close();
        site.balancer().run("ip route add blackhole " + site.serverV4(5).address());
        site.serverHost(6).run("ip link set eth0 down");
        detach = new DetachCheck(site.balancer(), control.weir(), "front");
        startNode("tc");
    }

    @AfterAll
    static void close() {
        control.close();
    }

    @Test
    @Order(1)
    void a_missing_route_or_link_to_a_target_is_reported_as_a_local_fault() {
        assertThat(console.reason(5)).isEqualTo("unhealthy: this host has no route to it");
        assertThat(console.reason(6)).startsWith("unhealthy: this host has no link on ");
    }

    @Test
    @Order(2)
    void an_unavailable_target_stays_unused_during_and_after_a_restart() {
        assertThat(console.weights()).containsExactly(34, 0, 33, 33, 0, 0);
        console.post("drains", "{\"target\":\"" + site.serverV4(3) + "\"}");
        Program.Exit forced =
                control.weir().command("health", "web", site.serverV4(4).toString(), "--force", "unhealthy");
        assertThat(forced.status()).as("%s", forced).isZero();

        node.kill();
        node = control.weir().launch(config("tc"));
        Set<String> respondingServers = new TreeSet<>();
        Await.until("the next process is ready", () -> {
            respondingServers.addAll(control.request(4).keySet());
            return node.errors().stream().anyMatch(line -> line.contains(" ready: "));
        });
        respondingServers.addAll(control.request(50).keySet());

        assertThat(respondingServers).containsExactly("web1");
        assertThat(List.of(console.reason(2), console.reason(3), console.reason(4)))
                .containsExactly("unhealthy: connection refused", "drained", "administratively down");
    }

    @Test
    @Order(3)
    void a_node_cannot_take_over_the_pinned_maps_of_another_network_namespace() throws IOException {
        detach.kill(node, site.client(), "tc");

        Program.Exit exit = new Weir(site.client(), "weir")
                .launch(site.desired(Settings.DEFAULT, 100))
                .awaitExit();

        assertThat(exit.status()).isEqualTo(1);
        String dataPath = "the data path under " + control.weir().pinPath();
        assertThat(exit.errors())
                .anyMatch(line -> line.contains(dataPath + " is attached in another network namespace"));
        try (EchoClient connection = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
            assertThat(connection.request()).isEqualTo("web1");
        }
    }

    @Test
    @Order(4)
    void detach_cleans_up_completely_after_a_node_in_tc_mode_was_killed() {
        detach.assertDetachLeavesNothing();
    }

    @Test
    @Order(5)
    void unhealthy_and_drained_targets_stay_unused_after_a_restart_with_new_bpf_maps() {
        startNode("generic");

        assertThat(control.request(50)).containsOnlyKeys("web1");
    }

    /**
     * The target must recover without waiting for the usual two successful health checks. Checks run only once a minute
     * here, so waiting for them would make the test time out.
     */
    @Test
    @Order(6)
    void restoring_a_route_brings_its_target_back_immediately() {
        site.balancer().run("ip route delete blackhole " + site.serverV4(5).address());
        Await.until("server 5 answers", () -> control.request(20).containsKey("web5"));

        site.serverHost(6).run("ip link set eth0 up");
        site.serverHost(6).defaultRoute("10.80.6.1"); // the kernel removed this route when the link went down
        Await.until("server 6 answers", () -> control.request(20).containsKey("web6"));
    }

    @Test
    @Order(7)
    void detach_cleans_up_completely_after_sigterm_in_generic_xdp_mode() throws IOException {
        detach.stop(node, site.client(), "generic");
        detach.assertDetachLeavesNothing();
    }

    private static void startNode(String mode) {
        node = control.weir().launch(config(mode));
        node.awaitLine(line -> line.contains(" ready: "));
    }

    /**
     * Returns the configuration. The IPv6 and loopback proxies make Weir change sysctls, so that the tests can check
     * that {@code weir detach} restores the old values.
     */
    private static String config(String mode) {
        String targets = control.targets(20, 20, 20, 20, 10, 10);
        return control.config(targets, ":when-no-target :reject", HEALTH_SETTINGS + " :xdp-mode :" + mode)
                .replace("{:proxies [", "{:proxies [" + IPV6_PROXY + detach.loopbackProxy());
    }
}
