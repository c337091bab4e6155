// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BACKUP;
import static io.weir.system.Feature.CLIENTS_ON_NODES;
import static io.weir.system.Feature.CROSS_FAMILY;
import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.IPV4;
import static io.weir.system.Feature.LONG;
import static io.weir.system.Feature.RESET_IDLE;
import static io.weir.system.Feature.ROUND_ROBIN;
import static io.weir.system.Feature.SERVERS_ON_NODES;
import static io.weir.system.Feature.SERVER_STOPS_LISTENING;
import static io.weir.system.Feature.SLOW_ADDRESS_HOOK;
import static io.weir.system.Feature.SNI;
import static io.weir.system.Feature.STANDBY;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios in which a node receives packets from one of its own addresses after a failover. */
@LabTest
class EndpointsOnNodesFailoverTest {

    /** The old master resets idle connections while the cloud still sends their packets to it. */
    @Test
    void a_server_and_a_client_on_the_new_master_get_the_rsts_of_the_old_master() {
        SystemTest.assertScenariosPass(Stream.of(
                failover(SLOW_ADDRESS_HOOK, RESET_IDLE, ROUND_ROBIN, SERVERS_ON_NODES, DUAL_STACK, CROSS_FAMILY),
                failover(SLOW_ADDRESS_HOOK, RESET_IDLE, ROUND_ROBIN, CLIENTS_ON_NODES, IPV4)));
    }

    /** The other servers are backups, so every connection reaches the server on the first master. */
    @Test
    void a_connection_between_two_addresses_of_the_old_master_survives() {
        SystemTest.assertScenariosPass(Stream.of(failover(SERVERS_ON_NODES, CLIENTS_ON_NODES, BACKUP, IPV4, LONG)));
    }

    /** The server's RST passes both TC hooks of the loopback interface before Weir translates it. */
    @Test
    void a_server_on_the_new_master_can_refuse_the_client_of_an_sni_route() {
        SystemTest.assertScenariosPass(
                Stream.of(failover(SERVER_STOPS_LISTENING, SERVERS_ON_NODES, SNI, CROSS_FAMILY, IPV4)));
    }

    private static Scenario failover(Feature... options) {
        Set<Feature> features = EnumSet.of(GATEWAY, options);
        features.add(STANDBY);
        return Scenario.withOneService(1, features);
    }
}
