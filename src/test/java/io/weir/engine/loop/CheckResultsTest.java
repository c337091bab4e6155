package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Notice;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.Event;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Outage;
import io.weir.model.Subscription;
import io.weir.node.problems.EmptyGroups;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.testing.SettingsWithHealthChecks;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests how health check results decide which targets get connections. A new target must pass a check first, and this
 * node's own results take precedence over those that peers report.
 */
class CheckResultsTest extends HealthFixture {

    private static final NodeId SELF = new NodeId("lb-1");
    private static final NodeId PEER = new NodeId("lb-2");

    @Test
    void a_new_target_has_weight_zero_until_it_passes_its_first_health_check() {
        applyHealthy("web: eth0 80" + TWO_TARGETS);

        fixture.apply(WITH_CHECKS, "web: eth0 80" + THREE_TARGETS);
        assertThat(weights()).containsExactly(50, 50, 0);
        assertThat(weightReason(3)).isEqualTo("unhealthy: not checked yet");

        localResult(3, Status.HEALTHY, "");
        assertThat(weights()).containsExactly(40, 40, 20);
    }

    @Test
    void a_new_address_from_dns_gets_no_traffic_before_its_first_health_check() {
        resolve("10.0.0.1");
        fixture.apply(WITH_CHECKS, "web: eth0 80 -> db.example:80");
        localResult(1, Status.HEALTHY, "");

        resolve("10.0.0.1", "10.0.0.2");

        assertThat(weights()).containsExactly(100, 0);
    }

    @Test
    void a_new_target_in_a_route_gets_no_traffic_until_it_is_health_checked() {
        applyHealthy("web: eth0 80 reject" + TWO_TARGETS);

        fixture.submit(new Event.AddRoute("web", ProxyText.route("192.168.0.0/16 -> 10.0.0.1:80*50 10.0.0.3:80*50")));

        assertThat(weights()).containsExactly(50, 50, 100, 0);
    }

    @Test
    void unchecked_targets_get_traffic_if_no_target_is_healthy() {
        fixture.apply(WITH_CHECKS, "web: eth0 80" + THREE_TARGETS);
        assertThat(weights()).containsExactly(40, 40, 20);

        localResult(1, Status.UNHEALTHY, "connection refused");

        assertThat(weights()).containsExactly(0, 67, 33);
    }

    /** The proxy has the "reject" option, so that it does not use unchecked targets as a last resort. */
    @Test
    void an_unchecked_target_gets_no_traffic_even_if_a_peer_reports_it_as_healthy() {
        fixture.apply(WITH_CHECKS, "web: eth0 80 reject" + TWO_TARGETS);
        assertThat(weights()).containsExactly(0, 0);

        peerReport(1, true, 1);
        localResult(2, Status.UNKNOWN, "this host could not run the check: Too many open files");

        assertThat(weights()).containsExactly(0, 0);
        assertThat(fixture.engine.state().checks().awaitsFirstCheck(target(1))).isTrue();
        assertThat(fixture.engine.state().checks().awaitsFirstCheck(target(2))).isFalse();
    }

    @Test
    void a_new_target_gets_connections_at_once_if_it_has_no_check_or_is_forced_healthy() {
        HealthCheck defaults = HealthCheck.DEFAULT;
        HealthCheck disabledCheck = new HealthCheck(
                HealthCheck.Type.NONE,
                defaults.path(),
                defaults.interval(),
                defaults.timeout(),
                2,
                3,
                defaults.expectedCodes(),
                Optional.empty(),
                Optional.empty(),
                false);
        fixture.apply(SettingsWithHealthChecks.of(disabledCheck), "web: eth0 80 reject" + TWO_TARGETS);
        assertThat(weights()).containsExactly(50, 50);

        fixture.apply(WITH_CHECKS, "web: eth0 80 reject" + THREE_TARGETS);
        fixture.submit(new Event.ForceHealth("web", target(3).endpoint(), Optional.of(true)));

        assertThat(weights()).containsExactly(40, 40, 20);
    }

    @Test
    void enabling_health_checks_keeps_the_existing_targets_in_service() {
        // The second apply() enables health checks and adds a third target. The new target has weight 0 until it is
        // checked.
        fixture.apply("web: eth0 80 reject" + TWO_TARGETS);
        fixture.apply(WITH_CHECKS, "web: eth0 80 reject" + THREE_TARGETS);
        assertThat(weights()).containsExactly(50, 50, 0);

        fixture.apply("web: eth0 80 reject" + THREE_TARGETS);

        assertThat(weights()).containsExactly(40, 40, 20);
    }

