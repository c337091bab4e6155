// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static java.util.stream.Collectors.groupingBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.system.Connection.Kind;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Verifies the report that a node returns after a rebalance. The report must match the configured weights and the
 * connections that the test has observed.
 */
record RebalanceResult(Configuration configuration, Service service, String proxy, JsonNode report) {

    /** According to the manual, a target is balanced if its connection count is within 5% of the ideal count. */
    private static final double TOLERANCE = 0.05;

    /** Whether the node reports a successful rebalance, and every target has its expected share of the connections. */
    boolean isBalanced() {
        return hasStatus("balanced") && targets().allMatch(RebalanceResult::hasShare);
    }

    /**
     * Verifies the node's rebalance report, and returns the first inconsistency.
     *
     * @param resetConnections the connections that the node says it has reset
     * @param keptConnections the connections that stayed open throughout the rebalance
     */
    Optional<String> findError(List<Connection> resetConnections, List<Connection> keptConnections) {
        return Stream.of(
                        Violation.unless(hasCorrectStatus(), "the status does not match the counts"),
                        Violation.unless(hasCorrectShares(), "the shares do not match the weights"),
                        Violation.unless(
                                hasCorrectResets(resetConnections),
                                "the resets do not match the sockets " + resetConnections),
                        Violation.unless(
                                countsAtLeast(keptConnections, "connections"), "open connections are not counted"))
                .flatMap(Optional::stream)
                .findFirst();
    }

    private boolean hasCorrectStatus() {
        // Check only the pools that the rebalance planned to change.
        boolean reachedShares = pools().stream()
                .filter(pool -> sum(pool.stream(), "planned") > 0)
                .flatMap(List::stream)
                .allMatch(RebalanceResult::hasShare);
        return hasStatus("stopped") || hasStatus(reachedShares ? "balanced" : "incomplete");
    }

    private boolean hasCorrectShares() {
        // Skip the check if the targets have connection limits. A limit can give a target fewer connections than its
        // weight calls for.
        return service.has(Feature.MAX_CONNECTIONS) || pools().stream().allMatch(this::isSharedByWeight);
    }

    private boolean isSharedByWeight(List<JsonNode> pool) {
        double perWeight = (double) sum(pool.stream(), "connections")
                / pool.stream().mapToInt(this::weight).sum();
        return pool.stream()
                .allMatch(target -> Math.abs(target.path("share").asInt() - perWeight * weight(target)) < 1);
    }

    private boolean hasCorrectResets(List<Connection> resetConnections) {
        return resetConnections.size() == report.path("reset").asInt()
                && resetConnections.size() <= report.path("planned").asInt()
                && resetConnections.size() == sum(targets(), "reset")
                && countsAtLeast(resetConnections, "reset")
                && resetConnections.stream()
                        .allMatch(connection ->
                                connection.plan.proxy().equals(proxy) && connection.plan.kind() != Kind.UDP)
                && targets()
                        .allMatch(target -> target.path("reset").asInt()
                                <= target.path("planned").asInt());
    }

    /**
     * Whether the rebalance report accounts for all of {@code connections}. For example, if three of them went to one
     * server, the report must show at least 3 for that server.
     *
     * @param field the name of the per-target counter to read from the report
     */
    private boolean countsAtLeast(List<Connection> connections, String field) {
        return Service.SERVERS.stream()
                .allMatch(server -> sum(targets().filter(target -> server(target) == server), field)
                        >= connections.stream()
                                .filter(connection -> connection.server == server)
                                .count());
    }

    private static boolean hasShare(JsonNode target) {
        int share = target.path("share").asInt();
        return Math.abs(target.path("connections").asInt() - share) <= Math.max(1, share * TOLERANCE);
    }

    private boolean hasStatus(String status) {
        return report.path("status").asText().equals(status);
    }

    private Stream<JsonNode> targets() {
        return report.path("targets").valueStream();
    }

    /**
     * Splits the report's targets into pools, one per target group and address family. Weir rebalances each pool
     * separately.
     */
    private Collection<List<JsonNode>> pools() {
        return targets()
                .collect(groupingBy(target -> List.of(
                        target.path("group"), target.path("target-id").asText().startsWith("["))))
                .values();
    }

    private int weight(JsonNode target) {
        // All servers of a target file get the same weight.
        return service.has(Feature.WEIGHTS) && !service.has(Feature.TARGET_FILES)
                ? configuration.weight(server(target))
                : 1;
    }

    private int server(JsonNode target) {
        return Service.SERVERS.stream()
                .filter(server -> service.targetIds(proxy, server)
                        .contains(target.path("target-id").asText()))
                .findFirst()
                .orElseThrow(() -> new IllegalStateException(proxy + " has no target " + target));
    }

    private static int sum(Stream<JsonNode> targets, String field) {
        return targets.mapToInt(target -> target.path(field).asInt()).sum();
    }
}
