// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.DSR;
import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.FULL_NAT;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.NAT;
import static io.weir.system.Feature.PROXY_V2;
import static io.weir.system.Feature.REUSED_PORTS;
import static io.weir.system.Feature.ROUND_ROBIN;
import static io.weir.system.Feature.UNREPLICATED_FAILOVER;
import static io.weir.system.Feature.XDP_NATIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios in which a new master inherits closed connections with both ends in TIME-WAIT. */
@LabTest
class TimeWaitFailoverTest {

    @Test
    void the_new_master_stops_counting_a_closed_connection_once_time_wait_is_over() {
        List<Outcome> outcomes = SystemTest.assertScenariosPass(
                Stream.of(scenario(1, NAT), scenario(2, FULL_NAT), scenario(3, DSR), scenario(4, FULL_NAT, PROXY_V2)));

        assertThat(outcomes)
                .extracting(Outcome::closedInTimeWait)
                .allSatisfy(count -> assertThat(count).isPositive());
    }

    private static Scenario scenario(long seed, Feature mode, Feature... options) {
        Set<Feature> features = EnumSet.of(mode, options);
        features.addAll(List.of(GATEWAY, XDP_NATIVE, DUAL_STACK, ROUND_ROBIN, REUSED_PORTS, UNREPLICATED_FAILOVER));
        return Scenario.withOneService(seed, features);
    }
}
