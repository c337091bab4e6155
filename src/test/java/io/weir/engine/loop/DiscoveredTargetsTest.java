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
import io.weir.testing.EdnFixtures;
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

/** Tests the weights of targets that are discovered from DNS SRV records or from a file. */
class DiscoveredTargetsTest {

    private final EngineFixture fixture = new EngineFixture();

    private static Endpoint endpoint(int number) {
        return Endpoint.of("10.0.0." + number, 80);
    }

    private static Listing.Member member(int number, int weight, int tier) {
        return new Listing.Member(endpoint(number), weight, tier, Optional.empty());
    }

    private void discover(Set<Endpoint> recentlyRemoved, Listing.Member... members) {
        fixture.report(new Event.Discovered(Map.of("srv:a", new Listing(List.of(members), recentlyRemoved))));
    }

    private void apply(String keys, Listing.Member... members) {
        fixture.dataplane.allowsEmptyGroups = true;
        fixture.setLinks("eth0=2");
        discover(Set.of(), members);
        fixture.submit(new Event.Apply(EdnFixtures.desired(
                        "{:name \"db\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.1\" :port 80} " + keys + "}",
                        "")))
                .join();
    }

    private void reportHealth(Status status, Integer... numbers) {
        Stream.of(numbers)
                .forEach(number -> fixture.report(new Event.HealthChanged(Map.of(
                        new ProxyTarget("db", endpoint(number)),
                        Optional.of(new Event.HealthChanged.Result(status, ""))))));
    }

    private List<TargetStatus> targets() {
        return fixture.engine.snapshot().proxies().getFirst().targets();
    }

    private List<Integer> weights() {
        return targets().stream().map(TargetStatus::weight).toList();
    }

    private String lastReason() {
        return targets().getLast().reason().text();
    }

    @Test
    void the_configured_weight_of_an_srv_name_scales_the_weights_of_its_discovered_targets() {
        apply(
                ":default-target [{:srv \"a\" :weight 50} {:ip \"10.0.0.9\" :port 80 :weight 30}]",
                member(1, 100, 0),
                member(2, 1, 0),
                member(3, 0, 0));

        assertThat(weights()).containsExactly(50, 1, 0, 30);
    }

    @Test
    void failover_tries_each_srv_priority_before_the_backup_target() {
        apply(
                ":health-check {} :default-target [{:srv \"a\"} {:ip \"10.0.0.9\" :port 80 :backup true}]",
                member(4, 100, 0),
                member(2, 100, 1),
                member(3, 100, 1),
                member(1, 100, 2));
        reportHealth(Status.HEALTHY, 1, 2, 3, 4, 9);
        assertThat(weights().stream().map(Integer::signum)).containsExactly(1, 0, 0, 0, 0);

        reportHealth(Status.UNHEALTHY, 4);
        assertThat(weights().stream().map(Integer::signum)).containsExactly(0, 1, 1, 0, 0);
        reportHealth(Status.UNHEALTHY, 2, 3);
        assertThat(weights().stream().map(Integer::signum)).containsExactly(0, 0, 0, 1, 0);
        reportHealth(Status.UNHEALTHY, 1);
        assertThat(weights().stream().map(Integer::signum)).containsExactly(0, 0, 0, 0, 1);
    }

    @Test
    void a_recovered_primary_gets_no_traffic_if_failback_is_off() {
        apply(":health-check {} :failback false :default-target {:srv \"a\"}", member(1, 100, 0), member(2, 100, 1));
        reportHealth(Status.HEALTHY, 1, 2);

        reportHealth(Status.UNHEALTHY, 1);
        reportHealth(Status.HEALTHY, 1);

        assertThat(weights().stream().map(Integer::signum)).containsExactly(0, 1);
    }

    @Test
    void a_discovered_target_gets_no_traffic_before_its_first_health_check() {
        // Start with one healthy target. A second target is discovered later, and its weight ramps up after its first
        // successful health check.
        apply(":health-check {} :default-target {:srv \"a\"}", member(1, 100, 0));
        reportHealth(Status.HEALTHY, 1);
        assertThat(lastReason()).isEqualTo("as configured");

        discover(Set.of(), member(1, 100, 0), member(2, 100, 0));
        fixture.advance(15_000);
        assertThat(weights()).containsExactly(200, 0);

        reportHealth(Status.HEALTHY, 2);
        assertThat(lastReason()).isEqualTo("recovering 25 %");
        fixture.advance(30_000);
        assertThat(weights()).containsExactly(100, 100);
    }

