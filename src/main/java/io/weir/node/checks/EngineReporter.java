// SPDX-License-Identifier: Apache-2.0
package io.weir.node.checks;

import io.weir.admin.metrics.CheckLatencies;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.engine.loop.Engine;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.policy.HealthTrack;
import io.weir.policy.HealthTrack.Status;
import io.weir.probe.CheckResult;
import io.weir.probe.HealthProber;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

final class EngineReporter implements HealthProber.Sink {

    private final Engine engine;
    final CheckLatencies latencies = new CheckLatencies();
    private final Map<ProxyTarget, Result> lastFailures = new ConcurrentHashMap<>();
    private final Set<ProxyTarget> reportedUnhealthy = ConcurrentHashMap.newKeySet();

    /**
     * Only these proxies have each failed check reported. A report makes the engine plan again, and only a circuit
     * breaker needs it.
     */
    private volatile Set<String> proxiesWithBreaker = Set.of();

    EngineReporter(Engine engine) {
        this.engine = engine;
    }

    @Override
    public void onResult(ProxyTarget target, CheckResult result) {
        switch (result) {
            case CheckResult.Passed passed -> {
                latencies.add(target, passed.latency());
                lastFailures.remove(target);
            }
            case CheckResult.Failed failed -> onFailure(target, failed);
            case CheckResult.NotMade skipped -> {
                // The check could not run. Report UNKNOWN, because startup waits until each target has a result.
                if (engine.state().checks().awaitsFirstCheck(target)) {
                    report(target, new Result(Status.UNKNOWN, skipped.message()));
                }
            }
        }
    }

    private void onFailure(ProxyTarget target, CheckResult.Failed failed) {
        latencies.add(target, failed.latency());
        Result failure =
                new Result(Status.UNHEALTHY, failed.message(), failed.error().isLocalFault());
        lastFailures.put(target, failure);
        if (!failure.isLocalFault() && proxiesWithBreaker.contains(target.proxy())) {
            engine.report(new Event.ChecksFailed(Map.of(target, 1L)));
        }
        // The target may stay unhealthy while the cause changes. Tell the engine if the fault has moved from the target
        // to this host (such as a missing route), or back.
        if (reportedUnhealthy.contains(target)
                && failure.isLocalFault()
                        != engine.state().checks().localFaults().contains(target)) {
            report(target, failure);
        }
    }

    @Override
    public void onChange(ProxyTarget target, HealthTrack track) {
        reportedUnhealthy.remove(target);
        if (track.status() == Status.HEALTHY) {
            report(target, new Result(Status.HEALTHY, ""));
        } else if (track.status() == Status.UNHEALTHY) {
            reportedUnhealthy.add(target);
            // If this process has seen no failed check yet, use the error text that was restored from the state file.
            Result restored =
                    new Result(Status.UNHEALTHY, engine.state().checks().error(target));
            report(target, lastFailures.getOrDefault(target, restored));
        }
    }

    void updateProxiesWithBreaker(Stream<Proxy> proxies, Settings settings) {
        proxiesWithBreaker = proxies.filter(
                        proxy -> proxy.circuitBreaker(settings).enabled())
                .map(Proxy::name)
                .collect(Collectors.toSet());
    }

    /** Keeps only the given targets, so that entries for removed targets do not pile up. */
    void retainTargets(Set<ProxyTarget> targets) {
        latencies.retainOnly(targets);
        lastFailures.keySet().retainAll(targets);
        reportedUnhealthy.retainAll(targets);
    }

    private void report(ProxyTarget target, Result result) {
        engine.report(new Event.HealthChanged(Map.of(target, Optional.of(result))));
    }
}
