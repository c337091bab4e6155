package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests draining a target while clients are connected. */
abstract class DrainCases {

    private static final int MANY = 24;

    private final ControlSite shared;

    DrainCases(ControlSite shared) {
        this.shared = shared;
    }

    @Test
    void a_drain_completes_only_when_the_last_connection_ends() throws Exception {
        ControlSite control = shared.withNewService(2, "", ":drain-check-interval-ms 100");
        Console console = control.console();
        Endpoint target = control.target(2);
        List<Conversation> drained = openOn("web2", MANY, control);

        console.post("drains", "{\"proxy\":\"web\",\"target\":\"" + target + "\"}");

        assertThat(control.ask(100)).isEqualTo(Map.of("web1", 100));
        Conversation last = drained.removeLast();
        for (Conversation conversation : drained) {
            assertThat(conversation.ask()).isEqualTo("web2");
            conversation.close();
        }
        Await.until(
                "one connection is left",
                () -> console.drain(target).path("current-connections").asInt() == 1);
        assertThat(console.drain(target).path("status").asText()).isEqualTo("draining");
        assertThat(last.ask()).isEqualTo("web2");
        last.close();
        Await.until(
                "the drain has completed",
                () -> console.drain(target).path("status").asText().equals("completed"));
        assertThat(control.ask(50)).isEqualTo(Map.of("web1", 50));

        console.delete("drains/" + target);
        assertThat(control.ask(100)).containsKeys("web1", "web2");
        Proof.say("a drain completed when the last of its %d connections closed", drained.size() + 1);
    }

    @Test
    void a_drain_and_its_connections_survive_a_reload_that_changes_weights() throws Exception {
        String settings = ":drain-check-interval-ms 100";
        ControlSite control = shared.withNewService(2, "", settings);
        Console console = control.console();
        Endpoint target = control.target(2);
        List<Conversation> drained = openOn("web2", MANY, control);
        console.post("drains", "{\"target\":\"" + target + "\",\"timeout-ms\":60000}");

        control.weir().write(control.config(control.targets(30, 70), "", settings));
        assertThat(console.post("reload", "").path("changes")).hasSize(2);

        assertThat(control.ask(50)).isEqualTo(Map.of("web1", 50));
        assertThat(console.drain(target).path("status").asText()).isEqualTo("draining");
        assertThat(console.drain(target).path("current-connections").asInt()).isEqualTo(drained.size());
        for (Conversation conversation : drained) {
            assertThat(conversation.ask()).isEqualTo("web2");
            conversation.close();
        }
        Await.until(
                "the drain has completed",
                () -> console.drain(target).path("status").asText().equals("completed"));
        console.delete("drains/" + target);
        assertThat(console.weights()).isEqualTo(List.of(30, 70));
    }

    @Test
    void with_per_datagram_balancing_a_drain_does_not_wait_for_the_udp_timeout() throws Exception {
        ControlSite control = shared.withNewService(
                2, ":per-datagram true :algorithm :round-robin :udp-timeout-sec 600", ":drain-check-interval-ms 100");
        Console console = control.console();
        Endpoint target = control.target(2);
        try (Conversation udp = control.openUdp()) {
            assertThat(List.of(udp.ask(), udp.ask(), udp.ask(), udp.ask())).contains("web1", "web2");

            console.post("drains", "{\"target\":\"" + target + "\",\"timeout-ms\":600000}");

            assertThat(List.of(udp.ask(), udp.ask(), udp.ask(), udp.ask())).containsOnly("web1");
            Await.until(
                    "the drain has completed",
                    () -> console.drain(target).path("status").asText().equals("completed"));
        }
        console.delete("drains/" + target);
    }

    /** Opens connections, returns those that reached the given server, and closes the others. */
    private static List<Conversation> openOn(String server, int opened, ControlSite control) throws IOException {
        List<Conversation> own = new ArrayList<>();
        for (Conversation conversation : Crowd.open(opened, control::open)) {
            if (conversation.ask().equals(server)) {
                own.add(conversation);
            } else {
                conversation.close();
            }
        }
        return own;
    }

    /** If the timeout expires first, {@code weir drain --wait} must exit with status 1. */
    @Test
    void the_wait_option_makes_the_drain_command_block_until_the_last_connection_ends() throws Exception {
        ControlSite control = shared.withNewService(2, "", ":drain-check-interval-ms 100");
        String target = control.target(2).toString();
        Conversation kept = control.open();
        while (!kept.ask().equals("web2")) {
            kept.close();
            kept = control.open();
        }

        Program.End late =
                command(control, "drain", target, "--wait", "--timeout", "1").end();
        assertThat(late.status()).as(late.toString()).isEqualTo(1);
        assertThat(late.output().getLast()).containsPattern(target + " +web +timeout +1 +1 ");
        assertThat(kept.ask()).isEqualTo("web2");
        command(control, "undrain", target).finish();

        try (Program waiting = command(control, "drain", target, "--wait", "--proxy", "web")) {
            waiting.await(line -> line.contains("gets no new connections; 1 left"));
            assertThat(control.ask(50)).isEqualTo(Map.of("web1", 50));
            assertThat(command(control, "status").finish())
                    .anyMatch(line -> line.contains(target + "      50          0"));
            assertThat(waiting.isAlive()).isTrue();
            assertThat(kept.ask()).isEqualTo("web2");
            kept.close();
            assertThat(waiting.finish().getLast()).containsPattern(target + " +web +completed +0 +1 ");
        }
    }

    private static Program command(ControlSite control, String... words) {
        return control.weir().startCommand(words);
    }

    @Test
    void draining_the_only_target_stops_new_connections_and_reports_the_reason() throws Exception {
        ControlSite control = shared.withNewService(1, "", "");
        Console console = control.console();
        long before = control.weir().verdict("no_target");
        try (Conversation established = control.open()) {
            established.ask();
            console.post("drains", "{\"target\":\"" + control.target(1) + "\"}");

            assertThat(control.ask()).isEqualTo(ControlSite.NOBODY);
            assertThat(established.ask()).isEqualTo("web1");
            assertThat(console.reason(1)).isEqualTo("drained; no target is left");
            assertThat(control.weir().verdict("no_target")).isGreaterThan(before);
        }
    }
}
