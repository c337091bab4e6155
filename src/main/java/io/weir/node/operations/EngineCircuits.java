package io.weir.node.operations;

import io.weir.api.CircuitReport;
import io.weir.api.Circuits;
import io.weir.engine.CircuitStatus;
import io.weir.engine.Conditions;
import io.weir.engine.Notice.CircuitNotice;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.loop.Engine;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.Subscription;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

record EngineCircuits(Engine engine, Commands commands) implements Circuits {

    @Override
    public List<CircuitReport> list() {
        Snapshot snapshot = engine.snapshot();
        Settings settings = snapshot.settings().orElse(Settings.DEFAULT);
        Conditions conditions = snapshot.conditions();
        List<CircuitReport> reports = new ArrayList<>();
        for (ProxyStatus proxy : snapshot.proxies()) {
            boolean enabled = proxy.proxy().circuitBreaker(settings).enabled();
            proxy.proxyTargets().forEach(target -> reports.add(report(target, enabled, conditions.circuit(target))));
        }
        return Collections.unmodifiableList(reports);
    }

    private CircuitReport report(ProxyTarget target, boolean enabled, CircuitStatus status) {
        Optional<Instant> since = commands.instant(status.since());
        return new CircuitReport(
                target, enabled, status.state(), status.errorRate(), status.why(), since, status.isHeld());
    }

    @Override
    public void open(Optional<String> proxy, Endpoint target) {
        commands.executeAndStore(new Event.ForceCircuit(proxy, target, CircuitAction.OPEN));
    }

    @Override
    public void close(Optional<String> proxy, Endpoint target) {
        commands.executeAndStore(new Event.ForceCircuit(proxy, target, CircuitAction.CLOSE));
    }

    @Override
    public void reset(Optional<String> proxy, Endpoint target) {
        commands.executeAndStore(new Event.ForceCircuit(proxy, target, CircuitAction.RESET));
    }

    @Override
    public Subscription<CircuitNotice> subscribe(int capacity) {
        return engine.subscribe(capacity, CircuitNotice.class);
    }
}
