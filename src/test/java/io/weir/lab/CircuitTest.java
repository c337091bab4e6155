package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.Map;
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
            AutoCloseable begin(Site site) {
                site.server(2).close();
                return () -> Backend.start(site.serverHost(2), "web2", Site.SERVER_PORT);
            }
        },
        /** The port is open, but connections are reset at once. */
        RESETS {
            @Override
            AutoCloseable begin(Site site) {
                site.server(2).resets(true);
                return () -> site.server(2).resets(false);
            }
        },
        /** Packets to the port are silently dropped. */
        SWALLOWS {
            @Override
            AutoCloseable begin(Site site) {
                site.serverHost(2)
                        .run("nft 'add table inet hole; add chain inet hole in { type filter hook input priority 0; };"
                                + " add rule inet hole in tcp dport " + Site.SERVER_PORT + " drop'");
                return () -> site.serverHost(2).run("nft delete table inet hole");
            }
        };

        /** Starts the failure. Closing the result ends it. */
        abstract AutoCloseable begin(Site site);
    }

    private static String breaker(int resetMs) {
        return ":circuit-breaker {:enabled true :window-size-ms 10000 :reset-timeout-ms " + resetMs + "}";
    }

    @ParameterizedTest
    @EnumSource
    void the_circuit_breaker_opens_for_a_failing_server(Failure failure) throws Exception {
        try (ControlSite control = ControlSite.start(2, breaker(600_000), ":syn-timeout-sec 1")) {
            Console console = control.console();
            failure.begin(control.site());

            int unanswered = control.askUntilWeightsAre(100, 0);

            assertThat(console.reason(2)).startsWith("circuit open");
            assertThat(control.ask(200)).isEqualTo(Map.of("web1", 200));
            Proof.say(
                    "a server that %s was cut off after %d connections without an answer: %s",
                    failure.name().toLowerCase(java.util.Locale.ROOT), unanswered, console.reason(2));
        }
    }

    @Test
    void the_circuit_breaker_closes_after_trial_connections_to_a_recovered_server_succeed() throws Exception {
        try (ControlSite control = ControlSite.start(2, breaker(1000), ":recovery-step-sec 0")) {
            AutoCloseable mending = Failure.RESETS.begin(control.site());
            control.askUntilWeightsAre(100, 0);
            mending.close();

            control.askUntilWeightsAre(50, 50);

            assertThat(control.console().get("circuits").path(1).path("state").asText())
                    .isEqualTo("closed");
            assertThat(control.ask(100)).containsKeys("web1", "web2").doesNotContainKey(ControlSite.NOBODY);
        }
    }
}
