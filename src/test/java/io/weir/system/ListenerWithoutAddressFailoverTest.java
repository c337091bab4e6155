// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.testing.LabTest;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios in which a node must find a replicated flow's listener without a VIP. */
@LabTest
class ListenerWithoutAddressFailoverTest {

    /** The other servers are backups, so every connection reaches the server on the first master. */
    @Test
    void an_idle_full_nat_connection_to_a_server_on_the_old_master_survives() {
        SystemTest.assertScenariosPass(Stream.of(
                scenario(278, Feature.NO_ADDRESS, Feature.DUAL_STACK),
                scenario(608, Feature.LOCAL_ADDRESS, Feature.IPV6)));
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
