// SPDX-License-Identifier: Apache-2.0
package io.weir.node.checks;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.State;
import io.weir.engine.loop.Engine;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Mode;
import io.weir.model.OnUnhealthy;
import io.weir.model.Plural;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyTarget;
import io.weir.policy.Weights;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.TrackedFlows;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@code :on-unhealthy :reset}: resets this node's TCP connections to targets that have failed or were
 * removed. This includes connections that the node takes over from a peer later.
 */
public final class ConnectionResets {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectionResets.class);

    private static final Duration MAX_WAIT = Duration.ofSeconds(1);

    private final Engine engine;
    private final TrackedFlows flows;
    private final DataPathCounts counts;
    private Snapshot snapshot = Snapshot.NONE;

    private Map<Place, Long> countsAtLastScan = Map.of();

    /** The failed targets that Weir was using as a last resort at the previous scan. */
    private Set<Place> lastResorts = Set.of();

    public ConnectionResets(Engine engine, TrackedFlows flows, DataPathCounts counts) {
        this.engine = engine;
        this.flows = flows;
        this.counts = counts;
    }

    public void awaitAndReset() throws InterruptedException {
        boolean isFirstScan = snapshot.settings().isEmpty();
        snapshot = engine.awaitAfter(snapshot.generation(), MAX_WAIT);
        State state = engine.state();
        Set<Integer> resetProxies = new HashSet<>();
        Set<Integer> dsrProxies = new HashSet<>();
        Set<Place> serving = new HashSet<>();
        Set<Place> healthy = new HashSet<>();
        Map<Place, Long> failed = new HashMap<>();
        for (ProxyStatus status : snapshot.proxies()) {
            Proxy proxy = status.proxy();
            if (proxy.option(ProxyOption.ON_UNHEALTHY) != OnUnhealthy.RESET) {
                continue;
            }
            resetProxies.add(status.number());
            if (proxy.option(ProxyOption.MODE) == Mode.DSR) {
                dsrProxies.add(status.number());
            }
            status.allTargets().filter(target -> target.endpoint().isPresent()).forEach(target -> {
                Place key = new Place(status.number(), target.index());
                Endpoint endpoint = target.endpoint().orElseThrow();
                if (state.adjustment(new ProxyTarget(proxy.name(), endpoint)).hasFailed()) {
                    failed.put(key, 0L);
                } else {
                    healthy.add(key);
                }
                if (!(target.reason() instanceof Weights.Reason.Excluded)) {
                    serving.add(key);
                }
            });
        }
        failed.keySet().removeAll(healthy);
        if (!resetProxies.isEmpty()) {
            countActive(key -> resetProxies.contains(key.proxy()) && !healthy.contains(key), failed);
        }
        // Find the targets whose connections must be reset:
        // - a target that has just failed, except for a last resort at the first scan, whose failure may be old;
        // - an out-of-service target that has gained connections, because this node took them over from a peer;
        // - a failed target that was serving as a last resort until now.
        Set<Place> due = new HashSet<>();
        failed.forEach((key, count) -> {
            Long previous = countsAtLastScan.get(key);
            boolean isDue = serving.contains(key)
                    ? previous == null && !isFirstScan
                    : previous == null || count > previous || lastResorts.contains(key);
            if (isDue) {
                due.add(key);
            }
        });
        if (!due.isEmpty()) {
            reset(due, dsrProxies);
            countActive(due::contains, failed);
        }
        countsAtLastScan = failed;
        lastResorts = failed.keySet().stream().filter(serving::contains).collect(Collectors.toSet());
    }

    private void countActive(Predicate<Place> filter, Map<Place, Long> result) {
        counts.connections().forEach((key, connections) -> {
            if (filter.test(key)) {
                result.put(key, connections.active());
            }
        });
    }

    /**
     * Resets the established TCP connections to these targets. With direct server return, also resets half-closed
     * connections, because the server may still be sending.
     */
    private void reset(Set<Place> keys, Set<Integer> dsrProxies) {
        List<Flow> toReset = new ArrayList<>();
        flows.walk(tracked -> {
            Flow flow = tracked.flow();
            if (flow.protocol() == Protocol.TCP
                    && (flow.state() == Flow.State.ESTABLISHED
                            || dsrProxies.contains(tracked.proxy()) && !tracked.isHidden())
                    && keys.contains(new Place(tracked.proxy(), tracked.target()))) {
                toReset.add(flow);
            }
            return true;
        });
        flows.end(toReset);
        if (!toReset.isEmpty()) {
            LOG.info("reset {} of failed or removed targets", Plural.of(toReset.size(), "connection"));
        }
    }
}
