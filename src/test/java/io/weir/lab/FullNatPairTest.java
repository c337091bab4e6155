// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.failover.Drill;
import io.weir.failover.Drill.Result;
import io.weir.failover.Fault;
import io.weir.failover.Rack;
import io.weir.failover.WeirBalancer;
import io.weir.testing.LabTest;
import io.weir.testing.Leftovers;
import java.time.Duration;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests an HA pair in full NAT mode. The backend needs no default gateway, because it replies to the NAT source
 * addresses. keepalived moves those addresses together with the VIPs.
 *
 * <p>{@link PairTest} runs the same scenario with SNI routes.
 */
@LabTest
class FullNatPairTest {

    private static final String PREFIX = "weirfull";
    private static final int CONNECTIONS = 100;

    @Test
    @Tag("slow")
    void full_nat_connections_survive_the_failure_of_their_node() {
        Leftovers.removeOrphans(PREFIX);
        try (Drill drill = new Drill(PREFIX, 2, WeirBalancer::withFullNat)) {
            assertConnectionsSurviveFailure(drill, Rack.BACKEND_PORT);
        }
    }

    /** Kills the first node, which must be the VRRP master, and asserts that all connections survive. */
    static void assertConnectionsSurviveFailure(Drill drill, int port) {
        drill.rack().in(Rack.BACKEND, "ip -4 route del default; ip -6 route del default");
        drill.client().hold(CONNECTIONS);
        Set<Integer> firstNodePorts = sourcePorts(drill, port);
        // Wait for the backup, because on a busy host the master may not have replicated the newest connections yet.
        WeirBalancer backup = (WeirBalancer) drill.node(Rack.Place.TWO).balancer();
        Await.until(
                "the backup has all connections", () -> backup.replicaCount() >= CONNECTIONS && backup.synchronize());

        Result result = drill.failMaster(Fault.KILL, Duration.ofMillis(500));
        assertThat(result.outcome().failures()).isEmpty();
        assertThat(result.outcome().survivors()).isEqualTo(CONNECTIONS);

        drill.client().hold(2 * CONNECTIONS);
        Set<Integer> secondNodePorts = sourcePorts(drill, port);
        secondNodePorts.removeAll(firstNodePorts);
        assertThat(firstNodePorts)
                .as("source ports of the first node")
                .hasSizeGreaterThan(CONNECTIONS / 2)
                .allMatch(sourcePort -> sourcePort % 2 == 0);
        assertThat(secondNodePorts)
                .as("source ports of the second node")
                .hasSizeGreaterThan(CONNECTIONS / 2)
                .allMatch(sourcePort -> sourcePort % 2 == 1);
        Measurements.report(
                "full NAT: %d connections survived, VIPs on the other node after %.0f ms",
                CONNECTIONS, result.movedMillis());
    }

    /**
     * Returns the NAT source ports that the backend sees. Health checks are excluded, because they do not use the NAT
     * source addresses.
     */
    private static Set<Integer> sourcePorts(Drill drill, int port) {
        return drill.rack()
                .in(
                        Rack.BACKEND,
                        "ss -Htn state established sport = :%d and '( dst %s or dst [%s] )'"
                                .formatted(port, Rack.GATEWAY, Rack.GATEWAY6))
                .lines()
                .map(line -> Integer.valueOf(line.replaceAll(".*:", "").strip()))
                .collect(Collectors.toSet());
    }
}
