// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.DrainPeers;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.Fact;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests that {@link Fact#mergeWith}, which merges two queued engine events, is associative. The engine's queue, {@link
 * Mailbox}, relies on this.
 */
class FactMergeTest {

    private static final NodeId NODE = new NodeId("lb-1");
    private static final Function<NodeId, String> NODE_NAMES = NodeId::name;
    private static final List<String> HOSTS = List.of("a.example", "b.example");
    private static final List<Endpoint> ENDPOINTS = List.of(Endpoint.of("10.0.0.1", 80), Endpoint.of("10.0.0.2", 80));
    private static final List<ProxyTarget> TARGETS =
            ENDPOINTS.stream().map(endpoint -> new ProxyTarget("web", endpoint)).toList();

    @Test
    void merging_queued_engine_events_is_associative() {
        Seed.runCases(400, random -> {
            List<Fact> first = randomFacts(random);
            List<Fact> second = randomFacts(random);
            List<Fact> third = randomFacts(random);
            for (int type = 0; type < first.size(); type++) {
                Fact a = first.get(type);
                Fact b = second.get(type);
                Fact c = third.get(type);
                assertThat(c.mergeWith(b).mergeWith(a)).isEqualTo(c.mergeWith(b.mergeWith(a)));
            }
        });
    }

    /** Returns one random event of each type that supports merging with {@link Fact#mergeWith}. */
    private static List<Fact> randomFacts(Random random) {
        IntFunction<List<IpAddress>> addresses = n -> List.of(IpAddress.parse("10.0.0." + n));
        return List.of(
                new Event.NamesResolved(randomMap(random, HOSTS, addresses), randomMap(random, HOSTS, addresses)),
                new Event.ReplicasStored(randomMap(random, ENDPOINTS, n -> n).keySet()),
                new Event.HealthChanged(
                        randomMap(random, TARGETS, n -> Optional.of(new Result(Status.UNHEALTHY, "error " + n)))),
                new Event.ChecksFailed(randomMap(random, TARGETS, n -> (long) n)),
                new ClusterUpdate(
                        NODE,
                        randomMap(random, TARGETS, n -> new SharedFact.Health(true, "", false, false, time(n))),
                        randomMap(random, TARGETS, n -> new SharedFact.Circuit(n, true, false, "", time(n))),
                        randomMap(
                                random,
                                TARGETS,
                                n -> new SharedFact.Drain(time(n), Duration.ofSeconds(30), Optional.empty())),
                        randomMap(random, TARGETS, n -> new SharedFact.Forced(Optional.of(true), time(n))),
                        randomMap(random, TARGETS, n -> new ClusterUpdate.PeerCounts(time(n), Map.of())),
                        Optional.of(DrainPeers.allAlive(Set.of(new NodeId("lb-" + random.nextInt(9)))))
                                .filter(_ -> random.nextBoolean()),
                        Stream.of(SharedFact.Kind.values())
                                .filter(_ -> random.nextInt(3) == 0)
                                .collect(Collectors.toSet()),
                        NODE_NAMES));
    }

    /** Returns a map with a random subset of the keys and random values. */
    private static <K, V> Map<K, V> randomMap(Random random, List<K> keys, IntFunction<V> value) {
        Map<K, V> map = new HashMap<>();
        for (K key : keys) {
            if (random.nextBoolean()) {
                map.put(key, value.apply(random.nextInt(1, 100)));
            }
        }
        return map;
    }

    private static HybridTime time(int millis) {
        return new HybridTime(millis, 0, NODE);
    }
}
