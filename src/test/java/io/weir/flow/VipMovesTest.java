// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class VipMovesTest {

    private static final Duration MOMENT = Duration.ofMillis(300);
    private static final IpAddress VIP = Flows.numbered(0).vip().address();

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node master = nodes.add("lb-1");
    private final SideBySide.Node backup = nodes.add("lb-2");

    @BeforeEach
    void openTwoConnections() {
        hasAddresses(master, VIP);
        hasAddresses(backup);
        nodes.carry(master, 2);
        nodes.run(MOMENT);
    }

    /** Connection 1 has been reset, so the new master must take over only connection 0. */
    @Test
    void a_new_vrrp_master_takes_over_connections_after_a_delay() {
        master.setCloseFlags(0, new CloseFlags(CloseFlags.CLIENT_FIN));
        master.setCloseFlags(1, new CloseFlags(CloseFlags.RESET));
        hasAddresses(backup, VIP);
        nodes.run(VipMoves.DELAY.minus(MOMENT));
        assertThat(backup.tables.count()).isZero();

        nodes.run(MOMENT.multipliedBy(2));
        assertThat(backup.tables.find(Flows.numbered(0))).isPresent();
        assertThat(backup.tables.shadows).containsOnlyKeys(SideBySide.key(1));
    }

    @Test
    void a_node_that_has_the_vip_only_briefly_takes_over_no_connections() {
        hasAddresses(backup, VIP);
        hasAddresses(backup, IpAddress.parse("192.0.2.81"));
        nodes.run(VipMoves.DELAY.plus(MOMENT));
        assertThat(backup.tables.count()).isZero();
    }

    /**
     * The new master takes a connection over when it sees one of the connection's packets. An idle connection sends
     * none, so the old master sends a keepalive probe to provoke one.
     */
    @Test
    void a_node_that_loses_the_vip_probes_its_idle_connections_once() {
        int before = master.tables.probeRequests;
        hasAddresses(master);
        nodes.run(VipMoves.DELAY.minus(MOMENT));
        assertThat(master.tables.probeRequests).isEqualTo(before);

        nodes.run(VipMoves.DELAY.multipliedBy(3));
        assertThat(master.tables.probeRequests).isEqualTo(before + 1);
    }

    /**
     * After a failover, the network can keep sending traffic to the old master for several seconds, until the {@code
     * :address-hook} program has rerouted the VIP.
     */
    @Test
    void the_new_master_takes_over_idle_connections_even_if_rerouting_the_vip_is_delayed() {
        hasAddresses(master);
        hasAddresses(backup, VIP);
        nodes.run(VipMoves.DELAY.plus(MOMENT));
        // The backup has just taken over both flows, but packets still reach the old master. A packet makes the
        // master claim that flow back. The backup gives in only if its own copy has been idle for 2 s:
        // - Flow 0 gets a packet at once. The backup's copy is still fresh, so both nodes own the flow.
        // - Flow 1 gets a packet after 4 s. The backup's copy is idle by then, so only the master owns the flow.
        master.packet(0);
        nodes.run(Duration.ofSeconds(4));
        master.packet(1);
        nodes.run(Duration.ofSeconds(10));
        assertThat(master.tables.own).containsOnlyKeys(SideBySide.key(0), SideBySide.key(1));
        assertThat(backup.tables.own).containsOnlyKeys(SideBySide.key(0));

        int before = backup.tables.probeRequests;
        backup.exchange.vipMoves.routed(Set.of(VIP), nodes.now());
        nodes.run(VipMoves.DELAY.plus(MOMENT));
        assertThat(backup.tables.probeRequests).isEqualTo(before + 1);
        backup.packet(0); // simulates the reply to the backup's TCP probe
        nodes.run(Duration.ofSeconds(20));
        assertThat(master.tables.own).isEmpty();
        assertThat(backup.tables.own).containsOnlyKeys(SideBySide.key(0), SideBySide.key(1));
        assertThat(backup.tables.probeRequests).isEqualTo(before + 1);
    }

    private void hasAddresses(SideBySide.Node node, IpAddress... addresses) {
        node.exchange.vipMoves.update(Set.of(addresses), nodes.now());
    }
}
