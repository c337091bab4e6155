// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.ConfigFile;
import io.weir.config.KeyTable;
import io.weir.system.Configuration.Version;
import io.weir.system.Violation.Invariant;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import us.bpsm.edn.parser.Parsers;

/** Tests how the system test generates and minimizes scenarios, without running any node. */
class SystemScenariosTest {

    /** For each configuration section, the name of the table that documents it in the manual. */
    private static final Map<String, String> TABLES = Map.of(
            ":proxies", "PROXY",
            ":session-persistence", "PERSISTENCE",
            ":source-routes", "SOURCE-ROUTE",
            ":sni-routes", "SNI-ROUTE",
            ":default-target", "TARGET",
            ":target", "TARGET",
            ":targets", "TARGET");

    private static Stream<Scenario> scenarios(int count) {
        return LongStream.rangeClosed(1, count).mapToObj(Scenario::of);
    }

    @Test
    void every_configuration_key_of_a_proxy_occurs_in_some_scenario() {
        Set<String> usedKeys = new HashSet<>();
        scenarios(50).forEach(scenario -> {
            String text = new Configuration(scenario, Version.FIRST).sharedText();
            collectKeys(
                    "FILE",
                    Parsers.newParser(Parsers.defaultConfiguration()).nextValue(Parsers.newParseable(text)),
                    usedKeys);
        });
        for (String table : Set.copyOf(TABLES.values())) {
            assertThat(KeyTable.all().get(table).stream().map(row -> table + " " + row.key()))
                    .as("a new key needs a Feature")
                    .isNotEmpty()
                    .isSubsetOf(usedKeys);
        }
    }

    private static void collectKeys(String section, Object value, Set<String> keys) {
        if (value instanceof List<?> items) {
            items.forEach(item -> collectKeys(section, item, keys));
        } else if (value instanceof Map<?, ?> map) {
            map.forEach((key, inner) -> {
                keys.add(section + " " + key);
                collectKeys(TABLES.getOrDefault(key.toString(), section + " " + key), inner, keys);
            });
        }
    }

    @Test
    void a_long_run_covers_every_compatible_pair_of_features() {
        Coverage coverage = new Coverage();
        assertThat(coverage.missing())
                .contains(Set.of(Feature.MAX_CONNECTIONS, Feature.POWER_OFF))
                .doesNotContain(Set.of(Feature.GUE, Feature.SNI));
        scenarios(1000).forEach(coverage::add);
        assertThat(coverage.missing()).isEmpty();
    }

    @Test
    void adding_config_faults_leaves_the_rest_of_a_scenario_unchanged() {
        scenarios(50).forEach(scenario -> {
            Scenario withoutFaults = scenario.withoutConfigFaults();
            assertThat(withoutFaults.withReleasedKeysOnly().events())
                    .hasSize(3)
                    .allMatch(event -> event.kind == Feature.Kind.EVENT);
            assertThat(scenario.events()).containsSubsequence(withoutFaults.events());
            assertThat(new Configuration(withoutFaults, Version.FIRST).sharedText())
                    .isEqualTo(new Configuration(scenario, Version.FIRST).sharedText());
        });
    }

    @Test
    void scenarios_for_an_earlier_weir_version_omit_newer_configuration_keys() {
        String[] newerKeys = {
            ":optional", ":local-clients", ":cross-family", ":per-datagram", ":on-idle", ":srv", ":file"
        };
        Function<Scenario, String> text = scenario -> new Configuration(scenario, Version.FIRST).sharedText();
        assertThat(String.join("", scenarios(50).map(text).toList())).contains(newerKeys);
        scenarios(50)
                .map(scenario -> scenario.withReleasedKeysOnly().withoutConfigFaults())
                .forEach(scenario -> assertThat(text.apply(scenario)).doesNotContain(newerKeys));
    }

