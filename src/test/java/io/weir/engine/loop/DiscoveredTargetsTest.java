// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Notice.HealthNotice;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Listing;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.testing.Edns;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how the engine weighs the targets of a source. */
class DiscoveredTargetsTest {

    private final Rig rig = new Rig();

    private static Endpoint server(int number) {
        return Endpoint.of("10.0.0." + number, 80);
    }

    private static Listing.Member member(int number, int weight, int tier) {
        return new Listing.Member(server(number), weight, tier, Optional.empty());
    }

    private void list(Set<Endpoint> former, Listing.Member... members) {
        rig.tell(new Event.Discovered(Map.of("srv:a", new Listing(List.of(members), former))));
    }

    private void apply(String keys, Listing.Member... members) {
        rig.dataplane.emptyGroups = true;
        rig.links("eth0=2");
        list(Set.of(), members);
        rig.submit(new Event.Apply(Edns.desired(
                        "{:name \"db\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.1\" :port 80} " + keys + "}",
                        "")))
                .join();
    }

    private void checked(Status status, Integer... numbers) {
        Stream.of(numbers)
                .forEach(number -> rig.tell(new Event.HealthChanged(Map.of(
                        new ProxyTarget("db", server(number)),
                        Optional.of(new Event.HealthChanged.Checked(status, ""))))));
    }

    private List<TargetStatus> targets() {
        return rig.engine.snapshot().proxies().getFirst().targets();
    }

    private List<Integer> weights() {
        return targets().stream().map(TargetStatus::weight).toList();
    }

    private String lastReason() {
        return targets().getLast().reason().text();
    }

    @Test
    void the_weight_of_a_source_scales_the_weights_of_its_targets() {
        apply(
                ":default-target [{:srv \"a\" :weight 50} {:ip \"10.0.0.9\" :port 80 :weight 30}]",
                member(1, 100, 0),
                member(2, 1, 0),
                member(3, 0, 0));

        assertThat(weights()).containsExactly(50, 1, 0, 30);
    }

    @Test
    void priorities_take_over_one_at_a_time_and_before_a_later_backup() {
        apply(
                ":health-check {} :default-target [{:srv \"a\"} {:ip \"10.0.0.9\" :port 80 :backup true}]",
                member(4, 100, 0),
                member(2, 100, 1),
                member(3, 100, 1),
                member(1, 100, 2));
        checked(Status.HEALTHY, 1, 2, 3, 4, 9);
        assertThat(weights().stream().map(Integer::signum)).containsExactly(1, 0, 0, 0, 0);

        checked(Status.UNHEALTHY, 4);
        assertThat(weights().stream().map(Integer::signum)).containsExactly(0, 1, 1, 0, 0);
        checked(Status.UNHEALTHY, 2, 3);
        assertThat(weights().stream().map(Integer::signum)).containsExactly(0, 0, 0, 1, 0);
        checked(Status.UNHEALTHY, 1);
        assertThat(weights().stream().map(Integer::signum)).containsExactly(0, 0, 0, 0, 1);
    }

    @Test
    void without_failback_the_backup_priority_keeps_the_traffic() {
        apply(":health-check {} :failback false :default-target {:srv \"a\"}", member(1, 100, 0), member(2, 100, 1));
        checked(Status.HEALTHY, 1, 2);

        checked(Status.UNHEALTHY, 1);
        checked(Status.HEALTHY, 1);

        assertThat(weights().stream().map(Integer::signum)).containsExactly(0, 1);
    }

    @Test
    void a_new_target_waits_for_its_first_check_and_then_starts_slowly() {
        apply(":health-check {} :default-target {:srv \"a\"}", member(1, 100, 0));
        checked(Status.HEALTHY, 1);
        assertThat(lastReason()).isEqualTo("as configured");

        list(Set.of(), member(1, 100, 0), member(2, 100, 0));
        rig.pass(15_000);
        assertThat(weights()).containsExactly(200, 0);

        checked(Status.HEALTHY, 2);
        assertThat(lastReason()).isEqualTo("recovering 25 %");
        rig.pass(30_000);
        assertThat(weights()).containsExactly(100, 100);
    }

