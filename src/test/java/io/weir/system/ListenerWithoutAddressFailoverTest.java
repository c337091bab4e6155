// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios with failovers of listeners that name no VIP. */
@LabTest
class ListenerWithoutAddressFailoverTest {

    /** The other servers are backups, so every connection reaches the server on the first master. */
    @Test
    void an_idle_full_nat_connection_to_a_server_on_the_old_master_survives() {
        SystemTest.assertScenariosPass(Stream.of(
                scenario(278, Feature.NO_ADDRESS, Feature.DUAL_STACK),
                scenario(608, Feature.LOCAL_ADDRESS, Feature.IPV6)));
    }

    /** The stopped process cannot tell the data path about the VIPs. */
    @Test
    void a_listener_on_local_addresses_serves_vips_that_arrive_while_weir_is_stopped() {
        SystemTest.assertScenariosPass(Stream.of(
                toStoppedNode(1, Feature.NAT, Feature.PER_DATAGRAM),
                toStoppedNode(2, Feature.FULL_NAT, Feature.XDP_NATIVE, Feature.SNI, Feature.PROXY_V2)));
    }

    private static Scenario toStoppedNode(long seed, Feature... options) {
        Set<Feature> features = EnumSet.of(Feature.FAILOVER_TO_STOPPED, options);
        features.addAll(
                Set.of(Feature.LOCAL_ADDRESS, Feature.ONE_SWITCH, Feature.DUAL_STACK, Feature.LONG, Feature.UDP));
        return Scenario.withOneService(seed, features);
    }

    private static Scenario scenario(long seed, Feature listener, Feature family) {
        return Scenario.withOneService(
                seed,
                Set.of(
                        listener,
                        family,
                        Feature.ONE_SWITCH,
                        Feature.SERVERS_ON_NODES,
                        Feature.BACKUP,
                        Feature.IDLE,
                        Feature.DRAIN_FAILOVER));
    }
}