    @Test
    void scenarios_for_the_previous_release_omit_the_newer_source_networks_option() {
        assertThat(scenarios(50)).anyMatch(scenario -> scenario.has(Feature.SOURCE_NETWORKS));
        assertThat(scenarios(50).map(Scenario::withReleasedKeysOnly))
                .noneMatch(scenario -> scenario.has(Feature.SOURCE_NETWORKS));
    }

    @Test
    void a_failing_scenario_is_reduced_to_a_minimal_example() {
        Function<Scenario, Outcome> runner = scenario -> new Outcome(
                scenario,
                0,
                0,
                0,
                0,
                scenario.events().contains(Feature.ROLLBACK)
                        ? List.of(Invariant.DENIED_ARE_NOT_SERVED.violated("p2: served"))
                        : List.of(),
                List.of(),
                List.of());
        Outcome failure = scenarios(100)
                .map(runner)
                .filter(outcome -> !outcome.passed())
                .findFirst()
                .orElseThrow();

        assertThat(Shrinker.shrink(failure, 100, runner).scenario().parts())
                .containsExactly("p2", "revision", "rollback");
    }

    @Test
    void weir_accepts_every_generated_configuration() {
        scenarios(50)
                .forEach(scenario -> Stream.of(Version.values()).forEach(version -> {
                    String text = new Configuration(scenario, version)
                            .nodeText(
                                    0, Path.of("/sys/fs/bpf/weir"), Path.of("/run/bird.ctl"), Path.of("/hook"), 10_000);
                    assertThat(ConfigFile.parse(text, "seed " + scenario.seed()).proxies())
                            .hasSizeGreaterThanOrEqualTo(scenario.services().size());
                }));
    }

    @Test
    void the_replay_command_reproduces_the_minimized_scenario() {
        Scenario original = scenarios(100)
                .filter(scenario -> !fakeRun(scenario).passed())
                .findFirst()
                .orElseThrow();

        Scenario smallest = Shrinker.shrink(fakeRun(original), 100, SystemScenariosTest::fakeRun)
                .scenario();

        String service = smallest.services().getFirst().name();
        assertThat(smallest.parts()).containsExactly(service, "power-off", "health-check", "backup");
        assertThat(smallest.replayCommand())
                .endsWith("--seed " + original.seed() + " --keep " + service + ",power-off,health-check,backup");
        assertThat(Scenario.of(original.seed()).keep(smallest.parts())).isEqualTo(smallest);
    }

    @Test
    void the_replay_command_lists_the_features_of_a_scenario_that_no_seed_generates() {
        Scenario scenario = Scenario.withOneService(
                7, List.of(Feature.GATEWAY, Feature.IPV6, Feature.SERVERS_ON_NODES, Feature.STANDBY));

        assertThat(scenario.events()).containsExactly(Feature.STANDBY);
        assertThat(scenario.replayCommand())
                .endsWith("--seed 7 --features gateway,standby,full-nat,ipv6,servers-on-nodes,health-check");
    }

    @Test
    void conflicting_or_missing_features_are_refused() {
        assertThatThrownBy(() -> Scenario.withOneService(7, List.of(Feature.BGP, Feature.NAT)))
                .hasMessage("nat conflicts with one of [bgp]");
        assertThatThrownBy(() -> Scenario.withOneService(7, List.of(Feature.BGP, Feature.DSR)))
                .hasMessage("add one of [ipv4, ipv6, dual-stack]");
    }

    /** Pretends to run a scenario. Reports a violation for each service that has both BACKUP and POWER_OFF. */
    private static Outcome fakeRun(Scenario scenario) {
        List<Violation> violations = scenario.services().stream()
                .filter(service -> service.has(Feature.BACKUP) && service.has(Feature.POWER_OFF))
                .map(service -> Invariant.CONNECTIONS_SURVIVE.violated(service.name() + ": lost"))
                .toList();
        return new Outcome(scenario, 0, 0, 0, 0, violations, List.of(), List.of());
    }
}
