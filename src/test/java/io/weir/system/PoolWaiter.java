// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.NEW_CONNECTIONS_SUCCEED;
import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Waits, with a timeout, until the nodes have taken a server out of service or have put it back. Tests tolerate failed
 * connections during the wait. After the wait, new connections must go only to servers that are in service.
 */
record PoolWaiter(Site site) {

    /** The timeout for detecting a failed server. Three failed health checks take up to ten seconds. */
    private static final Duration DETECTION_TIMEOUT = Duration.ofSeconds(20);

    void awaitOutOfService(Service service, int server) {
        awaitNoTarget(service, server, PoolWaiter::hasWeight);
    }

    /**
     * Waits until the health checks mark the server unhealthy. An open circuit breaker is not enough, because it soon
     * sends trial connections to the server again.
     */
    void awaitUnhealthy(Service service, int server) {
        awaitNoTarget(
                service,
                server,
                target -> hasWeight(target) || !target.path("status").asText().equals("unhealthy"));
    }

    private static boolean hasWeight(JsonNode target) {
        return target.path("effective-weight").asInt() > 0;
    }

    private void awaitNoTarget(Service service, int server, Predicate<JsonNode> isInUse) {
        NEW_CONNECTIONS_SUCCEED.await(
                DETECTION_TIMEOUT,
                () -> site.findProblem(node -> service.proxies().stream()
                        .flatMap(proxy -> targets(node, proxy)
                                .filter(target ->
                                        service.targetIds(proxy, server).contains(id(target)))
                                .filter(isInUse)
                                .map(target -> proxy + ": still in use: " + target))
                        .findFirst()));
    }

    /**
     * Waits until the service's servers are back in use after a failure. Where necessary, resets circuit breakers and
     * cancels drains, as the manual tells an operator to do.
     */
    void restore(Service service) {
        OPERATIONS_SUCCEED.await(
                DETECTION_TIMEOUT,
                () -> site.findProblem(node -> service.proxies().stream()
                        .flatMap(proxy -> restore(node, service, proxy).stream())
                        .findFirst()));
    }

    private Optional<String> restore(Node node, Service service, String proxy) {
        List<String> backups = Service.SERVERS.stream()
                .filter(service::isBackup)
                .flatMap(server -> service.targetIds(proxy, server).stream())
                .toList();
        List<JsonNode> targets = targets(node, proxy).toList();
        Optional<JsonNode> unhealthy = targets.stream()
                .filter(target -> target.path("status").asText().equals("unhealthy"))
                .findFirst();
        if (unhealthy.isPresent()) {
            return Optional.of(proxy + ": still unhealthy: " + unhealthy.get());
        }
        if (service.has(Feature.CIRCUIT_BREAKER)) {
            for (JsonNode circuit : node.get("circuits")) {
                if (circuit.path("proxy-name").asText().equals(proxy)
                        && !circuit.path("state").asText().equals("closed")) {
                    node.call("POST", "circuits/" + id(circuit) + "/reset?proxy=" + proxy, Map.of());
                    return Optional.of(proxy + ": a circuit is not closed: " + circuit);
                }
            }
        }
        for (JsonNode target : targets) {
            boolean isBackup = backups.contains(id(target))
                    && target.path("source").isNull()
                    && target.path("sni-hostname").isNull();
            if (isBackup != (target.path("effective-weight").asInt() == 0)) {
                if (service.has(Feature.NO_FAILBACK)) {
                    node.request("DELETE", "drains/" + id(target), Map.of());
                }
                return Optional.of(proxy + ": not as configured: " + target);
            }
        }
        return Optional.empty();
    }

    private static Stream<JsonNode> targets(Node node, String proxy) {
        return node.get("health/" + proxy).path("targets").valueStream();
    }

    private static String id(JsonNode target) {
        return target.path("target-id").asText();
    }
}