    @Test
    void the_event_for_a_target_failure_names_the_peer_that_reported_it() throws InterruptedException {
        applyHealthy("web: eth0 80" + TWO_TARGETS);
        try (Subscription<Notice> notices = fixture.engine.subscribe(8)) {
            peerReport(1, false, 1);
            assertThat(notices.next(Duration.ZERO))
                    .contains(new Notice.HealthNotice(target(1), Status.UNHEALTHY, "timeout (seen by name of lb-2)"));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", " reject"})
    void the_alert_mentions_routing_when_all_targets_are_unroutable(String whenNoTarget) {
        applyHealthy("web: eth0 80" + whenNoTarget + TWO_TARGETS);
        localNoRoute(1);
        assertThat(emptyGroups()).isEmpty();

        localResult(2, Status.UNHEALTHY, "timeout");
        assertThat(emptyGroups())
                .map(Outage::text)
                .containsExactly("every target of web has failed or is out of service: 'weir health web' shows why");

        localNoRoute(2);
        assertThat(emptyGroups())
                .map(Outage::text)
                .containsExactly(
                        "this host has no route or link to any target of web: see 'ip route' and 'ip link' here");
    }

    @Test
    void a_successful_local_check_overrides_a_failure_report_from_a_peer() {
        applyHealthy("web: eth0 80" + TWO_TARGETS);

        peerReport(1, false, 1);
        assertThat(weights()).containsExactly(0, 100);
        assertThat(weightReason(1)).isEqualTo("unhealthy: timeout (seen by name of lb-2)");
        assertThat(fixture.engine.state().checks().awaitingCheck()).containsOnlyKeys(target(1));

        localResult(1, Status.HEALTHY, "");
        assertThat(weights()).containsExactly(50, 50);

        peerReport(1, false, 1); // the peer repeats its outdated report that target 1 is unhealthy
        assertThat(weights()).containsExactly(50, 50);
        assertThat(fixture.engine.state().checks().isUndisputed(target(1))).isFalse();
    }

    @Test
    void a_failed_local_check_overrides_a_healthy_report_from_a_peer() {
        applyHealthy("web: eth0 80" + TWO_TARGETS);
        peerReport(1, false, 1);
        localResult(1, Status.UNHEALTHY, "connection refused");

        peerReport(1, true, 2);
        assertThat(weightReason(1)).isEqualTo("unhealthy: connection refused");

        localResult(1, Status.HEALTHY, "");
        assertThat(weightReason(1)).isEqualTo("recovering 25 %");
    }

    @Test
    void failure_reports_from_peers_are_ignored_if_they_would_leave_no_target() {
        applyHealthy("web: eth0 80 reject" + TWO_TARGETS);

        peerReport(1, false, 1);
        peerReport(2, false, 2);
        assertThat(weights()).containsExactly(50, 50);

        localResult(1, Status.UNHEALTHY, "timeout");
        localResult(2, Status.UNHEALTHY, "timeout");
        assertThat(weights()).containsExactly(0, 0);
    }

    @Test
    void removing_a_target_does_not_clear_its_health_override_on_other_nodes() {
        applyHealthy("web: eth0 80" + TWO_TARGETS);

        fixture.submit(new Event.ForceHealth("web", target(1).endpoint(), Optional.of(false)));
        fixture.submit(new Event.ForceHealth("web", target(2).endpoint(), Optional.of(true)));
        fixture.submit(new Event.ForceHealth("web", target(1).endpoint(), Optional.empty()));
        fixture.apply(WITH_CHECKS, "web: eth0 80 -> 10.0.0.1:80");

        assertThat(fixture.healthOverrides)
                .isEqualTo(Map.of(target(1), Optional.empty(), target(2), Optional.of(true)));
    }

    private void resolve(String... addresses) {
        fixture.report(new Event.NamesResolved(
                Map.of("db.example", Stream.of(addresses).map(IpAddress::parse).toList())));
    }

    private List<Outage> emptyGroups() {
        return EmptyGroups.find(
                fixture.engine.snapshot(), fixture.engine.state().checks().localFaults());
    }

    private void peerReport(int number, boolean healthy, long millis) {
        SharedFact.Health fact =
                new SharedFact.Health(healthy, healthy ? "" : "timeout", new HybridTime(millis, 0, PEER));
        fixture.report(new ClusterUpdate(
                SELF,
                Map.of(target(number), fact),
                Map.of(),
                Map.of(),
                Map.of(),
                Map.of(),
                Optional.empty(),
                Set.of(),
                node -> "name of " + node));
    }

    private String weightReason(int number) {
        return targets().get(number - 1).reason().text();
    }
}
