package io.weir.node.operations;

import io.weir.api.Health;
import io.weir.api.TargetHealth;
import io.weir.engine.HealthStatus;
import io.weir.engine.Notice.HealthNotice;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.loop.Engine;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.policy.HealthTrack;
import io.weir.probe.CheckResult;
import io.weir.probe.HealthChecks;
import io.weir.probe.HealthProber;
import io.weir.probe.Probe;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Stream;

record EngineHealth(Engine engine, Commands commands, Probes probes) implements Health {

    @Override
    public List<TargetHealth> list() {
        Snapshot snapshot = engine.snapshot();
        return reports(snapshot, snapshot.proxies().stream());
    }

    @Override
    public List<TargetHealth> of(String proxy) {
        Snapshot snapshot = engine.snapshot();
        ProxyStatus found = snapshot.proxy(proxy).orElseThrow(() -> RefusedException.unknownProxy(proxy));
        return reports(snapshot, Stream.of(found));
    }

    @Override
    public Optional<TargetHealth> find(String proxy, Endpoint target) {
        Snapshot snapshot = engine.snapshot();
        return reports(snapshot, snapshot.proxy(proxy).stream()).stream()
                .filter(report -> report.target().endpoint().equals(target))
                .findFirst();
    }

    private List<TargetHealth> reports(Snapshot snapshot, Stream<ProxyStatus> proxies) {
        Map<ProxyTarget, HealthProber.Standing> checks = probes.standings();
        return proxies.flatMap(ProxyStatus::proxyTargets)
                .map(target -> report(target, snapshot, Optional.ofNullable(checks.get(target))))
                .toList();
    }

    private TargetHealth report(ProxyTarget target, Snapshot snapshot, Optional<HealthProber.Standing> checks) {
        Optional<HealthStatus> health =
                Optional.ofNullable(snapshot.conditions().health().get(target));
        return new TargetHealth(
                target,
                health.map(HealthStatus::status).orElse(HealthTrack.Status.UNKNOWN),
                health.map(HealthStatus::error).orElse(""),
                health.map(status -> commands.instant(status.since())),
                Optional.ofNullable(snapshot.conditions().forced().get(target)),
                checks,
                probes.checkedBy(target));
    }

    @Override
    public boolean isHealthy(String proxy, Endpoint target) {
        return find(proxy, target)
                .orElseThrow(() -> unknownTarget(proxy, target, ""))
                .isHealthy();
    }

    @Override
    public void force(String proxy, Endpoint target, boolean healthy) {
        commands.executeAndStore(new Event.ForceHealth(proxy, target, Optional.of(healthy)));
    }

    @Override
    public void release(String proxy, Endpoint target) {
        commands.executeAndStore(new Event.ForceHealth(proxy, target, Optional.empty()));
    }

    @Override
    public CompletionStage<CheckResult> checkNow(String proxy, Endpoint target) {
        return probes.checkNow(new ProxyTarget(proxy, target))
                .orElseThrow(() -> unknownTarget(proxy, target, " that is checked"));
    }

    private static RefusedException unknownTarget(String proxy, Endpoint target, String suffix) {
        return new RefusedException(Reason.UNKNOWN_TARGET, "proxy '" + proxy + "' has no target " + target + suffix);
    }

    @Override
    public CheckResult tcp(Endpoint target, Duration timeout) {
        return once(checks -> checks.tcp(target, timeout));
    }

    @Override
    public CheckResult http(Endpoint target, String path, Duration timeout, List<Integer> expectedCodes) {
        return once(checks -> checks.http(target, path, timeout, expectedCodes));
    }

    @Override
    public CheckResult https(Endpoint target, String path, Duration timeout, List<Integer> expectedCodes) {
        return once(checks -> checks.https(target, path, timeout, expectedCodes));
    }

    @Override
    public CheckResult once(Probe probe) {
        return once(checks -> checks.run(probe));
    }

    private static CheckResult once(Function<HealthChecks, CheckResult> check) {
        try (HealthChecks checks = new HealthChecks()) {
            return check.apply(checks);
        }
    }

    @Override
    public Subscription<HealthNotice> subscribe(int capacity) {
        return engine.subscribe(capacity, HealthNotice.class);
    }
}