    @Test
    void if_all_targets_are_replaced_at_once_the_new_ones_serve_before_their_first_check() {
        apply(":health-check {} :default-target {:srv \"a\"}", member(1, 100, 0));
        checked(Status.HEALTHY, 1);

        list(Set.of(server(1)), member(2, 100, 0), member(3, 100, 0));
        assertThat(weights()).containsExactly(100, 100);

        checked(Status.HEALTHY, 3);
        assertThat(weights()).containsExactly(0, 200);
    }

    @Test
    void a_target_that_moves_to_another_source_and_priority_keeps_its_health() {
        apply(":health-check {} :default-target [{:srv \"a\"} {:file \"b\"}]", member(1, 100, 0), member(2, 100, 1));
        checked(Status.HEALTHY, 1, 2);

        rig.tell(new Event.Discovered(Map.of(
                "srv:a", new Listing(List.of(member(1, 100, 0)), Set.of(server(2))),
                "file:b", new Listing(List.of(member(2, 100, 0)), Set.of()))));

        assertThat(weights()).containsExactly(100, 100);
        assertThat(lastReason()).isEqualTo("as configured");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", ":algorithm :round-robin", ":algorithm :least-connections", ":session-persistence true"})
    void two_full_sources_fit_into_one_group(String keys) {
        apply(keys + " :default-target [{:srv \"a\"} {:file \"b\"}]");
        IntFunction<Listing> full = host -> new Listing(
                IntStream.rangeClosed(1, 1024)
                        .mapToObj(port ->
                                new Listing.Member(Endpoint.of("10.0.0." + host, port), 65535, 0, Optional.empty()))
                        .toList(),
                Set.of());

        rig.tell(new Event.Discovered(Map.of("srv:a", full.apply(1), "file:b", full.apply(2))));

        assertThat(weights()).hasSize(2048).doesNotContain(0);
    }

    @Test
    void a_removed_target_keeps_its_drain_only_while_the_source_remembers_it() {
        apply(":default-target {:srv \"a\"}", member(1, 100, 0), member(2, 100, 0));
        rig.submit(new Event.StartDrain(Optional.empty(), server(2), Optional.empty()))
                .join();

        list(Set.of(server(2)), member(1, 100, 0));
        list(Set.of(), member(1, 100, 0), member(2, 100, 0));
        assertThat(lastReason()).isEqualTo("drained");

        list(Set.of(), member(1, 100, 0));
        assertThat(rig.engine.snapshot().conditions().drains()).isEmpty();
    }

    @Test
    void in_direct_return_a_target_with_another_port_gets_no_connections() {
        apply(
                ":mode :dsr :default-target {:srv \"a\"}",
                member(1, 100, 0),
                new Listing.Member(Endpoint.of("10.0.0.2", 8080), 100, 0, Optional.empty()));

        assertThat(weights()).containsExactly(200, 0);
        assertThat(lastReason()).contains("needs the listener's port");
    }

    @Test
    void a_removed_target_is_not_reported_as_healthy_when_a_peer_withdraws_its_failure() throws InterruptedException {
        apply(":health-check {} :default-target {:srv \"a\"}", member(1, 100, 0), member(2, 100, 0));
        checked(Status.UNHEALTHY, 1, 2);
        ProxyTarget removed = new ProxyTarget("db", server(2));
        var withdrawal = new SharedFact.Health(true, "", new HybridTime(1, 0, new NodeId("lb-2")));

        try (Subscription<HealthNotice> notices = rig.engine.subscribe(8, HealthNotice.class)) {
            list(Set.of(server(2)), member(1, 100, 0));
            rig.tell(new Event.HealthChanged(Map.of(removed, Optional.empty())));
            rig.tell(new ClusterUpdate(
                    new NodeId("lb-1"),
                    Map.of(removed, withdrawal),
                    Map.of(),
                    Map.of(),
                    Map.of(),
                    Map.of(),
                    Optional.empty()));
            checked(Status.HEALTHY, 1);

            assertThat(notices.next(Duration.ZERO))
                    .contains(new HealthNotice(new ProxyTarget("db", server(1)), Status.HEALTHY, ""));
        }
    }
}
