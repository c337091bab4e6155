package io.weir.engine.loop;

import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.policy.HealthTrack.Status;
import io.weir.testing.SettingsWithHealthChecks;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;

/** Base class for tests that report health check results to the engine and read the target weights. */
abstract class HealthFixture {

    static final Settings WITH_CHECKS = SettingsWithHealthChecks.of(HealthCheck.DEFAULT);
    static final String TWO_TARGETS = " -> 10.0.0.1:80*50 10.0.0.2:80*50";
    static final String THREE_TARGETS = " -> 10.0.0.1:80*40 10.0.0.2:80*40 10.0.0.3:80*20";

    final EngineFixture fixture = new EngineFixture();

    @BeforeEach
    void setUp() {
        fixture.dataplane.allowsEmptyGroups = true;
        fixture.setLinks("eth0=2");
    }

    void applyHealthy(String proxy) {
        fixture.apply(WITH_CHECKS, proxy);
        localResult(1, Status.HEALTHY, "");
        localResult(2, Status.HEALTHY, "");
    }

    void localResult(int number, Status status, String error) {
        fixture.report(new Event.HealthChanged(Map.of(target(number), Optional.of(new Result(status, error)))));
    }

    void localNoRoute(int number) {
        fixture.report(new Event.HealthChanged(
                Map.of(target(number), Optional.of(new Result(Status.UNHEALTHY, "no route", true)))));
    }

    static ProxyTarget target(int number) {
        return new ProxyTarget("web", Endpoint.of("10.0.0." + number, 80));
    }

    List<Snapshot.TargetStatus> targets() {
        return fixture.engine.snapshot().proxies().getFirst().allTargets().toList();
    }

    List<Integer> weights() {
        return targets().stream().map(Snapshot.TargetStatus::weight).toList();
    }
}
