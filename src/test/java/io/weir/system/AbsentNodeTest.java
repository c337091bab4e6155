// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BGP;
import static io.weir.system.Feature.CLIENTS_ON_NODES;
import static io.weir.system.Feature.DSR;
import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.FULL_NAT;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.IDLE;
import static io.weir.system.Feature.LONG;
import static io.weir.system.Feature.NAT;
import static io.weir.system.Feature.ONE_SWITCH;
import static io.weir.system.Feature.PROXY_V2;
import static io.weir.system.Feature.RESET_IDLE;
import static io.weir.system.Feature.RESTART_DURING_OUTAGE;
import static io.weir.system.Feature.SERVERS_ON_NODES;
import static io.weir.system.Feature.SNI;
import static io.weir.system.Feature.SOURCE_NETWORKS;
import static io.weir.system.Feature.STOP_IN_STANDBY;
import static io.weir.system.Feature.UDP;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios that check the remaining nodes before an absent node returns. */
@LabTest
class AbsentNodeTest {

    @Test
    void a_node_that_restarts_while_its_peer_is_dead_stays_ready_and_takes_over_all_connections() {
        SystemTest.assertScenariosPass(Stream.of(
                scenario(1, RESTART_DURING_OUTAGE, GATEWAY, NAT, RESET_IDLE),
                scenario(2, RESTART_DURING_OUTAGE, ONE_SWITCH, SERVERS_ON_NODES),
                scenario(3, RESTART_DURING_OUTAGE, BGP, FULL_NAT, SOURCE_NETWORKS),
                scenario(6, RESTART_DURING_OUTAGE, GATEWAY, CLIENTS_ON_NODES, SNI, PROXY_V2)));
    }

    @Test
    void peers_reset_the_idle_connections_of_a_node_that_is_stopped_in_standby() {
        SystemTest.assertScenariosPass(Stream.of(
                scenario(4, STOP_IN_STANDBY, GATEWAY, FULL_NAT, RESET_IDLE),
                scenario(7, STOP_IN_STANDBY, GATEWAY, NAT, SNI, PROXY_V2, RESET_IDLE),
                scenario(5, STOP_IN_STANDBY, BGP, DSR, RESET_IDLE)));
    }

    private static Scenario scenario(long seed, Feature event, Feature... options) {
        Set<Feature> features = EnumSet.of(event, options);
        features.addAll(List.of(DUAL_STACK, LONG, IDLE, UDP));
        return Scenario.withOneService(seed, features);
    }
}
