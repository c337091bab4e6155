package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that the circuit breaker takes a server out of use when connections to it fail, without health checks. */
@LabTest
class CircuitTest {

    /** How a server fails. */
    private enum Failure {
        /** Nothing listens, so the SYN is answered by a RST. */
        REFUSES {
            @Override
            AutoCloseable begin(ControlSite control) {
                control.server(2).close();
                return () -> control.startServer(2);
            }
        },
        /** The port is open, but connections are reset at once. */
        RESETS {
            @Override
            AutoCloseable begin(ControlSite control) {
                control.server(2).resets(true);
                return () -> control.server(2).resets(false);
            }
        },
        /** Packets to the port are silently dropped. */
        SWALLOWS {
            @Override
            AutoCloseable begin(ControlSite control) {
                control.site()
                        .serverHost(2)
                        .run("nft 'add table inet hole; add chain inet hole in { type filter hook input priority 0; };"
                                + " add rule inet hole in tcp dport "
                                + control.target(2).port() + " drop'");
                return () -> control.site().serverHost(2).run("nft delete table inet hole");
            }
        };

        /** Starts the failure. Closing the result ends it. */
        abstract AutoCloseable begin(ControlSite control);
    }

    private static ControlSite shared;

    @BeforeAll
    static void start() {
        shared = ControlSite.start(2, "", "");
    }

    @AfterAll
    static void stop() {
        if (shared != null) {
            shared.close();
        }
    }

    private static String breaker(int resetMs) {
        return ":circuit-breaker {:enabled true :window-size-ms 10000 :reset-timeout-ms " + resetMs + "}";
    }

    @ParameterizedTest
    @EnumSource
    void the_circuit_breaker_opens_for_a_failing_server(Failure failure) throws Exception {
        ControlSite control = shared.withNewService(2, breaker(600_000), ":syn-timeout-sec 1");
        Console console = control.console();
        failure.begin(control);

        int unanswered = control.askUntilWeightsAre(100, 0);

        assertThat(console.reason(2)).startsWith("circuit open");
        assertThat(control.ask(200)).isEqualTo(Map.of("web1", 200));
        Proof.say(
                "a server that %s was cut off after %d connections without an answer: %s",
                failure.name().toLowerCase(java.util.Locale.ROOT), unanswered, console.reason(2));
    }

    /** Starts a separate node, to test a circuit breaker that is enabled from the start. */
    @Test
    void the_circuit_breaker_closes_after_trial_connections_to_a_recovered_server_succeed() throws Exception {
        try (ControlSite control = ControlSite.start(2, breaker(1000), ":recovery-step-sec 0")) {
            AutoCloseable failure = Failure.RESETS.begin(control);
            control.askUntilWeightsAre(100, 0);
            failure.close();

            control.askUntilWeightsAre(50, 50);

            assertThat(control.console().get("circuits").path(1).path("state").asText())
                    .isEqualTo("closed");
            assertThat(control.ask(100)).containsKeys("web1", "web2").doesNotContainKey(ControlSite.NOBODY);
        }
    }
}
