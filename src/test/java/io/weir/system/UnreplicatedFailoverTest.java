// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.testing.LabTest;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs a fixed system test scenario in which the master dies before it has replicated some NAT connections. */
@LabTest
class UnreplicatedFailoverTest {

    @Test
    void no_download_hangs_even_behind_a_stateful_firewall_and_a_client_side_nat() {
        SystemTest.assertScenariosPass(
                Stream.of(Feature.GATEWAY, Feature.ONE_SWITCH).map(UnreplicatedFailoverTest::scenario));
    }

    private static Scenario scenario(Feature network) {
        Set<Feature> required = Set.of(
                network,
                Feature.UNREPLICATED_FAILOVER,
                Feature.XDP_NATIVE,
                Feature.DUAL_STACK,
                Feature.STATEFUL_FIREWALL,
                Feature.CLIENTS_BEHIND_NAT);
        Scenario scenario = LongStream.rangeClosed(1, 100_000)
                .mapToObj(Scenario::of)
                .filter(candidate -> candidate.services().stream()
                        .anyMatch(service -> UnreplicatedFailover.appliesTo(service)
                                && service.features().containsAll(required)))
                .findFirst()
                .orElseThrow();
        List<String> parts = new ArrayList<>(scenario.parts());
        scenario.events().stream()
                .filter(event -> event != Feature.UNREPLICATED_FAILOVER)
                .forEach(event -> parts.remove(event.toString()));
        return scenario.keep(parts);
    }
}