    @Test
    void replacing_all_targets_does_not_interrupt_traffic() {
        apply(":health-check {} :default-target {:srv \"a\"}", member(1, 100, 0));
        reportHealth(Status.HEALTHY, 1);

        discover(Set.of(endpoint(1)), member(2, 100, 0), member(3, 100, 0));
        assertThat(weights()).containsExactly(100, 100);

        reportHealth(Status.HEALTHY, 3);
        assertThat(weights()).containsExactly(0, 200);
    }

    @Test
    void a_target_stays_healthy_when_it_moves_from_an_srv_record_to_a_target_file() {
        apply(":health-check {} :default-target [{:srv \"a\"} {:file \"b\"}]", member(1, 100, 0), member(2, 100, 1));
        reportHealth(Status.HEALTHY, 1, 2);

        fixture.report(new Event.Discovered(Map.of(
                "srv:a", new Listing(List.of(member(1, 100, 0)), Set.of(endpoint(2))),
                "file:b", new Listing(List.of(member(2, 100, 0)), Set.of()))));

        assertThat(weights()).containsExactly(100, 100);
        assertThat(lastReason()).isEqualTo("as configured");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", ":algorithm :round-robin", ":algorithm :least-connections", ":session-persistence true"})
    void one_group_can_hold_1024_targets_from_srv_records_and_1024_from_a_file(String keys) {
        apply(keys + " :default-target [{:srv \"a\"} {:file \"b\"}]");
        IntFunction<Listing> fullListing = host -> new Listing(
                IntStream.rangeClosed(1, 1024)
                        .mapToObj(port ->
                                new Listing.Member(Endpoint.of("10.0.0." + host, port), 65535, 0, Optional.empty()))
                        .toList(),
                Set.of());

        fixture.report(new Event.Discovered(Map.of("srv:a", fullListing.apply(1), "file:b", fullListing.apply(2))));

        assertThat(weights()).hasSize(2048).doesNotContain(0);
    }

    @Test
    void a_target_stays_drained_if_its_srv_record_disappears_briefly() {
        apply(":default-target {:srv \"a\"}", member(1, 100, 0), member(2, 100, 0));
        fixture.submit(new Event.StartDrain(Optional.empty(), endpoint(2), Optional.empty()))
                .join();

        discover(Set.of(endpoint(2)), member(1, 100, 0));
        discover(Set.of(), member(1, 100, 0), member(2, 100, 0));
        assertThat(lastReason()).isEqualTo("drained");

        discover(Set.of(), member(1, 100, 0));
        assertThat(fixture.engine.snapshot().conditions().drains()).isEmpty();
    }

    @Test
    void a_dsr_target_gets_no_connections_if_its_port_differs_from_the_listener_port() {
        apply(
                ":mode :dsr :default-target {:srv \"a\"}",
                member(1, 100, 0),
                new Listing.Member(Endpoint.of("10.0.0.2", 8080), 100, 0, Optional.empty()));

        assertThat(weights()).containsExactly(200, 0);
        assertThat(lastReason()).contains("needs the listener's port");
    }

    /**
     * When a failed target is removed, a peer withdraws its failure report by sending "healthy". This node must not
     * mistake that message for a recovery.
     */
    @Test
    void no_health_event_is_published_for_a_target_that_was_removed_from_the_srv_records() throws InterruptedException {
        apply(":health-check {} :default-target {:srv \"a\"}", member(1, 100, 0), member(2, 100, 0));
        reportHealth(Status.UNHEALTHY, 1, 2);
        ProxyTarget removed = new ProxyTarget("db", endpoint(2));
        var withdrawal = new SharedFact.Health(true, "", new HybridTime(1, 0, new NodeId("lb-2")));

        try (Subscription<HealthNotice> notices = fixture.engine.subscribe(8, HealthNotice.class)) {
            discover(Set.of(endpoint(2)), member(1, 100, 0));
            fixture.report(new Event.HealthChanged(Map.of(removed, Optional.empty())));
            fixture.report(new ClusterUpdate(
                    new NodeId("lb-1"),
                    Map.of(removed, withdrawal),
                    Map.of(),
                    Map.of(),
                    Map.of(),
                    Map.of(),
                    Optional.empty(),
                    Set.of(),
                    NodeId::name));
            reportHealth(Status.HEALTHY, 1);

            assertThat(notices.next(Duration.ZERO))
                    .contains(new HealthNotice(new ProxyTarget("db", endpoint(1)), Status.HEALTHY, ""));
        }
    }
}
