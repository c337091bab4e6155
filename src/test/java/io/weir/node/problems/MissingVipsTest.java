package io.weir.node.problems;

import static io.weir.node.problems.Hosts.ROUTED;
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

/** Which VIPs a host misses, and which it does not. */
class MissingVipsTest {

    private static final Snapshot SINGLE = Hosts.node("");
    private static final Snapshot PAIRED = Hosts.node(":vrrp-notify-fifo \"/run/weir/vrrp\"");
    private static final VipRole MASTER = new VipRole.Master(1);
    private static final VipRole BACKUP = new VipRole.Backup(2);

    private boolean speaksVrrp;
    private Set<IpAddress> unanswered = Set.of();
    private MissingVips vips;

    @TempDir
    private Path directory;

    @BeforeEach
    void start() {
        start(false);
    }

    private void start(boolean isResumed) {
        vips = new MissingVips(
                () -> speaksVrrp,
                (_, _) -> unanswered,
                new VipOwnerRecord(RuntimeFile.HELD_VIPS.at(directory.resolve("held")), isResumed));
    }

    private List<String> look(Snapshot node, Map<String, VipRole> roles, HostAddresses host) {
        return vips.find(node, roles, host).stream()
                .map(outage -> outage.subject() + (outage.unready() ? " unready" : ""))
                .toList();
    }

    @Test
    void a_single_node_that_loses_a_VIP_is_unready_until_it_is_back() {
        assertThat(look(SINGLE, Map.of(), host(VIP, ROUTED))).isEmpty();
        assertThat(look(SINGLE, Map.of(), host())).containsExactly(VIP + " unready", ROUTED + " unready");
        assertThat(vips.find(SINGLE, Map.of(), host(ROUTED)))
                .map(Outage::text)
                .singleElement()
                .asString()
                .endsWith("ip address add 192.0.2.10/32 dev eth0");
        assertThat(look(SINGLE, Map.of(), host(VIP, ROUTED))).isEmpty();
    }

    @Test
    void a_VIP_that_was_never_here_is_missed_only_on_a_link_and_leaves_the_node_ready() {
        assertThat(look(SINGLE, Map.of(), host())).containsExactly(VIP);
        assertThat(look(PAIRED, Map.of("clients", MASTER), host())).containsExactly(VIP);
    }

    @Test
    void a_routed_VIP_may_leave_the_loopback_interface() {
        HostAddresses host = host(VIP);
        Set<IpAddress> all = Set.of(IpAddress.parse(VIP), IpAddress.parse(ROUTED), IpAddress.parse(Hosts.OWN));
        look(SINGLE, Map.of(), new HostAddresses(all, host.ethernet(), host.networks()));
        assertThat(look(SINGLE, Map.of(), host)).isEmpty();
    }

    @Test
    void a_master_misses_what_it_had_until_its_role_changes() {
        look(PAIRED, Map.of("clients", MASTER), host(VIP));
        assertThat(look(PAIRED, Map.of("clients", MASTER), host())).containsExactly(VIP + " unready");
        assertThat(look(PAIRED, Map.of("clients", BACKUP), host())).isEmpty();
        assertThat(look(PAIRED, Map.of("clients", new VipRole.Master(3)), host()))
                .containsExactly(VIP);
    }

    @Test
    void a_master_of_some_instances_misses_only_the_VIPs_that_it_had() {
        Map<String, VipRole> roles = Map.of("a", MASTER, "b", BACKUP);
        assertThat(look(PAIRED, roles, host(ROUTED))).isEmpty();
        assertThat(look(PAIRED, roles, host())).containsExactly(ROUTED + " unready");
    }

    @Test
    void a_lost_VIP_outlives_the_process_but_neither_the_role_nor_the_data_path() {
        look(PAIRED, Map.of("clients", MASTER), host(VIP, ROUTED));
        start(true);
        assertThat(look(PAIRED, Map.of("clients", MASTER), host())).containsExactly(VIP + " unready");
        start(true);
        assertThat(look(PAIRED, Map.of("clients", new VipRole.Master(3)), host()))
                .containsExactly(VIP);

        look(SINGLE, Map.of(), host(VIP));
        start(true);
        assertThat(look(SINGLE, Map.of(), host())).containsExactly(VIP + " unready");
        start(false);
        assertThat(look(SINGLE, Map.of(), host())).containsExactly(VIP);
    }

    @Test
    void the_last_role_of_a_killed_keepalived_misses_no_VIP_and_its_end_is_told() {
        speaksVrrp = true;
        look(PAIRED, Map.of("clients", MASTER), host(VIP));
        assertThat(vips.silentEnd()).isEmpty();
        speaksVrrp = false;
        assertThat(look(PAIRED, Map.of("clients", MASTER), host())).isEmpty();
        assertThat(vips.silentEnd()).get().asString().endsWith("systemctl restart keepalived");
        look(PAIRED, Map.of("clients", new VipRole.Stopped(4)), host());
        assertThat(vips.silentEnd()).isEmpty();
    }

    @Test
    void a_node_without_a_role_misses_a_VIP_that_no_host_has_and_stays_ready() {
        unanswered = Set.of(IpAddress.parse(VIP));
        assertThat(look(Hosts.node(":cluster {:enabled true}"), Map.of(), host()))
                .containsExactly(VIP);
        assertThat(look(PAIRED, Map.of("clients", BACKUP), host())).isEmpty();
    }

    @Test
    void a_node_that_does_not_know_its_role_misses_nothing_that_a_neighbour_has() {
        assertThat(look(PAIRED, Map.of(), host())).isEmpty();
        assertThat(look(Hosts.node(":cluster {:enabled true}"), Map.of(), host()))
                .isEmpty();
        speaksVrrp = true;
        look(SINGLE, Map.of(), host(VIP));
        speaksVrrp = false;
        assertThat(look(SINGLE, Map.of(), host())).isEmpty();
    }
}
