// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.IpAddress;
import io.weir.node.host.HostAddresses;
import io.weir.policy.VipRole;
import io.weir.policy.VipRole.Backup;
import io.weir.policy.VipRole.Master;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class MasterAddressesTest {

    private static final String FIFO = ":vrrp-notify-fifo \"/run/weir/vrrp\"";
    private static final String HELD = "192.0.2.80";
    private static final List<String> ALL = List.of("10.0.0.81", HELD, "2001:db8::80");
    private static final long STARTED = 1_000;

    private Map<String, VipRole> roles = Map.of();
    private boolean isVrrpRunning;

    private final MasterAddresses owned = new MasterAddresses(
            () -> roles,
            () -> isVrrpRunning,
            () -> new HostAddresses(Set.of(IpAddress.parse(HELD)), Map.of(), Set.of()),
            () -> Set.of("10.0.0.252"),
            STARTED);

    private List<String> select(String settings) {
        String file = """
                {:proxies [{:name "web" :listen {:addresses ["192.0.2.80" "2001:db8::80" "10.0.0.252"] :port 80}
                            :mode :full-nat :source-addresses ["10.0.0.81"] :default-target ["10.0.0.1:80"]}
                           {:name "local" :listen {:address "127.0.0.1" :port 80} :default-target ["127.0.0.1:81"]}]
                 :settings {%s}}""".formatted(settings);
        return owned.of(ConfigFile.parse(file, "test.edn")).stream()
                .map(IpAddress::toString)
                .toList();
    }

    @Test
    void a_standalone_node_claims_its_VIPs_and_NAT_source_addresses() {
        // The expected list omits two listener addresses that are not VIPs: 127.0.0.1, and the host's own address
        // 10.0.0.252.
        assertThat(select("")).isEqualTo(ALL);
    }

    @Test
    void a_node_with_keepalived_claims_the_cloud_addresses_only_while_it_is_the_master() {
        isVrrpRunning = true;
        assertThat(select(FIFO)).isEmpty();
        roles = Map.of("clients", new Master(1));
        assertThat(select(FIFO)).isEqualTo(ALL);
        roles = Map.of("clients", new Backup(2));
        assertThat(select(FIFO)).isEmpty();
    }

    @Test
    void a_node_that_is_both_vrrp_master_and_backup_claims_only_locally_assigned_VIPs() {
        isVrrpRunning = true;
        roles = Map.of("one", new Master(1), "other", new Backup(1));
        assertThat(select(FIFO)).containsExactly(HELD);
    }

    @Test
    void a_node_with_an_unknown_failover_role_claims_only_its_locally_assigned_addresses() {
        assertThat(select(":cluster {:enabled true}")).containsExactly(HELD);
        isVrrpRunning = true;
        assertThat(select("")).containsExactly(HELD);
    }

    @Test
    void a_vrrp_master_stops_claiming_addresses_when_keepalived_is_killed() {
        isVrrpRunning = true;
        roles = Map.of("clients", new Master(STARTED + 1));
        assertThat(select(FIFO)).isEqualTo(ALL);
        isVrrpRunning = false;
        assertThat(select(FIFO)).isEmpty();
    }

    @Test
    void a_vrrp_role_saved_before_a_restart_is_ignored_if_keepalived_is_not_running() {
        roles = Map.of("clients", new Master(STARTED - 1));
        assertThat(select(FIFO)).isEmpty();
    }
}
