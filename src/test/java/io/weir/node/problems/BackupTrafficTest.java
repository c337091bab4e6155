package io.weir.node.problems;

import static io.weir.node.problems.Hosts.ROUTED_VIP;
import static io.weir.node.problems.Hosts.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Snapshot;
import io.weir.model.Outage;
import io.weir.policy.VipRole;
import io.weir.testing.FakeCounts;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class BackupTrafficTest {

    private static final Snapshot NODE = Hosts.node("");
    private static final int TARGET_INDEX = 7;

    private final FakeCounts counts = new FakeCounts();
    private final BackupTraffic traffic = new BackupTraffic(counts);
    private Map<String, VipRole> roles = Map.of("clients", new VipRole.Backup(0));

    private List<String> reportedVipsAt(int second) {
        return traffic.find(NODE, roles, Hosts.host(), second * 1000L).stream()
                .map(Outage::subject)
                .toList();
    }

    @Test
    void a_vrrp_backup_stops_warning_about_forwarded_traffic_after_ten_idle_seconds() {
        counts.putConnections(0, TARGET_INDEX, 1, 1);
        counts.put(TARGET_INDEX, 1, 100);
        assertThat(reportedVipsAt(10)).isEmpty();
        assertThat(reportedVipsAt(11)).isEmpty();
        counts.put(TARGET_INDEX, 1, 101);
        assertThat(reportedVipsAt(12)).containsExactly(VIP);
        assertThat(reportedVipsAt(21)).containsExactly(VIP);
        assertThat(reportedVipsAt(22)).isEmpty();
    }

    @Test
    void a_vrrp_backup_warns_if_it_forwards_replies_from_a_remote_target() {
        // A local target's replies always pass through this node, so they cause no warning.
        assertThat(problemsAfterRepliesFrom(Hosts.HOST_ADDRESS)).isEmpty();
        assertThat(problemsAfterRepliesFrom("10.0.0.1")).hasSize(1);
    }

    private List<Outage> problemsAfterRepliesFrom(String target) {
        BackupTraffic watcher = new BackupTraffic(counts);
        List<Outage> problems = List.of();
        counts.putConnections(0, 0, 1, 1);
        for (int second = 10; second <= 12; second++) {
            counts.putReplies(0, second);
            problems = watcher.find(Hosts.node("", target), roles, Hosts.host(), second * 1000L);
        }
        return problems;
    }

    @Test
    void a_node_warns_if_it_receives_new_connections_while_it_is_a_vrrp_backup() {
        reportedVipsAt(10);
        counts.putConnections(1, TARGET_INDEX, 1, 0);
        assertThat(reportedVipsAt(11)).containsExactly(ROUTED_VIP);
        roles = Map.of("clients", new VipRole.Master(0));
        counts.putConnections(1, TARGET_INDEX, 2, 0);
        assertThat(reportedVipsAt(12)).isEmpty();
    }

    @Test
    void traffic_on_a_vrrp_backup_causes_no_warning_shortly_after_a_failover() {
        for (int second = 0; second <= 3; second++) {
            counts.putConnections(0, TARGET_INDEX, 10 + second, 1);
            counts.put(TARGET_INDEX, 1, 100 + second);
            assertThat(reportedVipsAt(second)).isEmpty();
        }
        assertThat(reportedVipsAt(4)).isEmpty();
    }

    @Test
    void a_vrrp_backup_does_not_warn_about_traffic_to_its_own_address() {
        counts.putConnections(0, TARGET_INDEX, 1, 1);
        for (int second = 10; second < 13; second++) {
            counts.putConnections(2, TARGET_INDEX, second, 1);
            counts.put(TARGET_INDEX, 2, second);
            assertThat(reportedVipsAt(second)).isEmpty();
        }
    }

    @Test
    void an_active_active_node_warns_about_traffic_for_a_vip_that_it_does_not_hold() {
        // The node is master of VRRP instance "a" and backup of "b". Simulate traffic to two VIPs that are not assigned
        // to this host.
        roles = Map.of("a", new VipRole.Master(0), "b", new VipRole.Backup(0));
        reportedVipsAt(10);
        counts.putConnections(0, TARGET_INDEX, 1, 0);
        counts.putConnections(1, TARGET_INDEX, 1, 0);
        // Expect a warning only for the VIP in the local subnet. The other VIP is reached through a router, which may
        // send its traffic to this node on purpose.
        assertThat(reportedVipsAt(11)).containsExactly(VIP);
    }
}
