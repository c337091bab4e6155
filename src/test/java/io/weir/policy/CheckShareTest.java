package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how the cluster chooses the nodes that run a target's health checks. */
class CheckShareTest {

    /** Never change the expected values: nodes that run different versions must agree on who checks each target. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "lb-1                     | 2 | lb-1",
                "lb-1 lb-2                | 2 | lb-1 lb-2",
                "lb-1 lb-2 lb-3           | 2 | lb-1 lb-3",
                "lb-1 lb-2 lb-3 lb-4 lb-5 | 2 | lb-3 lb-5",
                "lb-1 lb-2 lb-3 lb-4 lb-5 | 3 | lb-1 lb-3 lb-5",
                "lb-1 lb-2 lb-3 lb-4 lb-5 | 9 | lb-1 lb-2 lb-3 lb-4 lb-5",
            })
    void the_assignment_of_health_checks_to_nodes_is_stable_across_versions(String nodes, int count, String checkers) {
        ProxyTarget target = new ProxyTarget("web", Endpoint.parse("10.0.0.1:80"));

        assertThat(CheckerSelection.checkers(target, nodeIds(nodes), count))
                .containsExactlyInAnyOrderElementsOf(nodeIds(checkers));
    }

    private static List<NodeId> nodeIds(String names) {
        return Arrays.stream(names.split(" ")).map(NodeId::new).toList();
    }

    @Test
    void the_order_of_the_node_list_does_not_affect_which_nodes_check_a_target() {
        Seed.runCases(200, random -> {
            List<NodeId> nodes = nodes(1 + random.nextInt(12));
            List<NodeId> shuffled = new ArrayList<>(nodes);
            Collections.shuffle(shuffled, random);
            int count = 2 + random.nextInt(4);
            ProxyTarget target = target(random.nextInt(1 << 16));
            Set<NodeId> checkers = CheckerSelection.checkers(target, nodes, count);

            assertThat(checkers).hasSize(Math.min(count, nodes.size()));
            assertThat(CheckerSelection.checkers(target, shuffled, count)).isEqualTo(checkers);
        });
    }

    @Test
    void removing_a_node_does_not_reassign_the_checks_of_other_nodes() {
        Seed.runCases(200, random -> {
            List<NodeId> nodes = nodes(3 + random.nextInt(10));
            NodeId removed = nodes.get(random.nextInt(nodes.size()));
            List<NodeId> remaining =
                    nodes.stream().filter(node -> !node.equals(removed)).toList();
            ProxyTarget target = target(random.nextInt(1 << 16));
            Set<NodeId> before = CheckerSelection.checkers(target, nodes, 2);
            Set<NodeId> kept =
                    before.stream().filter(node -> !node.equals(removed)).collect(Collectors.toSet());

            assertThat(CheckerSelection.checkers(target, remaining, 2))
                    .hasSize(2)
                    .containsAll(kept);
        });
    }

    @Test
    void checks_are_spread_evenly_over_the_nodes() {
        List<NodeId> nodes = nodes(5);
        int targets = 10_000;
        Map<NodeId, Integer> checks = new HashMap<>();
        for (int i = 0; i < targets; i++) {
            CheckerSelection.checkers(target(i), nodes, 2).forEach(node -> checks.merge(node, 1, Integer::sum));
        }

        assertThat(checks).hasSize(5);
        assertThat(checks.values()).allSatisfy(count -> assertThat(count).isBetween(3_800, 4_200));
    }

    private static List<NodeId> nodes(int count) {
        return IntStream.rangeClosed(1, count)
                .mapToObj(i -> new NodeId("lb-" + i))
                .toList();
    }

    private static ProxyTarget target(int number) {
        return new ProxyTarget("web", Endpoint.of("10.0." + (number >> 8) + "." + (number & 255), 80));
    }
}
