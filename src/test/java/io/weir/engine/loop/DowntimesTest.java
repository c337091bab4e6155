// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Downtime;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.testing.EdnFixtures;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests which periods count as a target's downtime. */
class DowntimesTest {

    private static final Endpoint ENDPOINT = Endpoint.of("10.0.0.1", 80);
    private static final ProxyTarget TARGET = new ProxyTarget("web", ENDPOINT);
    private static final String TWO_TARGETS = "\"10.0.0.1:80\" \"10.0.0.2:80\"";

    private final EngineFixture fixture = new EngineFixture();

    @BeforeEach
    void start() {
        fixture.setLinks("eth0=2");
        reload(TWO_TARGETS);
    }

    private void reload(String targets) {
        String proxy = "{:name \"web\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.1\" :port 80}"
                + " :default-target [" + targets + "]}";
        fixture.submit(new Event.Apply(EdnFixtures.desired(proxy, ""))).join();
    }

    private void reportHealth(Status status, long advanceMs) {
        fixture.report(new Event.HealthChanged(Map.of(TARGET, Optional.of(new Result(status, "")))));
        fixture.advance(advanceMs);
    }

    private void submit(Event.Command command, long advanceMs) {
        fixture.submit(command).join();
        fixture.advance(advanceMs);
    }

    @Test
    void the_downtime_is_the_sum_of_all_unhealthy_periods_including_the_current_one() {
        reportHealth(Status.HEALTHY, 100);
        assertThat(fixture.engine.downtime(TARGET)).isEqualTo(Downtime.NONE);

        reportHealth(Status.UNHEALTHY, 3_000);
        reportHealth(Status.HEALTHY, 500);
        assertThat(fixture.engine.downtime(TARGET)).isEqualTo(new Downtime(false, 3_000, Optional.of(500L)));

        reportHealth(Status.UNHEALTHY, 40);
        assertThat(fixture.engine.downtime(TARGET)).isEqualTo(new Downtime(true, 3_040, Optional.of(40L)));
    }

    @Test
    void failures_count_as_downtime_but_a_drain_does_not() {
        // Downtime is the time during which the target is unhealthy, is forced down, or has an open circuit.
        submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.empty()), 1);
        submit(new Event.ForceHealth("web", ENDPOINT, Optional.of(false)), 20);
        reportHealth(Status.UNHEALTHY, 300);
        submit(new Event.ForceHealth("web", ENDPOINT, Optional.of(true)), 4_000);
        submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN), 50_000);

        assertThat(fixture.engine.downtime(TARGET).totalMs()).isEqualTo(50_320);
    }

    @Test
    void a_reload_resets_only_the_downtime_of_removed_targets() {
        reportHealth(Status.UNHEALTHY, 3_000);
        reload(TWO_TARGETS + " \"10.0.0.3:80\"");
        fixture.advance(500);
        assertThat(fixture.engine.downtime(TARGET)).isEqualTo(new Downtime(true, 3_500, Optional.of(3_500L)));

        reload("\"10.0.0.2:80\"");
        reload(TWO_TARGETS);
        assertThat(fixture.engine.downtime(TARGET)).isEqualTo(Downtime.NONE);
    }
}
