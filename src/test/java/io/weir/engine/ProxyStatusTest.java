// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Proxy;
import io.weir.policy.Weights;
import io.weir.testing.EdnFixtures;
import io.weir.testing.Seed;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ProxyStatusTest {

    private static final Proxy PROXY = EdnFixtures.desired("""
            {:name "web" :listen {:address "192.0.2.1" :port 80} :default-target "10.0.0.1:80"
             :source-routes [{:source "10.9.0.0/16" :target "10.0.0.1:80"}]
             :sni-routes [{:sni-hostname "example.com" :target "10.0.0.1:80"}]}""", "").proxies().getFirst();

    private static final List<List<TargetStatus>> GROUPS = List.of(group(1), group(1), group(2), group(1, 1));

    @Test
    void the_fast_weight_comparison_agrees_with_a_plain_list_comparison() {
        Seed.runCases(2000, random -> {
            ProxyStatus first = randomStatus(random);
            ProxyStatus second = randomStatus(random);
            assertThat(first.hasWeightsOf(second)).isEqualTo(weights(first).equals(weights(second)));
        });
    }

    private static List<Integer> weights(ProxyStatus status) {
        return status.allTargets().map(TargetStatus::weight).toList();
    }

    private static ProxyStatus randomStatus(Random random) {
        Supplier<List<TargetStatus>> groups = () -> GROUPS.get(random.nextInt(GROUPS.size()));
        return new ProxyStatus(
                PROXY,
                1,
                groups.get(),
                Stream.generate(() -> new RouteStatus(PROXY.sourceRoutes().getFirst(), List.of(), groups.get()))
                        .limit(random.nextInt(3))
                        .toList(),
                Stream.generate(() -> new SniRouteStatus(PROXY.sniRoutes().getFirst(), groups.get()))
                        .limit(random.nextInt(3))
                        .toList());
    }

    private static List<TargetStatus> group(int... weights) {
        return IntStream.of(weights)
                .mapToObj(weight -> new TargetStatus(
                        PROXY.defaultGroup().targets().getFirst(),
                        Optional.empty(),
                        0,
                        weight,
                        new Weights.Reason.Configured()))
                .toList();
    }
}
