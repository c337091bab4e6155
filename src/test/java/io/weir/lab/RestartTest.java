package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests the state of targets after a node's start, and that the state survives a restart. */
@LabTest
class RestartTest {

    private static final String CHECKS =
            ":health-check-enabled true :health-check-defaults {:interval-ms 60000 :timeout-ms 2000}";

    private static ControlSite control;
    private static Console console;
    private static String config;
    private static Program node;

    /** Server 2 refuses connections, server 5 has no route, and server 6 has no link. */
    @BeforeAll
    static void build() {
        control = ControlSite.with(6);
        console = control.console();
        config = control.config(control.targets(20, 20, 20, 20, 10, 10), ":when-no-target :reject", CHECKS);
        Site site = control.site();
        site.server(2).close();
        site.balancer().run("ip route add blackhole " + site.serverV4(5).address());
        site.serverHost(6).run("ip link set eth0 down");
        startNode();
    }

    @AfterAll
    static void close() {
        control.close();
    }

    @Test
    void an_unavailable_target_stays_unused_after_any_kind_of_restart() {
        assertThat(console.weights()).containsExactly(34, 0, 33, 33, 0, 0);
        console.post("drains", "{\"target\":\"" + control.site().serverV4(3) + "\"}");
        control.weir()
                .start(List.of(), "health", "web", control.site().serverV4(4).toString(), "--force", "unhealthy")
                .finish();

        node.kill();
        node = control.weir().begin(config);
        Set<String> answered = new TreeSet<>();
        Await.until("the next process is ready", () -> {
            answered.addAll(control.ask(4).keySet());
            return node.errors().stream().anyMatch(line -> line.contains(" ready: "));
        });
        answered.addAll(control.ask(50).keySet());

        assertThat(answered).containsExactly("web1");
        assertThat(List.of(console.reason(2), console.reason(3), console.reason(4)))
                .containsExactly("unhealthy: connection refused", "drained", "administratively down");

        node.kill();
        control.weir().directly(pinned -> pinned.detach(false));
        startNode();

        assertThat(control.ask(50)).containsOnlyKeys("web1");
    }

    @Test
    void a_missing_route_or_link_to_a_target_is_reported_as_a_local_fault() {
        assertThat(console.reason(5)).isEqualTo("unhealthy: this host has no route to it");
        assertThat(console.reason(6)).startsWith("unhealthy: this host has no link on ");
    }

    private static void startNode() {
        node = control.weir().begin(config);
        node.await(line -> line.contains(" ready: "));
    }
}
