// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.FULL_NAT;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.NAT;
import static io.weir.system.Feature.REUSED_PORTS;
import static io.weir.system.Feature.ROUND_ROBIN;
import static io.weir.system.Feature.UNREPLICATED_FAILOVER;
import static io.weir.system.Feature.XDP_NATIVE;

import io.weir.testing.LabTest;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios in which a new master inherits closed connections with both ends in TIME-WAIT. */
@LabTest
class TimeWaitFailoverTest {

    @Test
    void the_new_master_stops_counting_a_closed_connection_once_time_wait_is_over() {
        SystemTest.assertScenariosPass(Stream.of(scenario(1, NAT), scenario(2, FULL_NAT)));
    }

    private static Scenario scenario(long seed, Feature mode) {
        return Scenario.withOneService(
                seed, List.of(GATEWAY, XDP_NATIVE, DUAL_STACK, mode, ROUND_ROBIN, REUSED_PORTS, UNREPLICATED_FAILOVER));
    }
}
