// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios in which SYN-ACKs reach the wrong node for seconds during a cloud failover. */
@LabTest
class SlowAddressHookTest {

    /**
     * The new master misses the SYN-ACKs until the source address has followed the VIP. Before the VIP moves, the old
     * master misses the SYN-ACKs of a server that runs on the new master.
     */
    @Test
    void retries_do_not_move_a_sticky_client_to_another_server() {
        SystemTest.assertScenariosPass(Stream.of(
                scenario(Feature.STORED_PERSISTENCE, Feature.SERVERS_ON_NODES, Feature.HEALTH_CHECK),
                scenario(Feature.HASHED_PERSISTENCE)));
    }

    /** Returns a planned failover of one full NAT service with retries and the given options. */
    private static Scenario scenario(Feature... options) {
        Set<Feature> features = EnumSet.of(Feature.GATEWAY, options);
        features.addAll(Set.of(
                Feature.ADDRESS_HOOK,
                Feature.SLOW_ADDRESS_HOOK,
                Feature.STANDBY,
                Feature.FULL_NAT,
                Feature.IPV4,
                Feature.RETRIES));
        return Scenario.withOneService(1, features);
    }
}
