// SPDX-License-Identifier: Apache-2.0
package io.weir.node.problems;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Desired;
import io.weir.model.Outage;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.node.host.HostAddresses;
import io.weir.policy.Exclusion;
import io.weir.policy.VipRole;
import io.weir.policy.Weights.Reason;
import io.weir.stats.Failure;
import io.weir.stats.FailureLog;
import io.weir.testing.FakeCounts;
import io.weir.testing.FakeFailures;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the alert that is raised when all recent TCP connections of a proxy have failed. */
class FailingProxiesTest {

    private static final int WEB = 1;

    private final FakeCounts counts = new FakeCounts();
    private final FakeFailures failures = new FakeFailures();
    private final FailingProxies detector = new FailingProxies(counts, new FailureLog(failures), () -> this.isStandby);
    private String mode = "nat";
    private String address = ":address \"" + Hosts.VIP + "\"";
    private String port = "80";
    private Reason weightReason = new Reason.Configured();
    private Map<String, VipRole> roles = Map.of();
    private HostAddresses host = Hosts.host();
    private boolean isStandby;

    @ParameterizedTest
    @CsvSource({
        "nat, UNANSWERED, their route to the clients leads through Weir",
        "full-nat, REFUSED, their firewalls allow Weir's source address"
    })
    void three_failed_connections_raise_an_alert_with_advice_for_the_nat_mode(
            String mode, Failure failure, String advice) {
        this.mode = mode;
        problemsAt(0);
        recordFailures(2, failure, 1);
        assertThat(problemsAt(2)).isEmpty();
        recordFailures(1, failure, 2);
        assertThat(problemsAt(3))
                .containsExactly(new Outage(
                        Outage.Kind.CONNECTIONS_FAIL,
                        "web",
                        "all recent TCP connections of web were refused or unanswered: check that the servers are up,"
                                + " and that " + advice + "; see 'weir connections --failed' and 'weir doctor'",
                        false));
    }

    @ParameterizedTest
    @CsvSource({"REFUSED, 61", "UNANSWERED, 91"})
    void the_connection_failure_alert_ends_when_the_failures_are_no_longer_recent(Failure failure, int endSecond) {
        problemsAt(0);
        recordFailures(3, failure, 1);
        assertThat(problemsAt(endSecond - 1)).hasSize(1);
        assertThat(problemsAt(endSecond)).isEmpty();
    }

    @Test
    void one_successful_connection_suppresses_the_failure_alert_for_30_seconds() {
        problemsAt(0);
        recordFailures(3, Failure.REFUSED, 1);
        counts.putConnections(WEB + 1, 1, 1, 0);
        assertThat(problemsAt(2)).hasSize(1);
        counts.putConnections(WEB, 1, 1, 0);
        assertThat(problemsAt(3)).isEmpty();
        recordFailures(3, Failure.REFUSED, 4);
        assertThat(problemsAt(32)).isEmpty();
        assertThat(problemsAt(33)).hasSize(1);
    }

    @Test
    void a_handshake_timeout_raises_no_alert_if_a_newer_connection_has_succeeded() {
        problemsAt(0);
        counts.putConnections(WEB, 1, 1, 0);
        problemsAt(10);
        recordFailures(3, Failure.UNANSWERED, 9);
        assertThat(problemsAt(45)).isEmpty();
    }

    @Test
    void connections_from_before_a_restart_do_not_affect_the_failure_alert() {
        counts.putConnections(WEB, 1, 500, 0);
        recordFailures(3, Failure.REFUSED, 9);
        assertThat(problemsAt(10)).isEmpty();
        recordFailures(3, Failure.REFUSED, 11);
        assertThat(problemsAt(12)).hasSize(1);
    }

    @Test
    void a_syn_flood_raises_no_alert_if_a_target_still_answers() {
        problemsAt(0);
        // INCOMPLETE means that the target answered a SYN, but the client never finished the handshake.
        recordFailures(1, Failure.INCOMPLETE, 1);
        recordFailures(100, Failure.UNANSWERED, 2);
        assertThat(problemsAt(35)).isEmpty();
    }

    @Test
    void a_proxy_with_a_port_range_alerts_on_timeouts_but_not_on_refused_connections() {
        port = "\"10000-10100\"";
        problemsAt(0);
        recordFailures(100, Failure.REFUSED, 1);
        assertThat(problemsAt(2)).isEmpty();
        recordFailures(3, Failure.UNANSWERED, 2);
        assertThat(problemsAt(3)).hasSize(1);
    }

    @Test
    void unanswered_connections_raise_no_alert_with_direct_server_return() {
        mode = "dsr";
        problemsAt(0);
        recordFailures(100, Failure.UNANSWERED, 1);
        assertThat(problemsAt(35)).isEmpty();
    }

    @Test
    void no_alert_is_raised_for_udp_failures_or_for_connections_that_weir_denies() {
        problemsAt(0);
        for (int port = 1; port <= 3; port++) {
            failures.add(Protocol.UDP, Failure.REFUSED, port, Instant.ofEpochSecond(1));
        }
        recordFailures(3, Failure.DENIED, 1);
        assertThat(problemsAt(2)).isEmpty();
    }

