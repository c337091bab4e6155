// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Runs fixed system test scenarios in which the old master resets idle connections during a slow cloud failover. The
 * network then still delivers packets to the old master, which no longer has the floating addresses.
 */
@LabTest
class ResetDuringFailoverTest {

    @Test
    void a_server_and_a_client_on_the_new_master_get_their_rsts() {
        SystemTest.assertScenariosPass(Stream.of(
                scenario(Feature.SERVERS_ON_NODES, Feature.DUAL_STACK, Feature.CROSS_FAMILY),
                scenario(Feature.CLIENTS_ON_NODES, Feature.IPV4)));
    }

    private static Scenario scenario(Feature... options) {
        Set<Feature> features = EnumSet.of(Feature.GATEWAY, options);
        features.addAll(Set.of(Feature.SLOW_ADDRESS_HOOK, Feature.STANDBY, Feature.ROUND_ROBIN, Feature.RESET_IDLE));
        return Scenario.withOneService(1, features);
    }
}
