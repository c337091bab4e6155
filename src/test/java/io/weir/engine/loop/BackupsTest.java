// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.DrainPeers;
import io.weir.engine.facts.Event;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.testing.EdnFixtures;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests failover to backup targets, using two primary targets and two backups. */
class BackupsTest {

    private static final String TARGETS =
            "[\"10.0.0.1:80\" \"10.0.0.2:80\" {:ip \"10.0.0.3\" :port 80 :backup true} {:ip \"10.0.0.4\" :port 80 :backup true}]";

    private final EngineFixture fixture = new EngineFixture();

    /**
     * Columns: proxy options | events | targets in use, one digit each.
     * <pre>
     * -N  target N fails
     * +N  target N recovers
     * dN  target N is drained
     * uN  target N is undrained
     * </pre>
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                                              | +1                | 12
                                              | -1                | 2
                                              | -1 -2             | 3
                                              | d1 d2             | 3
                                              | -1 -2 -3          | 4
                                              | -1 -2 +1          | 1
                                              | -1 -2 -3 -4       | 12
            :when-no-target :reject           | -1 -2 -3 -4       | ''
            :use-backups :all                 | -1 -2             | 34
            :min-targets 2                    | -1                | 23
            :min-targets 2 :use-backups :all  | -1                | 234
            :failback false                   | -1 +1             | 12
            :failback false                   | -1 -2 +1 +2       | 3
            :failback false                   | -1 -2 +1 u1       | 1
            :failback false                   | -1 -2 -3 +3       | 4
            :failback false                   | -1 -2 +1 -3       | 4
            :failback false                   | -1 -2 +1 -3 -4    | 1
            :failback false                   | d1 d2 u1          | 1
            """)
    void traffic_moves_between_primary_and_backup_targets_as_their_states_change(
            String keys, String events, String expectedTargets) {
        apply(":default-target " + TARGETS + " " + Objects.requireNonNullElse(keys, ""));
        Stream.of(events.split(" ")).forEach(this::applyEvent);

        assertThat(activeTargets(0)).isEqualTo(expectedTargets);
    }

    @ParameterizedTest
    @CsvSource({"true, 12", "false, 3"})
    void without_failback_a_failure_needs_confirmation_only_while_a_peer_may_be_running(
            boolean mayBeRunning, String expectedTargets) {
        apply(":failback false :default-target " + TARGETS);
        fixture.report(
                ClusterUpdate.ofDraining(new NodeId("lb-1"), new DrainPeers(Set.of(new NodeId("lb-2")), mayBeRunning)));

        Stream.of("-1", "-2", "+1", "+2").forEach(this::applyEvent);

        assertThat(activeTargets(0)).isEqualTo(expectedTargets);
    }

    @Test
    void each_route_fails_over_to_its_backup_independently() {
        apply(
                ":default-target \"10.0.0.1:80\" :source-routes [{:source \"10.9.0.0/16\" :targets [\"10.0.0.2:80\" {:ip \"10.0.0.3\" :port 80 :backup true}]}]"
                        + " :sni-routes [{:sni-hostname \"a.test\" :targets [\"10.0.0.4:80\" {:ip \"10.0.0.3\" :port 80 :backup true}]}]");
        applyEvent("-2");
        assertThat(List.of(activeTargets(0), activeTargets(1), activeTargets(2)))
                .containsExactly("1", "3", "4");
        applyEvent("-4");
        assertThat(activeTargets(2)).isEqualTo("3");
    }

    @Test
    void without_failback_a_route_stays_on_its_backup_after_the_primary_recovers() {
        // 10.0.0.1 fails and recovers. The default route then stays on its backup, 10.0.0.3. The source route has no
        // backup, so it uses 10.0.0.1 again.
        apply(
                ":failback false :default-target [\"10.0.0.1:80\" {:ip \"10.0.0.3\" :port 80 :backup true}] :source-routes [{:source \"10.9.0.0/16\" :target \"10.0.0.1:80\"}]");
        applyEvent("-1");
        applyEvent("+1");
        assertThat(List.of(activeTargets(0), activeTargets(1))).containsExactly("3", "1");
    }

    @Test
    void a_target_with_weight_0_gets_no_connections_even_if_all_other_targets_have_failed() {
        apply(":default-target [{:ip \"10.0.0.1\" :port 80 :weight 1} {:ip \"10.0.0.2\" :port 80 :weight 0}]");
        applyEvent("-1");
        assertThat(activeTargets(0)).isEqualTo("1");
    }

    private void apply(String keys) {
        fixture.dataplane.allowsEmptyGroups = true;
        fixture.setLinks("eth0=2");
        fixture.submit(new Event.Apply(EdnFixtures.desired(
                        "{:name \"db\" :listen {:interfaces [\"eth0\"] :port 80} :health-check {} " + keys + "}",
                        ":recovery-step-sec 0")))
                .join();
        Stream.of("+1", "+2", "+3", "+4").forEach(this::applyEvent);
    }

    private void applyEvent(String event) {
        Endpoint target = Endpoint.of("10.0.0." + event.charAt(1), 80);
        switch (event.charAt(0)) {
            case 'd' ->
                fixture.submit(new Event.StartDrain(Optional.empty(), target, Optional.empty()))
                        .join();
            case 'u' ->
                fixture.submit(new Event.Undrain(Optional.empty(), target)).join();
            default ->
                fixture.report(new Event.HealthChanged(Map.of(
                        new ProxyTarget("db", target),
                        Optional.of(new Event.HealthChanged.Result(
                                event.startsWith("+") ? HealthTrack.Status.HEALTHY : HealthTrack.Status.UNHEALTHY,
                                "")))));
        }
        fixture.advance(1000);
    }

    private String activeTargets(int group) {
        return fixture.engine.snapshot().proxies().getFirst().groups().toList().get(group).stream()
                .filter(target -> target.weight() > 0)
                .map(target ->
                        target.endpoint().orElseThrow().address().toString().substring("10.0.0.".length()))
                .collect(Collectors.joining());
    }
}
