// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.testing.LabTest;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs a fixed system test scenario in which the VIPs move during a drain. */
@LabTest
class DrainFailoverTest {

    /**
     * All held connections are idle. The old master would count a busy connection for two more seconds, which is enough
     * time for the new master's report to arrive.
     */
    @Test
    void no_node_completes_a_drain_while_idle_connections_move_to_the_new_master() {
        Scenario scenario = LongStream.rangeClosed(1, 10_000)
                .mapToObj(Scenario::of)
                .filter(DrainFailoverTest::failsOverWithIdleConnectionsInEveryMode)
                .findFirst()
                .orElseThrow();

        SystemTest.assertScenariosPass(
                Stream.of(scenario.keep(List.of("p1", "p2", "p3", "p4", "idle", "drain-failover"))));
    }

    private static boolean failsOverWithIdleConnectionsInEveryMode(Scenario scenario) {
        List<Service> services = scenario.services();
        return scenario.has(Feature.DRAIN_FAILOVER)
                && services.stream().allMatch(service -> service.has(Feature.IDLE))
                && Feature.Kind.MODE.features().stream()
                        .allMatch(mode -> services.stream().anyMatch(service -> service.has(mode)));
    }
}
