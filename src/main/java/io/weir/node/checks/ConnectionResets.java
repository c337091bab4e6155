// SPDX-License-Identifier: Apache-2.0
package io.weir.node.checks;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.State;
import io.weir.engine.loop.Engine;
import io.weir.model.Flow;
import io.weir.model.Mode;
import io.weir.model.OnUnhealthy;
import io.weir.model.Plural;
import io.weir.model.Protocol;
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
    private Snapshot seen = Snapshot.NONE;

    /** How many connections each failed or removed target had at the last check. An increase triggers another reset. */
    private Map<Place, Long> countsAtLastScan = Map.of();

    /**
     * The failed targets that were still getting new connections when {@link #resetFailed} last ran. Weir uses failed
     * targets as a last resort if no target is healthy.
     */
    private Set<Place> lastResorts = Set.of();

    public ConnectionResets(Engine engine, TrackedFlows flows, DataPathCounts counts) {
        this.engine = engine;
        this.flows = flows;
        this.counts = counts;
    }

    /** Waits up to a second for a change in the engine, and then resets the connections to failed targets. */
    public void awaitAndReset() throws InterruptedException {
        seen = engine.awaitAfter(seen.generation(), MAX_WAIT);
        resetFailed(seen, engine.state());
    }

    private void resetFailed(Snapshot snapshot, State state) {
        Map<Place, Boolean> serving = new HashMap<>();
        Set<Integer> resetting = new HashSet<>();
        Set<Integer> directReturn = new HashSet<>();
        Set<Place> healthy = new HashSet<>();
        for (ProxyStatus status : snapshot.proxies()) {
            if (status.proxy().option(ProxyOption.ON_UNHEALTHY) == OnUnhealthy.RESET) {
                resetting.add(status.number());
                if (status.proxy().option(ProxyOption.MODE) == Mode.DSR) {
                    directReturn.add(status.number());
                }
                status.allTargets()
                        .forEach(target -> target.endpoint().ifPresent(endpoint -> {
                            Place place = new Place(status.number(), target.index());
                            serving.merge(
                                    place, !(target.reason() instanceof Weights.Reason.Excluded), Boolean::logicalOr);
                            if (!state.adjustment(new ProxyTarget(status.proxy().name(), endpoint))
                                    .hasFailed()) {
                                healthy.add(place);
                            }
                        }));
            }
        }
        Map<Place, Long> out = resetting.isEmpty()
                ? new HashMap<>()
                : active(place -> resetting.contains(place.proxy()) && !healthy.contains(place));
        serving.keySet().stream()
                .filter(place -> !healthy.contains(place))
                .forEach(place -> out.putIfAbsent(place, 0L));
        // Reset a target's connections when the target first fails. Reset them again whenever their number rises.
        //
        // The exception is a failed target that is used as a last resort, because no target is healthy. Its new
        // connections are left alone at first. They are reset once the target stops being a last resort.
        Set<Place> due = out.keySet().stream()
                .filter(place -> !countsAtLastScan.containsKey(place)
                        || (out.getOrDefault(place, 0L) > countsAtLastScan.getOrDefault(place, 0L)
                                        || lastResorts.contains(place))
                                && !serving.getOrDefault(place, false))
                .collect(Collectors.toSet());
        if (!due.isEmpty()) {
            reset(due, directReturn);
            out.putAll(active(due::contains));
        }
        countsAtLastScan = out;
        lastResorts = out.keySet().stream()
                .filter(place -> serving.getOrDefault(place, false))
                .collect(Collectors.toSet());
    }

    private Map<Place, Long> active(Predicate<Place> wanted) {
        Map<Place, Long> active = new HashMap<>();
        counts.connections().forEach((place, connections) -> {
            if (wanted.test(place)) {
                active.put(place, connections.active());
            }
        });
        return active;
    }

    /**
     * Resets the established TCP connections to the given targets. With direct server return, also resets the
     * connections that are already closing, because the server may still be sending after the client's FIN.
     *
     * @param directReturn the numbers of the proxies in {@code :dsr} mode
     */
    private void reset(Set<Place> places, Set<Integer> directReturn) {
        List<Flow> ended = new ArrayList<>();
        flows.walk(tracked -> {
            Flow flow = tracked.flow();
            if (flow.protocol() == Protocol.TCP
                    && (flow.state() == Flow.State.ESTABLISHED
                            || directReturn.contains(tracked.proxy()) && !tracked.silent())
                    && places.contains(new Place(tracked.proxy(), tracked.target()))) {
                ended.add(flow);
            }
            return true;
        });
        flows.end(ended);
        if (!ended.isEmpty()) {
            LOG.info("reset {} of failed or removed targets", Plural.of(ended.size(), "connection"));
        }
    }
}
