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
final class Rig {

    final MemoryDataplane dataplane = MemoryDataplane.strict();
    final Map<Integer, Long> flows = new HashMap<>();
    final Map<String, Long> flowsByProxy = new HashMap<>();

    /** Maps a proxy's numeric ID to the start time of that proxy's oldest flow. */
    final Map<Integer, Long> flowsSince = new HashMap<>();

    /** Maps a target index to fake traffic counters. The fake data path attributes all traffic to proxy 1. */
    final Map<Integer, Tally> tallies = new HashMap<>();

    final List<Decision> decisions = new ArrayList<>();
    final Map<ProxyTarget, Optional<Boolean>> forced = new HashMap<>();
    final Map<ProxyTarget, Long> counted = new HashMap<>();
    private final Outbox outbox = new Outbox() {
        @Override
        public void decided(List<Decision> more) {
            decisions.addAll(more);
        }

        @Override
        public void forced(Map<ProxyTarget, Optional<Boolean>> overrides) {
            forced.putAll(overrides);
        }

        @Override
        public void counted(Map<ProxyTarget, Long> remaining) {
            counted.putAll(remaining);
        }
    };
    long now = 1_000_000;
    Engine engine = engine();

    private Engine engine() {
        return new Engine(dataplane, new Flows(), this::tallies, () -> now, outbox);
    }

    /** A fake source of flow counts. Tests set the counts in {@code flows}, or per proxy in {@code flowsByProxy}. */
    private final class Flows implements CountedFlows {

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
            flowsSince.forEach((proxy, since) -> ages.put(proxy, Duration.ofMillis(now - since)));
            return ages;
        }

        @Override
        public int highestProxy() {
            return flowsSince.keySet().stream().reduce(0, Math::max);
        }
    }

    private Map<Integer, Reading> tallies(Set<Integer> targets) {
        Map<Integer, Reading> result = new HashMap<>();
        tallies.forEach((target, tally) -> result.put(target, new Reading(tally, Map.of(1, tally))));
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
        CompletableFuture<Snapshot> answer = engine.submit(command);
        engine.runOnce(now);
        return answer;
    }

    void tell(Fact fact) {
        engine.report(fact);
        engine.runOnce(now);
    }

    void pass(long milliseconds) {
        now += milliseconds;
        engine.runOnce(now);
    }

    /** Tells the engine which network interfaces exist. The text lists names and indices: {@code eth0=2 eth1=3}. */
    void links(String text) {
        Map<String, Event.Link> links = new HashMap<>();
        Arrays.stream(text.trim().split(" +")).filter(word -> !word.isEmpty()).forEach(word -> {
            String[] sides = word.split("=");
            links.put(sides[0], new Event.Link(Integer.parseInt(sides[1])));
        });
        tell(new Event.LinksChanged(links));
    }

    CompletableFuture<Snapshot> apply(Settings settings, String... proxies) {
        List<Proxy> all = Arrays.stream(proxies).map(ProxyText::proxy).toList();
        return submit(new Event.Apply(new Desired(all, settings)));
    }

    CompletableFuture<Snapshot> apply(String... proxies) {
        return apply(Settings.DEFAULT, proxies);
    }
}
