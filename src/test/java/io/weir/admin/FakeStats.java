// SPDX-License-Identifier: Apache-2.0
package io.weir.admin;

import io.weir.api.Stats;
import io.weir.model.Endpoint;
import io.weir.model.Feed;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.NodeStats;
import io.weir.stats.DataPathCounts;
import io.weir.stats.FlowEvent;
import io.weir.stats.HelloOutcome;
import io.weir.stats.Latencies.TargetLatencies;
import io.weir.stats.Sourced;
import io.weir.testing.FakeCounts;
import java.util.List;
import java.util.Map;

/** Fake data path statistics, to which tests add latencies and events. */
record FakeStats(
        EngineOperations operations,
        FakeCounts counts,
        Map<Endpoint, TargetLatencies> latencies,
        Feed<FlowEvent> events,
        Feed<Sourced<FlowEvent>> sourcedEvents)
        implements Stats {

    @Override
    public void enable(boolean enabled) {
        operations.enableStatistics(enabled);
    }

    @Override
    public ConnectionStats connections() {
        throw new UnsupportedOperationException("the admin API queries Connections directly");
    }

    @Override
    public TargetTraffic traffic() {
        return TargetTraffic.read(operations::status, counts);
    }

    @Override
    public Map<ProxyTarget, DataPathCounts.Traffic> trafficByProxy() {
        return nodeStats().trafficByProxy();
    }

    @Override
    public List<DataPathCounts.Verdict> verdicts() {
        return counts.verdicts();
    }

    @Override
    public Map<String, Map<HelloOutcome, Long>> hellos() {
        return nodeStats().hellos();
    }

    @Override
    public Map<String, DataPathCounts.Table> tables() {
        return counts.tables();
    }

    @Override
    public Subscription<FlowEvent> subscribe(int capacity) {
        return events.subscribe(capacity);
    }

    @Override
    public Subscription<Sourced<FlowEvent>> subscribeWithSources(int capacity) {
        return sourcedEvents.subscribe(capacity);
    }

    @Override
    public long lostEvents() {
        return counts.eventsLost();
    }

    @SuppressWarnings("NullAway") // reading counters needs neither flow events nor the flow table
    private Stats nodeStats() {
        return new NodeStats(operations, null, null, counts);
    }
}
