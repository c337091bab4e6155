// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BGP;
import static io.weir.system.Feature.CLIENTS_BEHIND_NAT;
import static io.weir.system.Feature.CLIENTS_ON_NODES;
import static io.weir.system.Feature.CROSS_FAMILY;
import static io.weir.system.Feature.DRAIN;
import static io.weir.system.Feature.DSR;
import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.FULL_NAT;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.GUE;
import static io.weir.system.Feature.HAIRPIN;
import static io.weir.system.Feature.HOST_NAMES;
import static io.weir.system.Feature.IPIP;
import static io.weir.system.Feature.IPV4;
import static io.weir.system.Feature.KILL;
import static io.weir.system.Feature.LARGE_DATAGRAMS;
import static io.weir.system.Feature.LEAST_CONNECTIONS;
import static io.weir.system.Feature.LIST_EMPTY;
import static io.weir.system.Feature.LONG;
import static io.weir.system.Feature.MAX_CONNECTIONS;
import static io.weir.system.Feature.MIN_TARGETS;
import static io.weir.system.Feature.NAT;
import static io.weir.system.Feature.ONE_SWITCH;
import static io.weir.system.Feature.PER_DATAGRAM;
import static io.weir.system.Feature.POWER_OFF;
import static io.weir.system.Feature.PROXY_V1;
import static io.weir.system.Feature.PROXY_V2;
import static io.weir.system.Feature.RATE_LIMITS;
import static io.weir.system.Feature.REBALANCE;
import static io.weir.system.Feature.RELOAD;
import static io.weir.system.Feature.RESET_IDLE;
import static io.weir.system.Feature.RESET_UNHEALTHY;
import static io.weir.system.Feature.RESIZE;
import static io.weir.system.Feature.RESTART;
import static io.weir.system.Feature.RETRIES;
import static io.weir.system.Feature.SERVERS_ON_NODES;
import static io.weir.system.Feature.SERVER_SPEAKS_FIRST;
import static io.weir.system.Feature.SERVER_STOPS_LISTENING;
import static io.weir.system.Feature.SMALL_BACKLOG;
import static io.weir.system.Feature.SNI;
import static io.weir.system.Feature.SOURCE_NETWORKS;
import static io.weir.system.Feature.SOURCE_ROUTE;
import static io.weir.system.Feature.SPLIT;
import static io.weir.system.Feature.STANDBY;
import static io.weir.system.Feature.SYN_COOKIES;
import static io.weir.system.Feature.TARGETS_FROM_SRV;
import static io.weir.system.Feature.TARGET_FILES;
import static io.weir.system.Feature.TWO_MASTERS;
import static io.weir.system.Feature.WEIGHTS;
import static io.weir.system.Feature.XDP_NATIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs a few random scenarios with fixed seeds. Use {@code ./weir system-test} to run more scenarios.
 *
 * <p>This class runs alone. Each of its nodes has its own session, and Linux divides CPU time equally among sessions,
 * so a lab test that ran at the same time would get about a tenth of the CPU time.
 */
@LabTest
@Tag("alone")
class SystemTest {

    private static final Path ROOT = Path.of(System.getProperty("weir.root", "."));

