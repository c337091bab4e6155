// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class VipMovesTest {

    private static final Duration SETTLE_TIME = Duration.ofMillis(300);
    private static final IpAddress VIP = Flows.numbered(0).vip().address();

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node oldMaster = nodes.add("lb-1");
    private final LockstepCluster.Node newMaster = nodes.add("lb-2");

    @BeforeEach
    void openTwoConnections() {
        setAddresses(oldMaster, VIP);
        setAddresses(newMaster);
        nodes.openAndReplicate(oldMaster, 2);
        nodes.run(SETTLE_TIME);
    }

    /** The new master must take over connection 0, which is half-closed, but not connection 1, which was reset. */
    @Test
    void a_new_vrrp_master_takes_over_connections_after_a_delay() {
        oldMaster.setCloseFlags(0, new CloseFlags(CloseFlags.CLIENT_FIN));
        oldMaster.setCloseFlags(1, new CloseFlags(CloseFlags.RESET));
        setAddresses(newMaster, VIP);
        nodes.run(VipMoves.DELAY.minus(SETTLE_TIME));
        assertThat(newMaster.tables.count()).isZero();

        nodes.run(SETTLE_TIME.multipliedBy(2));
        assertThat(newMaster.tables.find(Flows.numbered(0))).isPresent();
        assertThat(newMaster.tables.replicas).containsOnlyKeys(LockstepCluster.key(1));
    }

    @Test
    void a_node_that_gained_the_vip_while_it_was_stopped_takes_over_connections_after_its_start() {
        nodes.restart(newMaster, true);
        setAddresses(newMaster, VIP);
        nodes.run(VipMoves.DELAY.plus(SETTLE_TIME));
        assertThat(newMaster.tables.own).containsOnlyKeys(LockstepCluster.key(0), LockstepCluster.key(1));
    }

    @Test
    void a_restarted_backup_takes_over_no_connections() {
        nodes.restart(newMaster, true);
        setAddresses(newMaster, IpAddress.parse("192.0.2.81"));
        nodes.run(VipMoves.DELAY.plus(SETTLE_TIME));
        assertThat(newMaster.tables.count()).isZero();
    }

    @Test
    void a_node_that_has_the_vip_only_briefly_takes_over_no_connections() {
        setAddresses(newMaster, VIP);
        setAddresses(newMaster, IpAddress.parse("192.0.2.81"));
        nodes.run(VipMoves.DELAY.plus(SETTLE_TIME));
        assertThat(newMaster.tables.count()).isZero();
    }

    /**
     * The new master takes over a connection when it sees the connection's traffic. To create traffic on idle
     * connections, the old master sends TCP keepalives.
     */
    @Test
    void the_old_master_schedules_keepalives_once_after_losing_the_vip() {
        int probesBefore = oldMaster.tables.probeRequests;
        setAddresses(oldMaster);
        nodes.run(VipMoves.DELAY.minus(SETTLE_TIME));
        assertThat(oldMaster.tables.probeRequests).isEqualTo(probesBefore);

        nodes.run(VipMoves.DELAY.multipliedBy(3));
        assertThat(oldMaster.tables.probeRequests).isEqualTo(probesBefore + 1);
    }

    /** A cloud provider may need several seconds to route the VIP to the new master. */
    @Test
    void the_new_master_takes_over_idle_connections_even_if_the_cloud_is_slow_to_move_the_vip() {
        setAddresses(oldMaster);
        setAddresses(newMaster, VIP);
        nodes.run(VipMoves.DELAY.plus(SETTLE_TIME));
        // 1. The VIP has moved, but the cloud still delivers packets to the old master, which takes both flows back.
        oldMaster.receivePacket(0);
        nodes.run(Duration.ofSeconds(4));
        oldMaster.receivePacket(1);
        nodes.run(Duration.ofSeconds(10));
        // 2. Flow 0 now has two owners. Its packet came so soon after the takeover that the new master kept the flow.
        assertThat(oldMaster.tables.own).containsOnlyKeys(LockstepCluster.key(0), LockstepCluster.key(1));
        assertThat(newMaster.tables.own).containsOnlyKeys(LockstepCluster.key(0));

        // 3. The cloud finally routes the VIP to the new master, which must become the only owner of both flows.
        int probesBefore = newMaster.tables.probeRequests;
        newMaster.exchange.vipMoves.routed(Set.of(VIP), nodes.now());
        nodes.run(VipMoves.DELAY.plus(SETTLE_TIME));
        assertThat(newMaster.tables.probeRequests).isEqualTo(probesBefore + 1);
        newMaster.receivePacket(0); // the new master's keepalive probe on connection 0 is answered
        nodes.run(Duration.ofSeconds(20));
        assertThat(oldMaster.tables.own).isEmpty();
        assertThat(newMaster.tables.own).containsOnlyKeys(LockstepCluster.key(0), LockstepCluster.key(1));
        assertThat(newMaster.tables.probeRequests).isEqualTo(probesBefore + 1);
    }

    @Test
    void the_keepalives_skip_connections_that_began_after_the_vip_had_moved() {
        newMaster.exchange.vipMoves.routed(Set.of(VIP), nodes.now());
        nodes.run(VipMoves.DELAY.plus(SETTLE_TIME));
        assertThat(newMaster.tables.probeMinAge).isEqualTo(VipMoves.DELAY);
    }

    private void setAddresses(LockstepCluster.Node node, IpAddress... addresses) {
        node.exchange.vipMoves.update(Set.of(addresses), nodes.now());
    }
}
