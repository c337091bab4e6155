package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Conditions;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.TargetCounters;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.policy.Drain;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests drains and health overrides that are restored from disk at startup. */
class RestoredConditionsTest extends HealthFixture {

    @Test
    void restoring_a_drain_at_startup_does_not_announce_a_new_drain_to_peers() {
        Drain drain = Drain.start(new Drain.Event.Start(Duration.ofSeconds(30), 0), fixture.nowMs);
        Conditions stored = Conditions.NONE.withDrains(Map.of(target(1), drain)).withForced(Map.of(target(2), false));

        fixture.engine.report(new Event.Restored(stored, Map.of(), Map.of(), Map.of(), Set.of()));
        fixture.apply("web: eth0 80" + THREE_TARGETS);

        assertThat(weights()).containsExactly(0, 0, 100);
        assertThat(fixture.decisions).isEmpty();
        assertThat(fixture.healthOverrides).isEmpty();
    }

    @Test
    void a_target_saved_as_unhealthy_stays_unhealthy_at_startup() {
        Engine[] engine = new Engine[1];
        Dataplane intercepting = (Dataplane) java.lang.reflect.Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Dataplane.class}, (_, method, arguments) -> {
                    if (method.getName().equals("networkChanged")) {
                        Conditions stored = Conditions.NONE.withForced(Map.of(target(1), false));
                        engine[0].report(new Event.Restored(stored, Map.of(), Map.of(), Map.of(), Set.of()));
                        engine[0].submit(new Event.Apply(
                                new Desired(List.of(ProxyText.proxy("web: eth0 80" + TWO_TARGETS)), Settings.DEFAULT)));
                    }
                    return method.invoke(fixture.dataplane, arguments);
                });
        engine[0] =
                new Engine(intercepting, (CountedFlows) _ -> 0, TargetCounters.NONE, () -> fixture.nowMs, Outbox.NONE);
        fixture.engine = engine[0];
        fixture.setLinks("eth0=2");

        fixture.report(new Event.NetworkChanged());

        assertThat(weights()).containsExactly(0, 100);
    }
}
