// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.CLIENTS_ON_NODES;
import static io.weir.system.Feature.DSR;
import static io.weir.system.Feature.DUAL_STACK;
import static io.weir.system.Feature.FULL_NAT;
import static io.weir.system.Feature.GATEWAY;
import static io.weir.system.Feature.IDLE;
import static io.weir.system.Feature.IPIP;
import static io.weir.system.Feature.IPV4;
import static io.weir.system.Feature.LONG;
import static io.weir.system.Feature.NAT;
import static io.weir.system.Feature.ONE_SWITCH;
import static io.weir.system.Feature.POWER_OFF;
import static io.weir.system.Feature.PROXY_V2;
import static io.weir.system.Feature.QUICK_FAILBACK;
import static io.weir.system.Feature.RESIZE;
import static io.weir.system.Feature.REUSED_PORTS;
import static io.weir.system.Feature.ROUND_ROBIN;
import static io.weir.system.Feature.SERVERS_ON_NODES;
import static io.weir.system.Feature.SNI;
import static io.weir.system.Feature.XDP_NATIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios in which clients reconnect from the ports of closed connections. */
@LabTest
class ReusedPortsTest {

    @Test
    void connections_from_reused_client_ports_survive_a_failover_and_a_restart() {
        assertScenariosPass(inXdp(1, NAT, ROUND_ROBIN), inXdp(2, FULL_NAT, PROXY_V2), inXdp(3, DSR, IPIP));
    }

    @Test
    void reused_client_ports_work_with_sni_routes_proxy_headers_and_endpoints_on_the_nodes() {
        assertScenariosPass(
                inXdp(4, FULL_NAT, SNI, PROXY_V2),
                inXdp(5, NAT, PROXY_V2),
                scenario(6, EnumSet.of(GATEWAY, IPV4, FULL_NAT, SERVERS_ON_NODES, CLIENTS_ON_NODES)));
    }

    @Test
    void connections_from_reused_client_ports_survive_a_quick_failback() {
        assertScenariosPass(
                withFailback(7, NAT, ROUND_ROBIN), withFailback(8, FULL_NAT), withFailback(9, DSR, ROUND_ROBIN));
    }

    private static Scenario withFailback(long seed, Feature mode, Feature... options) {
        Set<Feature> features = EnumSet.of(mode, options);
        features.addAll(List.of(ONE_SWITCH, XDP_NATIVE, DUAL_STACK, REUSED_PORTS, QUICK_FAILBACK));
        return Scenario.withOneService(seed, features);
    }

    private static void assertScenariosPass(Scenario... scenarios) {
        assertThat(SystemTest.assertScenariosPass(Stream.of(scenarios)))
                .extracting(Outcome::reusedPorts)
                .allSatisfy(count -> assertThat(count).isGreaterThan(5));
    }

    private static Scenario inXdp(long seed, Feature mode, Feature... options) {
        Set<Feature> features = EnumSet.of(mode, options);
        features.addAll(List.of(ONE_SWITCH, XDP_NATIVE, DUAL_STACK));
        return scenario(seed, features);
    }

    private static Scenario scenario(long seed, Set<Feature> options) {
        Set<Feature> features = EnumSet.of(REUSED_PORTS, LONG, IDLE, RESIZE, POWER_OFF);
        features.addAll(options);
        return Scenario.withOneService(seed, features);
    }
}
