// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.OUTAGES_ARE_REPORTED;

import io.weir.system.Address.Family;
import io.weir.system.Connection.Kind;
import io.weir.system.Connection.Opening;
import io.weir.system.Connection.Plan;
import io.weir.system.History.Rule;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Blocks clients at the servers' firewalls, and expects the alert {@code connections_fail}.
 *
 * <p>Run this before any other traffic: a successful connection suppresses the alert for 30 seconds.
 */
record ClosedFirewalls(Site site, Traffic traffic) {

    private static final Duration DETECTION_TIMEOUT = Duration.ofSeconds(45);

    void inject() {
        List<Service> services = site.scenario.services().stream()
                .filter(ClosedFirewalls::isReportable)
                .toList();
        if (services.isEmpty()) {
            return;
        }
        site.history.log("the servers refuse the clients of "
                + services.stream().map(Service::name).toList());
        site.history.during(Rule.MAY_BE_REFUSED, connection -> services.contains(connection.plan.service()), () -> {
            runOnServers("nft 'table inet closed { chain in { type filter hook input priority filter; %s }; }'"
                    .formatted(rules(services)));
            OUTAGES_ARE_REPORTED.await(DETECTION_TIMEOUT, () -> {
                List<String> reported = reportedProxies();
                List<Service> unreported = services.stream()
                        .filter(service -> !reported.contains(service.name()))
                        .toList();
                unreported.forEach(this::connect);
                return unreported.stream()
                        .map(service -> service.name() + ": no node reports that all connections fail")
                        .findFirst();
            });
            runOnServers("nft delete table inet closed");
        });
    }

    /**
     * Whether Weir will raise the alert {@code connections_fail} when this service's servers reject clients with RSTs.
     */
    private static boolean isReportable(Service service) {
        // The alert has two requirements:
        // - Weir must count the RSTs. With DSR it never sees them, and with a port range it ignores them.
        // - The servers must stay in service: their health checks must pass, and no circuit breaker may open.
        return Stream.of(Feature.DSR, Feature.PORT_RANGE, Feature.CIRCUIT_BREAKER, Feature.SERVERS_ON_NODES)
                        .noneMatch(service::has)
                && (!service.has(Feature.BGP) || service.has(Feature.SOURCE_NETWORKS));
    }

    private String rules(List<Service> services) {
        Stream<String> healthCheckRules = site.nodes.stream()
                .map(node -> Address.node(site.scenario.serverNet(), node.index))
                .map(node -> "ip saddr %s accept; ip6 saddr %s accept;"
                        .formatted(node.text(Family.V4), node.text(Family.V6)));
        Stream<String> clientRules = services.stream()
                .map(service ->
                        "tcp dport %d reject with tcp reset;".formatted(service.targetPort(service.firstPort())));
        return Stream.concat(healthCheckRules, clientRules).collect(Collectors.joining(" "));
    }

    private void runOnServers(String command) {
        Service.SERVERS.forEach(server -> site.network.server(server).run(command));
    }

    private List<String> reportedProxies() {
        return site.nodes.stream()
                .flatMap(node -> node.get("status").path("outages").valueStream())
                .filter(alert -> alert.path("kind").asText().equals("connections_fail"))
                .map(alert -> alert.path("subject").asText())
                .toList();
    }

    private void connect(Service service) {
        traffic.prepare(new Plan(
                        service,
                        service.name(),
                        service.firstPort(),
                        service.families().getFirst(),
                        Address.CLIENTS.getFirst(),
                        Kind.CLIENT_CLOSES,
                        service.has(Feature.SNI) ? Opening.ROUTED_NAME : Opening.PLAIN,
                        false))
                .ifPresent(Traffic.PreparedConnection::run);
    }
}