    @Test
    void connection_failures_raise_no_alert_if_all_targets_are_out_of_service() {
        problemsAt(0);
        weightReason = new Reason.Excluded(Exclusion.DRAINED, true);
        recordFailures(3, Failure.REFUSED, 1);
        assertThat(problemsAt(2)).isEmpty();
        weightReason = new Reason.Configured();
        assertThat(problemsAt(3)).isEmpty();
    }

    /** The old alert must not return when the node becomes master again. */
    @Test
    void becoming_a_vrrp_backup_clears_the_connection_failure_alert() {
        address = "";
        problemsAt(0);
        recordFailures(3, Failure.REFUSED, 1);
        assertThat(problemsAt(2)).hasSize(1);
        roles = Map.of("clients", new VipRole.Backup(0));
        assertThat(problemsAt(3)).isEmpty();
        roles = Map.of("clients", new VipRole.Master(0));
        assertThat(problemsAt(4)).isEmpty();
    }

    /** This test sends no VRRP state change, so the node must detect the failover from the missing VIP alone. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void the_connection_failure_alert_is_cleared_when_the_host_loses_the_VIP(boolean listsVip) {
        address = listsVip ? address : "";
        host = Hosts.host(Hosts.VIP);
        problemsAt(0);
        recordFailures(3, Failure.REFUSED, 1);
        assertThat(problemsAt(2)).hasSize(1);
        host = Hosts.host();
        assertThat(problemsAt(3)).isEmpty();
        // Just after the VIP has left this host, late connection attempts may still arrive and fail. They must not
        // raise the alert.
        recordFailures(3, Failure.UNANSWERED, 4);
        assertThat(problemsAt(35)).isEmpty();
        recordFailures(3, Failure.REFUSED, 36); // 33 s after the failover, failures count again
        assertThat(problemsAt(37)).hasSize(1);
    }

    @Test
    void removing_an_unrelated_host_address_does_not_clear_the_connection_failure_alert() {
        host = Hosts.host(Hosts.VIP, "192.0.2.99");
        problemsAt(0);
        recordFailures(3, Failure.REFUSED, 1);
        host = Hosts.host(Hosts.VIP);
        assertThat(problemsAt(2)).hasSize(1);
    }

    /** The alert must not come back when the node leaves standby mode. */
    @Test
    void entering_standby_mode_clears_the_connection_failure_alert() {
        problemsAt(0);
        recordFailures(3, Failure.REFUSED, 1);
        assertThat(problemsAt(2)).hasSize(1);
        isStandby = true;
        assertThat(problemsAt(3)).isEmpty();
        isStandby = false;
        assertThat(problemsAt(4)).isEmpty();
    }

    /** This node is the master of VRRP instance "a", but only a backup in instance "b". */
    @Test
    void a_proxy_raises_no_alert_while_another_node_holds_its_VIP() {
        roles = Map.of("a", new VipRole.Master(0), "b", new VipRole.Backup(0));
        problemsAt(0);
        recordFailures(3, Failure.REFUSED, 1);
        assertThat(problemsAt(2)).isEmpty();
    }

    /** With 16,000 targets, Weir reads the connection counters only every 8 seconds. */
    @Test
    void connection_counters_are_read_less_often_if_there_are_many_targets() {
        for (int target = 1; target <= 16_000; target++) {
            counts.putConnections(WEB, target, 1, 0);
        }
        problemsAt(0);
        recordFailures(3, Failure.REFUSED, 1);
        // A connection succeeds. That clears the alert, but only when Weir next reads the counters.
        counts.putConnections(WEB, 1, 2, 0);
        assertThat(problemsAt(7)).hasSize(1);
        assertThat(problemsAt(8)).isEmpty();
    }

    private void recordFailures(int connections, Failure failure, int second) {
        for (int port = 1; port <= connections; port++) {
            failures.add(failure, port, Instant.ofEpochSecond(second));
        }
    }

    private List<Outage> problemsAt(int second) {
        Desired desired = ConfigFile.parse("""
                {:proxies [{:name "web" :mode :%s :listen {:interfaces ["eth0"] %s :port %s} :default-target "10.0.0.1:80"}]}
                """.formatted(mode, address, port), "weir.edn");
        Proxy proxy = desired.proxies().getFirst();
        TargetStatus target =
                new TargetStatus(proxy.targets().findFirst().orElseThrow(), Optional.empty(), 1, 1, weightReason);
        Snapshot node = new Snapshot(
                1,
                true,
                Optional.of(desired.settings()),
                List.of(new ProxyStatus(proxy, WEB, List.of(target), List.of())),
                List.of(),
                Map.of(),
                Map.of(),
                Snapshot.NONE.conditions(),
                Optional.empty(),
                0,
                0);
        return detector.find(node, roles, host, Instant.ofEpochSecond(second));
    }
}
