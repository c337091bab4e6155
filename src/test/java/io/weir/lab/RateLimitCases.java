package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests rate limits with real connections. */
abstract class RateLimitCases {

    private static final int BURST = 5;
    private static final int CONNECTIONS = 40;

    private static int clientNumber = 100;

    private final ControlSite control;

    RateLimitCases(ControlSite shared) {
        this.control = shared.withNewService(1, "", "");
    }

    /** Gives each test its own client address, whose token bucket is still full. */
    @BeforeEach
    void useNewClientAddress() {
        String address = "192.0.2." + ++clientNumber;
        control.site().client().address("eth0", address + "/24");
        control.site().client().run("ip route replace " + Site.VIP_V4 + " dev eth0 src " + address);
    }

    @AfterEach
    void removeLimitsAndRoute() {
        control.site().client().run("ip route del " + Site.VIP_V4);
        writeConfig("");
        control.api().post("reload", "");
    }

    @Test
    void a_rate_limit_drops_excess_new_connections_without_affecting_established_ones() throws Exception {
        try (EchoClient established = control.open()) {
            assertThat(established.request()).isEqualTo("web1");
            for (String scope : new String[] {"source", "backend"}) {
                String reason = scope.equals("source") ? "source_limited" : "target_limited";
                long droppedBefore = control.weir().packetCount(reason);
                long startNanos = System.nanoTime();
                control.api().post("rate-limits/" + scope, "{\"requests-per-sec\":1,\"burst\":" + BURST + "}");

                int accepted = assertLimited(startNanos);

                assertThat(accepted).isGreaterThanOrEqualTo(BURST);
                for (int i = 0; i < BURST; i++) {
                    assertThat(established.request()).isEqualTo("web1");
                }
                assertThat(control.weir().packetCount(reason) - droppedBefore)
                        .isGreaterThanOrEqualTo(CONNECTIONS - accepted);

                control.api().delete("rate-limits");
                assertThat(control.request(CONNECTIONS)).isEqualTo(Map.of("web1", CONNECTIONS));
                Measurements.report("%d connections, per-%s rate limit: %d accepted", CONNECTIONS, scope, accepted);
            }
        }
    }

    @Test
    void a_reload_can_set_and_remove_a_rate_limit() throws Exception {
        String limit = ":rate-limits {:per-source {:requests-per-sec 1 :burst %d}}";
        long startNanos = System.nanoTime();
        writeConfig(limit.formatted(BURST));
        control.api().post("reload", "");
        assertThat(assertLimited(startNanos)).isGreaterThanOrEqualTo(BURST);

        writeConfig(limit.formatted(0));
        Program.Exit refused = control.weir()
                .start(
                        List.of(),
                        "reload",
                        "--pin-path",
                        control.weir().pinPath().toString())
                .awaitExit();
        assertThat(refused.status()).as(refused.toString()).isEqualTo(2);
        assertThat(refused.errors()).singleElement().asString().contains("settings.rate-limits.per-source.burst: ");
        assertLimited(startNanos);

        writeConfig("");
        control.api().post("reload", "");
        assertThat(control.request(CONNECTIONS)).isEqualTo(Map.of("web1", CONNECTIONS));
    }

    private void writeConfig(String settings) {
        control.weir().writeConfig(control.config(control.targets(100), "", settings));
    }

    /**
     * Opens many connections, and checks that no more are answered than the limit allows.
     *
     * @param startNanos a {@link System#nanoTime} value taken before the limit was set
     * @return the number of connections that were answered
     */
    private int assertLimited(long startNanos) {
        Map<String, Integer> replies = control.request(CONNECTIONS);
        int accepted = replies.getOrDefault("web1", 0);
        long seconds = Duration.ofNanos(System.nanoTime() - startNanos).toSeconds() + 1;
        assertThat(accepted + replies.getOrDefault(ControlSite.NO_RESPONSE, 0)).isEqualTo(CONNECTIONS);
        assertThat(accepted).isLessThanOrEqualTo(Math.toIntExact(BURST + seconds));
        return accepted;
    }
}
