// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Downtime;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.facts.Event.HealthChanged.Checked;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.testing.Edns;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests which periods count as a target's downtime. */
class DowntimesTest {

    private static final Endpoint SERVER = Endpoint.of("10.0.0.1", 80);
    private static final ProxyTarget TARGET = new ProxyTarget("web", SERVER);
    private static final String BOTH = "\"10.0.0.1:80\" \"10.0.0.2:80\"";

    private final Rig rig = new Rig();

    @BeforeEach
    void start() {
        rig.links("eth0=2");
        reload(BOTH);
    }

    private void reload(String targets) {
        String proxy = "{:name \"web\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.1\" :port 80}"
                + " :default-target [" + targets + "]}";
        rig.submit(new Event.Apply(Edns.desired(proxy, ""))).join();
    }

    private void checked(Status status, long thenPassMs) {
        rig.tell(new Event.HealthChanged(Map.of(TARGET, Optional.of(new Checked(status, "")))));
        rig.pass(thenPassMs);
    }

    private void command(Event.Command command, long thenPassMs) {
        rig.submit(command).join();
        rig.pass(thenPassMs);
    }

    @Test
    void the_downtime_is_the_sum_of_all_unhealthy_periods_including_the_current_one() {
        checked(Status.HEALTHY, 100);
        assertThat(rig.engine.downtime(TARGET)).isEqualTo(Downtime.NONE);

        checked(Status.UNHEALTHY, 3_000);
        checked(Status.HEALTHY, 500);
        assertThat(rig.engine.downtime(TARGET)).isEqualTo(new Downtime(false, 3_000, Optional.of(500L)));

        checked(Status.UNHEALTHY, 40);
        assertThat(rig.engine.downtime(TARGET)).isEqualTo(new Downtime(true, 3_040, Optional.of(40L)));
    }

    @Test
    void failures_count_as_downtime_but_a_drain_does_not() {
        // Downtime is the time during which the target is unhealthy, is forced down, or has an open circuit.
        command(new Event.StartDrain(Optional.empty(), SERVER, Optional.empty()), 1);
        command(new Event.ForceHealth("web", SERVER, Optional.of(false)), 20);
        checked(Status.UNHEALTHY, 300);
        command(new Event.ForceHealth("web", SERVER, Optional.of(true)), 4_000);
        command(new Event.ForceCircuit(Optional.empty(), SERVER, CircuitAction.OPEN), 50_000);

        assertThat(rig.engine.downtime(TARGET).totalMs()).isEqualTo(50_320);
    }

    @Test
    void a_target_keeps_its_recorded_downtime_unless_a_reload_removes_the_target() {
        checked(Status.UNHEALTHY, 3_000);
        reload(BOTH + " \"10.0.0.3:80\"");
        rig.pass(500);
        assertThat(rig.engine.downtime(TARGET)).isEqualTo(new Downtime(true, 3_500, Optional.of(3_500L)));

        reload("\"10.0.0.2:80\"");
        reload(BOTH);
        assertThat(rig.engine.downtime(TARGET)).isEqualTo(Downtime.NONE);
    }
}
