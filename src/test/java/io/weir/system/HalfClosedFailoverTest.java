// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.DSR;
import static io.weir.system.Feature.HALF_CLOSED;
import static io.weir.system.Feature.QUICK_FAILBACK;
import static io.weir.system.Feature.RESIZE;
import static io.weir.system.Feature.ROUND_ROBIN;
import static io.weir.system.Feature.SHORT_TIMEOUTS;
import static io.weir.system.Feature.STANDBY;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs a fixed system test scenario in which clients send a FIN, and then keep downloading. */
@LabTest
class HalfClosedFailoverTest {

    /**
     * The short timeouts make a replica expire unless its owner keeps refreshing it. With round robin, a node without
     * the replica usually sends the connection to another server, which resets the connection.
     */
    @Test
    void a_half_closed_connection_in_direct_server_return_survives_an_upgrade_and_repeated_failovers() {
        List<Feature> features = List.of(HALF_CLOSED, ROUND_ROBIN, SHORT_TIMEOUTS, RESIZE, QUICK_FAILBACK, STANDBY);
        Scenario scenario = Scenario.of(1_070_000)
                .keep(Stream.concat(Stream.of("p3"), features.stream().map(Feature::toString))
                        .toList());
        assertThat(scenario.events()).containsExactly(RESIZE, QUICK_FAILBACK, STANDBY);
        assertThat(scenario.services().getFirst().features()).contains(DSR).containsAll(features);

        SystemTest.assertScenariosPass(Stream.of(scenario));
    }
}
