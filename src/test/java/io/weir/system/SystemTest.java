// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BGP;
import static io.weir.system.Feature.CLIENTS_BEHIND_NAT;
import static io.weir.system.Feature.CROSS_FAMILY;
import static io.weir.system.Feature.DRAIN;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.HAIRPIN;
import static io.weir.system.Feature.KILL;
import static io.weir.system.Feature.LIST_EMPTY;
import static io.weir.system.Feature.MAX_CONNECTIONS;
import static io.weir.system.Feature.ONE_SWITCH;
import static io.weir.system.Feature.PROXY_V1;
import static io.weir.system.Feature.RESET_IDLE;
import static io.weir.system.Feature.RESET_UNHEALTHY;
import static io.weir.system.Feature.SERVER_STOPS_LISTENING;
import static io.weir.system.Feature.SMALL_BACKLOG;
import static io.weir.system.Feature.SPLIT;
import static io.weir.system.Feature.STANDBY;
import static io.weir.system.Feature.SYN_COOKIES;
import static io.weir.system.Feature.TWO_MASTERS;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Runs one random scenario for each network topology. {@code ./weir system-test} runs any number of others. */
@LabTest
class SystemTest {

    private static final Path ROOT = Path.of(System.getProperty("weir.root", "."));

    /**
     * Maps each seed to the features that it is meant to cover. In each scenario, one service has all of these
     * features.
     */
    private static final Map<Long, Set<Feature>> SEEDS = Map.of(
            4L, Set.of(GATEWAY, PROXY_V1, SMALL_BACKLOG, SYN_COOKIES, DRAIN, STANDBY, MAX_CONNECTIONS, RESET_IDLE),
            22L, Set.of(ONE_SWITCH, HAIRPIN, CLIENTS_BEHIND_NAT, TWO_MASTERS, SPLIT, MAX_CONNECTIONS),
            16L, Set.of(BGP, KILL, SERVER_STOPS_LISTENING, RESET_UNHEALTHY, LIST_EMPTY, CROSS_FAMILY));

    @Test
    void the_invariants_hold_in_each_network_topology() {
        SEEDS.forEach((seed, features) -> assertThat(Scenario.of(seed).services())
                .as("seed %d has another scenario now: choose one with %s", seed, features)
                .anyMatch(service -> service.features().containsAll(features)));

        // Run the scenarios in parallel, because they spend most of their time waiting.
        List<CompletableFuture<Outcome>> trials = SEEDS.keySet().stream()
                .map(seed -> CompletableFuture.supplyAsync(
                        () -> Trial.run(Scenario.of(seed), ROOT), Thread.ofPlatform()::start))
                .toList();

        assertThat(trials.stream()
                        .map(CompletableFuture::join)
                        .filter(outcome -> !outcome.passed())
                        .map(failed ->
                                failed.report() + "\ndetails: " + failed.save(ROOT.resolve("target/system-test"))))
                .isEmpty();
    }
}
