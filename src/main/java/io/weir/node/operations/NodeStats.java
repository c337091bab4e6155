package io.weir.node.operations;

import io.weir.api.Connections;
import io.weir.api.Operations;
import io.weir.api.Stats;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.stats.ConnectionFilter;
import io.weir.stats.Connections.Totals;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.DataPathCounts.Table;
import io.weir.stats.DataPathCounts.Traffic;
import io.weir.stats.DataPathCounts.Verdict;
import io.weir.stats.FlowEvent;
import io.weir.stats.FlowStatistics;
import io.weir.stats.HelloOutcome;
import io.weir.stats.Latencies.TargetLatencies;
import io.weir.stats.Sourced;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

public record NodeStats(Operations operations, FlowStatistics statistics, Connections table, DataPathCounts counts)
        implements Stats {

    @Override
    public void enable(boolean enabled) {
        operations.enableStatistics(enabled);
    }

    @Override
    public ConnectionStats connections() {
        Totals totals = table.totals(ConnectionFilter.ALL);
        Flow.Totals traffic = totals.traffic();
        return new ConnectionStats(
                totals.byState().getOrDefault(Flow.State.ESTABLISHED, 0L),
                traffic.packetsToTarget(),
                traffic.bytesToTarget(),
                traffic.packetsToClient(),
                traffic.bytesToClient());
    }

    @Override
    public TargetTraffic traffic() {
        return TargetTraffic.read(operations::status, counts);
    }

    @Override
    public Map<ProxyTarget, Traffic> trafficByProxy() {
        Snapshot snapshot = operations.status();
        Map<Place, Traffic> byIndex = counts.trafficByProxy(snapshot.targets().keySet());
        Map<Integer, Endpoint> targets = snapshot.targetsStillIn(operations.status());
        Map<ProxyTarget, Traffic> byName = new HashMap<>();
        byIndex.forEach((key, traffic) -> {
            String proxy = snapshot.proxyNames().get(key.proxy());
            Endpoint target = targets.get(key.target());
            if (proxy != null && target != null) {
                byName.put(new ProxyTarget(proxy, target), traffic);
            }
        });
        return Collections.unmodifiableMap(byName);
    }

    @Override
    public List<Verdict> verdicts() {
        return counts.verdicts();
    }

    @Override
    public Map<String, Map<HelloOutcome, Long>> hellos() {
        Snapshot snapshot = operations.status();
        Map<Integer, Map<HelloOutcome, Long>> byIndex = counts.hellos();
        Map<String, Map<HelloOutcome, Long>> byName = new LinkedHashMap<>();
        for (Snapshot.ProxyStatus status : snapshot.proxies()) {
            if (!status.sniRoutes().isEmpty()) {
                Map<HelloOutcome, Long> proxyCounts = byIndex.getOrDefault(status.number(), Map.of());
                Map<HelloOutcome, Long> outcomes = new EnumMap<>(HelloOutcome.class);
                for (HelloOutcome outcome : HelloOutcome.values()) {
                    outcomes.put(outcome, proxyCounts.getOrDefault(outcome, 0L));
                }
                byName.put(status.proxy().name(), Collections.unmodifiableMap(outcomes));
            }
        }
        return Collections.unmodifiableMap(byName);
    }

    @Override
    public Map<String, Table> tables() {
        return counts.tables();
    }

    @Override
    public Map<Endpoint, TargetLatencies> latencies() {
        return statistics.latencies().all();
    }

    @Override
    public Subscription<FlowEvent> subscribe(int capacity) {
        return statistics.stream().subscribe(capacity);
    }

    @Override
    public Subscription<Sourced<FlowEvent>> subscribeWithSources(int capacity) {
        return statistics.stream().subscribeWithSources(capacity);
    }

    @Override
    public long lostEvents() {
        return counts.eventsLost();
    }
}
