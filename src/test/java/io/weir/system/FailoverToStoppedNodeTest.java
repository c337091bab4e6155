// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BACKUP;
import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.FAILOVER_TO_STOPPED;
import static io.weir.system.Feature.FULL_NAT;
import static io.weir.system.Feature.IDLE;
import static io.weir.system.Feature.IPV4;
import static io.weir.system.Feature.LOCAL_ADDRESS;
import static io.weir.system.Feature.LONG;
import static io.weir.system.Feature.NAT;
import static io.weir.system.Feature.NO_ADDRESS;
import static io.weir.system.Feature.ONE_SWITCH;
import static io.weir.system.Feature.PER_DATAGRAM;
import static io.weir.system.Feature.PROXY_V1;
import static io.weir.system.Feature.PROXY_V2;
import static io.weir.system.Feature.SERVERS_ON_NODES;
import static io.weir.system.Feature.SNI;
import static io.weir.system.Feature.UDP;
import static io.weir.system.Feature.XDP_NATIVE;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios in which the VIPs move to a node whose Weir process is stopped. */
@LabTest
class FailoverToStoppedNodeTest {

    /** The stopped process cannot tell the data path about the VIPs. */
    @Test
    void a_listener_on_local_addresses_serves_the_new_vips() {
        SystemTest.assertScenariosPass(Stream.of(
                failover(1, LOCAL_ADDRESS, DUAL_STACK, LONG, NAT, PER_DATAGRAM),
                failover(2, LOCAL_ADDRESS, DUAL_STACK, LONG, UDP, FULL_NAT, XDP_NATIVE, SNI, PROXY_V2)));
    }

    @Test
    void a_wildcard_listener_uses_the_new_vips_as_nat_source_addresses() {
        SystemTest.assertScenariosPass(Stream.of(failover(3, NO_ADDRESS, DUAL_STACK, LONG, UDP, FULL_NAT)));
    }

    /**
     * The other servers are backups, so every connection reaches the server on the first master. The old master's TCP
     * probes do not move such connections if they have a PROXY header, so the new master must claim them.
     */
    @Test
    void after_its_start_the_new_master_counts_idle_connections() {
        SystemTest.assertScenariosPass(Stream.of(failover(5, IPV4, IDLE, SERVERS_ON_NODES, BACKUP, PROXY_V1)));
    }

    private static Scenario failover(long seed, Feature... options) {
        Set<Feature> features = EnumSet.of(FAILOVER_TO_STOPPED, options);
        features.add(ONE_SWITCH);
        return Scenario.withOneService(seed, features);
    }
}
