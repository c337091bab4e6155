package io.weir.engine.loop;

import io.weir.engine.Snapshot;
import io.weir.engine.Tally;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.Command;
import io.weir.engine.facts.Event.Fact;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters.Reading;
import io.weir.model.ControlPlane;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.policy.Decision;
import io.weir.testing.MemoryDataplane;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** An engine without a thread, with an in-memory data path and a clock that the test advances. */
final class EngineFixture {

    final MemoryDataplane dataplane;
    final Map<Integer, Long> flows = new HashMap<>();
    final Map<String, Long> flowsByProxy = new HashMap<>();

    /** Maps a proxy's numeric ID to the start time of that proxy's oldest flow. */
    final Map<Integer, Long> oldestFlowStartMs = new HashMap<>();

    /** Maps a target index to fake traffic counters. The fake data path attributes all traffic to proxy 1. */
    final Map<Integer, Tally> counters = new HashMap<>();

    final Map<Integer, Long> halfOpen = new HashMap<>();

    final List<Decision> decisions = new ArrayList<>();
    final Map<ProxyTarget, Optional<Boolean>> healthOverrides = new HashMap<>();
    final Map<ProxyTarget, Long> drainCounts = new HashMap<>();
    private final Outbox outbox = new Outbox() {
        @Override
        public void sendDecisions(List<Decision> batch) {
            decisions.addAll(batch);
        }

        @Override
        public void sendOverrides(Map<ProxyTarget, Optional<Boolean>> overrides) {
            healthOverrides.putAll(overrides);
        }

        @Override
        public void sendDrainCounts(Map<ProxyTarget, Long> remaining) {
            drainCounts.putAll(remaining);
        }
    };
    long nowMs = 1_000_000;
    long handovers;
    Engine engine;

    EngineFixture() {
        this(MemoryDataplane.strict());
    }

    EngineFixture(MemoryDataplane dataplane) {
        this.dataplane = dataplane;
        this.engine = engine();
    }

    private Engine engine() {
        return new Engine(dataplane, new FakeFlows(), this::readCounters, () -> nowMs, outbox);
    }

    /** A fake source of flow counts. Tests set the counts in {@code flows}, or per proxy in {@code flowsByProxy}. */
    private final class FakeFlows implements CountedFlows {

        @Override
        public long flowsOn(int target) {
            return flows.getOrDefault(target, 0L);
        }

        @Override
        public long flowsOn(int proxy, int target) {
            return flowsByProxy.getOrDefault(proxy + " to " + target, flowsOn(target));
        }

        @Override
        public Map<Integer, Duration> oldestFlows() {
            Map<Integer, Duration> ages = new HashMap<>();
            oldestFlowStartMs.forEach((proxy, startMs) -> ages.put(proxy, Duration.ofMillis(nowMs - startMs)));
            return ages;
        }

        @Override
        public long handovers() {
            return handovers;
        }

        @Override
        public int highestProxy() {
            return oldestFlowStartMs.keySet().stream().reduce(0, Math::max);
        }
    }

    private Map<Integer, Reading> readCounters(Set<Integer> targets) {
        Map<Integer, Reading> result = new HashMap<>();
        counters.forEach((target, tally) ->
                result.put(target, new Reading(tally, halfOpen.getOrDefault(target, 0L), Map.of(1, tally))));
        result.keySet().retainAll(targets);
        return result;
    }

    static ControlPlane leastConnections(ControlPlane control) {
        return new ControlPlane(
                control.health(),
                control.drains(),
                new ControlPlane.LoadBalancing(ControlPlane.Algorithm.LEAST_CONNECTIONS, true, Duration.ofSeconds(1)),
                control.rateLimits(),
                control.metrics(),
                control.adminApi(),
                control.accessLog(),
                control.dnsCache(),
                control.circuitBreaker(),
                control.cluster(),
                control.vrrpNotifyFifo());
    }

    /** Starts a new engine with an empty state on the same data path. */
    void restart() {
        engine = engine();
    }

    CompletableFuture<Snapshot> submit(Command command) {
        CompletableFuture<Snapshot> result = engine.submit(command);
        engine.runOnce(nowMs);
        return result;
    }

    void report(Fact fact) {
        engine.report(fact);
        engine.runOnce(nowMs);
    }

    void advance(long milliseconds) {
        nowMs += milliseconds;
        engine.runOnce(nowMs);
    }

    /** Tells the engine which network interfaces exist. The text lists names and indices: {@code eth0=2 eth1=3}. */
    void setLinks(String text) {
        Map<String, Event.Link> links = new HashMap<>();
        Arrays.stream(text.trim().split(" +")).filter(word -> !word.isEmpty()).forEach(word -> {
            String[] parts = word.split("=");
            links.put(parts[0], new Event.Link(Integer.parseInt(parts[1])));
        });
        report(new Event.LinksChanged(links));
    }

    CompletableFuture<Snapshot> apply(Settings settings, String... proxies) {
        List<Proxy> parsed = Arrays.stream(proxies).map(ProxyText::proxy).toList();
        return submit(new Event.Apply(new Desired(parsed, settings)));
    }

    CompletableFuture<Snapshot> apply(String... proxies) {
        return apply(Settings.DEFAULT, proxies);
    }
}
