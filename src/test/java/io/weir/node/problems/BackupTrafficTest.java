package io.weir.node.problems;

import static io.weir.node.problems.Hosts.ROUTED;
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
    private static final int TARGET = 7;

    private final FakeCounts counts = new FakeCounts();
    private final BackupTraffic traffic = new BackupTraffic(counts);
    private Map<String, VipRole> roles = Map.of("clients", new VipRole.Backup(0));

    private List<String> at(int second) {
        return traffic.find(NODE, roles, Hosts.host(), second * 1000L).stream()
                .map(Outage::subject)
                .toList();
    }

    @Test
    void a_vrrp_backup_clears_its_traffic_warning_after_ten_idle_seconds() {
        counts.connect(0, TARGET, 1, 1);
        counts.put(TARGET, 1, 100);
        assertThat(at(10)).isEmpty();
        assertThat(at(11)).isEmpty();
        counts.put(TARGET, 1, 101);
        assertThat(at(12)).containsExactly(VIP);
        assertThat(at(21)).containsExactly(VIP);
        assertThat(at(22)).isEmpty();
    }

    @Test
    void a_vrrp_backup_warns_if_it_forwards_replies_from_a_remote_target() {
        // Replies from a target that runs on the backup itself cause no warning.
        assertThat(outagesAfterRepliesOf(Hosts.OWN)).isEmpty();
        assertThat(outagesAfterRepliesOf("10.0.0.1")).hasSize(1);
    }

    private List<Outage> outagesAfterRepliesOf(String target) {
        BackupTraffic watcher = new BackupTraffic(counts);
        List<Outage> outages = List.of();
        counts.connect(0, 0, 1, 1);
        for (int second = 10; second <= 12; second++) {
            counts.putReplies(0, second);
            outages = watcher.find(Hosts.node("", target), roles, Hosts.host(), second * 1000L);
        }
        return outages;
    }

    @Test
    void a_node_warns_if_it_receives_new_connections_while_it_is_a_vrrp_backup() {
        at(10);
        counts.connect(1, TARGET, 1, 0);
        assertThat(at(11)).containsExactly(ROUTED);
        roles = Map.of("clients", new VipRole.Master(0));
        counts.connect(1, TARGET, 2, 0);
        assertThat(at(12)).isEmpty();
    }

    @Test
    void traffic_on_a_vrrp_backup_causes_no_warning_shortly_after_a_failover() {
        for (int second = 0; second <= 3; second++) {
            counts.connect(0, TARGET, 10 + second, 1);
            counts.put(TARGET, 1, 100 + second);
            assertThat(at(second)).isEmpty();
        }
        assertThat(at(4)).isEmpty();
    }

    @Test
    void a_vrrp_backup_does_not_warn_about_traffic_to_its_own_address() {
        counts.connect(0, TARGET, 1, 1);
        for (int second = 10; second < 13; second++) {
            counts.connect(2, TARGET, second, 1);
            counts.put(TARGET, 2, second);
            assertThat(at(second)).isEmpty();
        }
    }

    @Test
    void a_node_that_is_both_vrrp_master_and_backup_warns_only_about_traffic_to_an_on_link_VIP() {
        // This node is master of one VRRP instance, but gets traffic for two VIPs that it does not hold. The VIP in a
        // local subnet (on-link) must cause a warning. The other VIP must not: it is reached by a route, which may
        // deliberately point to this node.
        roles = Map.of("a", new VipRole.Master(0), "b", new VipRole.Backup(0));
        at(10);
        counts.connect(0, TARGET, 1, 0);
        counts.connect(1, TARGET, 1, 0);
        assertThat(at(11)).containsExactly(VIP);
    }
}
