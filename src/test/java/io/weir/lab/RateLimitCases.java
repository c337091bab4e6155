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
    private static final int COMING = 40;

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
        write("");
        control.console().post("reload", "");
    }

    @Test
    void a_rate_limit_drops_excess_new_connections_without_affecting_established_ones() throws Exception {
        try (Conversation established = control.open()) {
            assertThat(established.ask()).isEqualTo("web1");
            for (String whose : new String[] {"source", "backend"}) {
                String reason = whose.equals("source") ? "source_limited" : "target_limited";
                long dropped = control.weir().verdict(reason);
                long begun = System.nanoTime();
                control.console().post("rate-limits/" + whose, "{\"requests-per-sec\":1,\"burst\":" + BURST + "}");

                int answered = requireLimited(begun);

                assertThat(answered).isGreaterThanOrEqualTo(BURST);
                for (int i = 0; i < BURST; i++) {
                    assertThat(established.ask()).isEqualTo("web1");
                }
                assertThat(control.weir().verdict(reason) - dropped).isGreaterThanOrEqualTo(COMING - answered);

                control.console().delete("rate-limits");
                assertThat(control.ask(COMING)).isEqualTo(Map.of("web1", COMING));
                Proof.say("%d connections, per-%s rate limit: %d accepted", COMING, whose, answered);
            }
        }
    }

    @Test
    void a_reload_can_set_and_remove_a_rate_limit() throws Exception {
        String limit = ":rate-limits {:per-source {:requests-per-sec 1 :burst %d}}";
        long begun = System.nanoTime();
        write(limit.formatted(BURST));
        control.console().post("reload", "");
        assertThat(requireLimited(begun)).isGreaterThanOrEqualTo(BURST);

        write(limit.formatted(0));
        Program.End refused = control.weir()
                .start(List.of(), "reload", "--pin-path", control.weir().pins().toString())
                .end();
        assertThat(refused.status()).as(refused.toString()).isEqualTo(2);
        assertThat(refused.errors()).singleElement().asString().contains("settings.rate-limits.per-source.burst: ");
        requireLimited(begun);

        write("");
        control.console().post("reload", "");
        assertThat(control.ask(COMING)).isEqualTo(Map.of("web1", COMING));
    }

    private void write(String settings) {
        control.weir().write(control.config(control.targets(100), "", settings));
    }

    /**
     * Opens many connections, and checks that no more are answered than the limit allows.
     *
     * @param begun a {@link System#nanoTime} value taken before the limit was set
     * @return the number of connections that were answered
     */
    private int requireLimited(long begun) {
        Map<String, Integer> answers = control.ask(COMING);
        int answered = answers.getOrDefault("web1", 0);
        long seconds = Duration.ofNanos(System.nanoTime() - begun).toSeconds() + 1;
        assertThat(answered + answers.getOrDefault(ControlSite.NOBODY, 0)).isEqualTo(COMING);
        assertThat(answered).isLessThanOrEqualTo(Math.toIntExact(BURST + seconds));
        return answered;
    }
}
