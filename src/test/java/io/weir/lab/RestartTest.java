package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Tests that a node's state survives a restart. */
@LabTest
class RestartTest {

    private static final String CHECKS =
            ":health-check-enabled true :health-check-defaults {:interval-ms 60000 :timeout-ms 2000}";

    @Test
    void an_unavailable_target_stays_unused_after_any_kind_of_restart() {
        try (ControlSite control = ControlSite.with(4)) {
            Console console = control.console();
            String config = control.config(control.targets(25, 25, 25, 25), ":when-no-target :reject", CHECKS);
            control.site().server(2).close();
            Program first = ready(control, config);
            assertThat(console.weights()).containsExactly(34, 0, 33, 33);
            console.post("drains", "{\"target\":\"" + control.site().serverV4(3) + "\"}");
            control.weir()
                    .start(
                            List.of(),
                            "health",
                            "web",
                            control.site().serverV4(4).toString(),
                            "--force",
                            "unhealthy")
                    .finish();

            first.kill();
            Program second = control.weir().begin(config);
            Set<String> answered = new TreeSet<>();
            Await.until("the next process is ready", () -> {
                answered.addAll(control.ask(4).keySet());
                return second.errors().stream().anyMatch(line -> line.contains(" ready: "));
            });
            answered.addAll(control.ask(50).keySet());

            assertThat(answered).containsExactly("web1");
            assertThat(List.of(console.reason(2), console.reason(3), console.reason(4)))
                    .containsExactly("unhealthy: connection refused", "drained", "administratively down");

            second.kill();
            control.weir().detach();
            ready(control, config);

            assertThat(control.ask(50)).containsOnlyKeys("web1");
        }
    }

    @Test
    void a_missing_route_or_link_to_a_target_is_reported_as_a_local_fault() {
        try (ControlSite control = ControlSite.with(3)) {
            control.site()
                    .balancer()
                    .run("ip route add blackhole " + control.site().serverV4(1).address());
            control.site().serverHost(2).run("ip link set eth0 down");

            ready(control, control.config(control.targets(34, 33, 33), "", CHECKS.replace("2000", "1000")));

            assertThat(control.console().reason(1)).isEqualTo("unhealthy: this host has no route to it");
            assertThat(control.console().reason(2)).startsWith("unhealthy: this host has no link on ");
        }
    }

    private static Program ready(ControlSite control, String config) {
        Program program = control.weir().begin(config);
        program.await(line -> line.contains(" ready: "));
        return program;
    }
}