    /** The feature combinations that each seed must produce. */
    private static final Map<Long, List<Set<Feature>>> SEEDS = Map.of(
            172_147_006L,
            List.of(
                    Set.of(GATEWAY, PROXY_V1, SMALL_BACKLOG, SYN_COOKIES, DRAIN, STANDBY, MAX_CONNECTIONS, RESET_IDLE),
                    Set.of(RELOAD, SERVERS_ON_NODES, CROSS_FAMILY, RATE_LIMITS),
                    Set.of(REBALANCE, GUE, LEAST_CONNECTIONS),
                    Set.of(LARGE_DATAGRAMS, GUE, DUAL_STACK),
                    Set.of(LARGE_DATAGRAMS, CROSS_FAMILY),
                    Set.of(TARGET_FILES, RELOAD, STANDBY, SOURCE_ROUTE)),
            22L,
            List.of(
                    Set.of(ONE_SWITCH, HAIRPIN, CLIENTS_BEHIND_NAT, TWO_MASTERS, SPLIT, MAX_CONNECTIONS),
                    Set.of(REBALANCE, FULL_NAT, MIN_TARGETS),
                    Set.of(PER_DATAGRAM, CROSS_FAMILY),
                    Set.of(TARGETS_FROM_SRV, SERVER_STOPS_LISTENING)),
            2_526_439L,
            List.of(
                    Set.of(BGP, KILL, SERVER_STOPS_LISTENING, RESET_UNHEALTHY, LIST_EMPTY, CROSS_FAMILY),
                    Set.of(SOURCE_NETWORKS, FULL_NAT, LONG, POWER_OFF),
                    Set.of(PER_DATAGRAM, LARGE_DATAGRAMS, IPIP, IPV4),
                    Set.of(TARGET_FILES, HOST_NAMES, LONG, KILL, POWER_OFF),
                    Set.of(RESIZE, DSR, LONG),
                    Set.of(RESIZE, FULL_NAT, LONG)));

    @Test
    void a_random_scenario_passes_all_checks_in_each_network_topology() {
        SEEDS.forEach((seed, featureSets) ->
                featureSets.forEach(features -> assertThat(Scenario.of(seed).services())
                        .as("the scenario of seed %d has changed: choose a seed that covers %s", seed, featureSets)
                        .anyMatch(service -> service.features().containsAll(features))));

        assertScenariosPass(SEEDS.keySet().stream().map(Scenario::of));
    }

    /** The data path has a separate search for equal weights, which a connection limit in any service disables. */
    @Test
    void least_connections_with_equal_weights_and_no_limits_works_through_a_failover() {
        long seed = 51_513;
        List<Service> services = Scenario.of(seed).services();
        assertThat(services).as("the services of seed %d", seed).noneMatch(service -> service.has(MAX_CONNECTIONS));
        for (Feature feature : List.of(DSR, FULL_NAT, SNI, PROXY_V1, SERVERS_ON_NODES, CLIENTS_ON_NODES, POWER_OFF)) {
            assertThat(services)
                    .as("the scenario of seed %d has changed: choose a seed that covers %s", seed, feature)
                    .anyMatch(
                            service -> service.has(feature) && service.has(LEAST_CONNECTIONS) && !service.has(WEIGHTS));
        }

        assertScenariosPass(Stream.of(Scenario.of(seed)));
    }

    /** Only version 2 of the header is sent in XDP, and only on flows that SNI does not route. */
    @Test
    void a_proxy_header_from_xdp_works_through_a_failover_and_a_restart() {
        long seed = 30_620;
        List<Service> services = Scenario.of(seed).services().stream()
                .filter(service -> service.has(PROXY_V2) && !service.has(SNI) && !service.has(CROSS_FAMILY))
                .filter(service -> service.has(XDP_NATIVE) && service.has(POWER_OFF) && service.has(RESTART))
                .toList();
        for (Feature feature : List.of(NAT, FULL_NAT, DUAL_STACK, SYN_COOKIES, SERVER_SPEAKS_FIRST, RETRIES)) {
            assertThat(services)
                    .as("the scenario of seed %d has changed: choose a seed that covers %s", seed, feature)
                    .anyMatch(service -> service.has(feature));
        }

        assertScenariosPass(Stream.of(Scenario.of(seed)));
    }

    static List<Outcome> assertScenariosPass(Stream<Scenario> scenarios) {
        // Run the scenarios in parallel, because they spend most of their time waiting.
        List<CompletableFuture<Outcome>> runs = scenarios
                .map(scenario -> CompletableFuture.supplyAsync(
                        () -> ScenarioRunner.run(scenario, ROOT), Thread.ofPlatform()::start))
                .toList();

        assertThat(runs.stream()
                        .map(CompletableFuture::join)
                        .filter(outcome -> !outcome.passed())
                        .map(failure ->
                                failure.report() + "\ndetails: " + failure.save(ROOT.resolve("target/system-test"))))
                .isEmpty();
        return runs.stream().map(CompletableFuture::join).toList();
    }
}
