package io.weir.node.problems;

import static io.weir.node.problems.Hosts.ROUTED_VIP;
import static io.weir.node.problems.Hosts.VIP;
import static io.weir.node.problems.Hosts.host;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Snapshot;
import io.weir.model.IpAddress;
import io.weir.model.Outage;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.RuntimeFile;
import io.weir.policy.VipRole;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MissingVipsTest {

    private static final Snapshot STANDALONE = Hosts.node("");
    private static final Snapshot WITH_VRRP = Hosts.node(":vrrp-notify-fifo \"/run/weir/vrrp\"");
    private static final VipRole MASTER = new VipRole.Master(1);
    private static final VipRole BACKUP = new VipRole.Backup(2);

    private boolean hasVrrpSocket;
    private Set<IpAddress> unclaimedVips = Set.of();
    private MissingVips vips;

    @TempDir
    private Path directory;

    @BeforeEach
    void start() {
        start(false);
    }

    private void start(boolean isResumed) {
        vips = new MissingVips(
                () -> hasVrrpSocket,
                (_, _) -> unclaimedVips,
                RuntimeFile.HELD_VIPS.at(directory.resolve("held")),
                isResumed);
    }

    private List<String> poll(Snapshot node, Map<String, VipRole> roles, HostAddresses host) {
        return vips.find(node, roles, host).stream()
                .map(outage -> outage.subject() + (outage.unready() ? " unready" : ""))
                .toList();
    }

    @Test
    void a_standalone_node_that_loses_a_VIP_is_unready_until_the_VIP_returns() {
        assertThat(poll(STANDALONE, Map.of(), host(VIP, ROUTED_VIP))).isEmpty();
        assertThat(poll(STANDALONE, Map.of(), host())).containsExactly(VIP + " unready", ROUTED_VIP + " unready");
        assertThat(vips.find(STANDALONE, Map.of(), host(ROUTED_VIP)))
                .map(Outage::text)
                .singleElement()
                .asString()
                .endsWith("ip address add 192.0.2.10/32 dev eth0");
        assertThat(poll(STANDALONE, Map.of(), host(VIP, ROUTED_VIP))).isEmpty();
    }

    @Test
    void a_VIP_that_was_never_assigned_is_reported_without_making_the_node_unready() {
        assertThat(poll(STANDALONE, Map.of(), host())).containsExactly(VIP);
        assertThat(poll(WITH_VRRP, Map.of("clients", MASTER), host())).containsExactly(VIP);
    }

    /**
     * A routed VIP lies outside the host's subnets. Routers deliver its traffic even if no interface has the address,
     * so removing the address is harmless.
     */
    @Test
    void removing_a_routed_VIP_from_the_loopback_interface_raises_no_alarm() {
        HostAddresses host = host(VIP);
        Set<IpAddress> all =
                Set.of(IpAddress.parse(VIP), IpAddress.parse(ROUTED_VIP), IpAddress.parse(Hosts.HOST_ADDRESS));
        poll(STANDALONE, Map.of(), new HostAddresses(all, host.ethernet(), host.networks()));
        assertThat(poll(STANDALONE, Map.of(), host)).isEmpty();
    }

    @Test
    void a_vrrp_master_that_loses_its_VIP_is_unready_until_its_role_changes() {
        poll(WITH_VRRP, Map.of("clients", MASTER), host(VIP));
        assertThat(poll(WITH_VRRP, Map.of("clients", MASTER), host())).containsExactly(VIP + " unready");
        assertThat(poll(WITH_VRRP, Map.of("clients", BACKUP), host())).isEmpty();
        assertThat(poll(WITH_VRRP, Map.of("clients", new VipRole.Master(3)), host()))
                .containsExactly(VIP);
    }

    /** The node is master of one VRRP instance and backup of another, so it is not expected to hold every VIP. */
    @Test
    void an_active_active_node_reports_a_missing_vip_only_if_it_had_the_vip_before() {
        Map<String, VipRole> roles = Map.of("a", MASTER, "b", BACKUP);
        assertThat(poll(WITH_VRRP, roles, host(ROUTED_VIP))).isEmpty();
        assertThat(poll(WITH_VRRP, roles, host())).containsExactly(ROUTED_VIP + " unready");
    }

    @Test
    void a_VIP_that_disappears_while_weir_restarts_is_reported_as_lost() {
        poll(WITH_VRRP, Map.of("clients", MASTER), host(VIP, ROUTED_VIP));
        // Weir restarts. The node is still master but its VIP is gone, so the node must become unready.
        start(true);
        assertThat(poll(WITH_VRRP, Map.of("clients", MASTER), host())).containsExactly(VIP + " unready");
        // If the VRRP state changed during the restart, the node stays ready: keepalived may have removed the VIP on
        // purpose.
        start(true);
        assertThat(poll(WITH_VRRP, Map.of("clients", new VipRole.Master(3)), host()))
                .containsExactly(VIP);

        poll(STANDALONE, Map.of(), host(VIP));
        start(true);
        assertThat(poll(STANDALONE, Map.of(), host())).containsExactly(VIP + " unready");
        start(false);
        assertThat(poll(STANDALONE, Map.of(), host())).containsExactly(VIP);
    }

    @Test
    void the_node_warns_when_keepalived_dies() {
        hasVrrpSocket = true;
        poll(WITH_VRRP, Map.of("clients", MASTER), host(VIP));
        assertThat(vips.staleRoles()).isEmpty();
        hasVrrpSocket = false;
        assertThat(poll(WITH_VRRP, Map.of("clients", MASTER), host())).isEmpty();
        assertThat(vips.staleRoles()).get().asString().endsWith("systemctl restart keepalived");
        poll(WITH_VRRP, Map.of("clients", new VipRole.Stopped(4)), host());
        assertThat(vips.staleRoles()).isEmpty();
    }

    @Test
    void a_VIP_is_reported_as_missing_if_no_host_holds_it() {
        unclaimedVips = Set.of(IpAddress.parse(VIP));
        assertThat(poll(Hosts.node(":cluster {:enabled true}"), Map.of(), host()))
                .containsExactly(VIP);
        // A VRRP backup is not expected to have the VIP.
        assertThat(poll(WITH_VRRP, Map.of("clients", BACKUP), host())).isEmpty();
    }

    @Test
    void a_VIP_on_another_host_is_not_reported_as_missing() {
        assertThat(poll(WITH_VRRP, Map.of(), host())).isEmpty();
        assertThat(poll(Hosts.node(":cluster {:enabled true}"), Map.of(), host()))
                .isEmpty();
        hasVrrpSocket = true;
        poll(STANDALONE, Map.of(), host(VIP));
        hasVrrpSocket = false;
        assertThat(poll(STANDALONE, Map.of(), host())).isEmpty();
    }
}
