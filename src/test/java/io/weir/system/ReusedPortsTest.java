// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs fixed system test scenarios in which the XDP fast path replaces the flows of closed connections. */
@LabTest
class ReusedPortsTest {

    @Test
    void connections_from_reused_client_ports_survive_a_failover_and_a_restart() {
        List<Outcome> outcomes = SystemTest.assertScenariosPass(Stream.of(
                scenario(1, Feature.NAT, Feature.ROUND_ROBIN),
                scenario(2, Feature.FULL_NAT, Feature.PROXY_V2),
                scenario(3, Feature.DSR, Feature.IPIP)));

        assertThat(outcomes)
                .extracting(Outcome::reusedPorts)
                .allSatisfy(count -> assertThat(count).isGreaterThan(5));
    }

    private static Scenario scenario(long seed, Feature... modeAndOptions) {
        Set<Feature> features = EnumSet.of(
                Feature.ONE_SWITCH,
                Feature.XDP_NATIVE,
                Feature.DUAL_STACK,
                Feature.REUSED_PORTS,
                Feature.LONG,
                Feature.IDLE,
                Feature.RESIZE,
                Feature.POWER_OFF);
        features.addAll(List.of(modeAndOptions));
        return Scenario.withOneService(seed, features);
    }
}
