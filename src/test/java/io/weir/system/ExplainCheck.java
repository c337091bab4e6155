// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.ALLOW;
import static io.weir.system.Feature.DENY;
import static io.weir.system.Feature.LEAST_CONNECTIONS;
import static io.weir.system.Feature.SNI;
import static io.weir.system.Violation.Invariant.EXPLAIN_AGREES;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.system.Connection.Plan;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks that {@code weir explain} correctly predicts the outcome of a connection. No other connection may start during
 * the check.
 */
record ExplainCheck(Site site, Traffic traffic) {

    void check(Service service) {
        List<Address> clients = new ArrayList<>(traffic.clients(service));
        clients.removeIf(client -> site.nodeOf(client).isPresent());
        if (service.has(ALLOW) || service.has(DENY)) {
            clients.add(Address.DENIED_CLIENT);
        }
        for (Address client : clients) {
            Plan plan = traffic.plan(service, Connection.Kind.CLIENT_CLOSES, client);
            // "weir explain" needs a server name to predict an SNI route, so skip clients that send none.
            if (!service.has(SNI) || plan.opening().serverName().isPresent()) {
                check(traffic.prepare(plan).orElseThrow());
            }
        }
    }

    private void check(Traffic.PreparedConnection prepared) {
        Plan plan = prepared.connection().plan;
        String path = "explain?client=%s&vip=%s%s"
                .formatted(
                        plan.sourceAddress().withPort(plan.family(), prepared.connection().port),
                        plan.service().vip().withPort(plan.family(), plan.port()),
                        plan.opening().serverName().map(name -> "&sni=" + name).orElse(""));
        // With ECMP, any node may receive the connection, and the nodes differ in their round robin position and source
        // address. So ask every active node for its prediction. At least one prediction must match.
        List<JsonNode> predictions = (site.steering.usesAllNodes() ? site.nodes : List.of(site.steering.activeNode()))
                .stream().map(node -> node.get(path)).toList();
        Connection connection = plan.isDenied() ? prepared.start() : prepared.run();
        if (predictions.stream().noneMatch(prediction -> matches(prediction, connection))) {
            throw EXPLAIN_AGREES.violated(
                    connection + " from " + connection.peer + ", but explain predicted " + predictions);
        }
    }

    private static boolean matches(JsonNode prediction, Connection connection) {
        Plan plan = connection.plan;
        Service service = plan.service();
        if (plan.isDenied()
                || !connection.wasServed()
                || prediction.path("target").isNull()) {
            return !connection.wasServed() && prediction.path("target").isNull();
        }
        if (!prediction.path("proxy").asText().equals(plan.proxy())) {
            return false;
        }
        // With least-connections, accept any target: the loads may have changed since the prediction.
        if (service.has(LEAST_CONNECTIONS)) {
            return true;
        }
        String target =
                service.server(connection.server).withPort(plan.targetFamily(), service.targetPort(plan.port()));
        InetAddress source = prediction.path("source").isNull()
                ? plan.sourceAddress().inet(plan.family())
                : InetAddress.ofLiteral(prediction.path("source").asText());
        return prediction.path("target").asText().equals(target)
                && source.equals(connection.peer.orElseThrow().getAddress());
    }
}
