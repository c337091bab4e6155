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

    private static final String FIFO_SETTING = ":vrrp-notify-fifo \"/run/weir/vrrp\"";
    private static final String ASSIGNED_VIP = "192.0.2.80";
    private static final List<String> ALL_ADDRESSES = List.of("10.0.0.81", ASSIGNED_VIP, "2001:db8::80");
    private static final long START_TIME = 1_000;

    private Map<String, VipRole> roles = Map.of();
    private boolean isVrrpRunning;
    private Set<IpAddress> removedSources = Set.of();

    private final MasterAddresses masterAddresses = new MasterAddresses(
            () -> roles,
            () -> isVrrpRunning,
            () -> new HostAddresses(Set.of(IpAddress.parse(ASSIGNED_VIP)), Map.of(), Set.of()),
            () -> Set.of("10.0.0.252"),
            () -> removedSources,
            START_TIME);

    private List<String> claimedAddresses(String settings) {
        String file = """
                {:proxies [{:name "web" :listen {:addresses ["192.0.2.80" "2001:db8::80" "10.0.0.252"] :port 80}
                            :mode :full-nat :source-addresses ["10.0.0.81"] :default-target ["10.0.0.1:80"]}
                           {:name "local" :listen {:address "127.0.0.1" :port 80} :default-target ["127.0.0.1:81"]}]
                 :settings {%s}}""".formatted(settings);
        return masterAddresses.of(ConfigFile.parse(file, "test.edn")).stream()
                .map(IpAddress::toString)
                .toList();
    }

    @Test
    void a_standalone_node_claims_all_floating_addresses() {
        // The expected list omits two listener addresses that are not VIPs: 127.0.0.1, and the host's own address
        // 10.0.0.252.
        assertThat(claimedAddresses("")).isEqualTo(ALL_ADDRESSES);
    }

    @Test
    void a_node_with_keepalived_claims_the_cloud_addresses_only_while_it_is_the_master() {
        isVrrpRunning = true;
        assertThat(claimedAddresses(FIFO_SETTING)).isEmpty();
        roles = Map.of("clients", new Master(1));
        assertThat(claimedAddresses(FIFO_SETTING)).isEqualTo(ALL_ADDRESSES);
        roles = Map.of("clients", new Backup(2));
        assertThat(claimedAddresses(FIFO_SETTING)).isEmpty();
    }

    @Test
    void the_master_also_claims_a_removed_source_address_that_connections_still_use() {
        isVrrpRunning = true;
        removedSources = Set.of(IpAddress.parse("10.0.0.79"), IpAddress.parse("10.0.0.252"));
        roles = Map.of("clients", new Backup(1));
        assertThat(claimedAddresses(FIFO_SETTING)).isEmpty();
        roles = Map.of("clients", new Master(2));
        assertThat(claimedAddresses(FIFO_SETTING))
                .containsExactly("10.0.0.79", "10.0.0.81", ASSIGNED_VIP, "2001:db8::80");
    }

    @Test
    void a_node_with_mixed_vrrp_roles_requests_cloud_routes_only_for_its_assigned_vips() {
        isVrrpRunning = true;
        roles = Map.of("one", new Master(1), "other", new Backup(1));
        assertThat(claimedAddresses(FIFO_SETTING)).containsExactly(ASSIGNED_VIP);
    }

    @Test
    void a_node_with_an_unknown_vrrp_role_requests_cloud_routes_only_for_its_assigned_vips() {
        assertThat(claimedAddresses(":cluster {:enabled true}")).containsExactly(ASSIGNED_VIP);
        isVrrpRunning = true;
        assertThat(claimedAddresses("")).containsExactly(ASSIGNED_VIP);
    }

    @Test
    void a_vrrp_master_stops_claiming_addresses_when_keepalived_is_killed() {
        isVrrpRunning = true;
        roles = Map.of("clients", new Master(START_TIME + 1));
        assertThat(claimedAddresses(FIFO_SETTING)).isEqualTo(ALL_ADDRESSES);
        isVrrpRunning = false;
        assertThat(claimedAddresses(FIFO_SETTING)).isEmpty();
    }

    @Test
    void a_vrrp_role_saved_before_a_restart_is_ignored_if_keepalived_is_not_running() {
        roles = Map.of("clients", new Master(START_TIME - 1));
        assertThat(claimedAddresses(FIFO_SETTING)).isEmpty();
    }
}
