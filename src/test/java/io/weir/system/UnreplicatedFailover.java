// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.LEAST_CONNECTIONS;
import static io.weir.system.Feature.LOCAL_ADDRESS;
import static io.weir.system.Feature.MAX_CONNECTIONS;
import static io.weir.system.Feature.NAT;
import static io.weir.system.Feature.NO_ADDRESS;
import static io.weir.system.Feature.ONE_SWITCH;
import static io.weir.system.Feature.PROXY_V1;
import static io.weir.system.Feature.PROXY_V2;
import static io.weir.system.Feature.ROUND_ROBIN;
import static io.weir.system.Feature.SNI;
import static io.weir.system.Feature.STORED_PERSISTENCE;
import static io.weir.system.Violation.Invariant.NEW_CONNECTIONS_SUCCEED;

import io.weir.system.Connection.Kind;
import io.weir.system.History.Period;
import io.weir.system.History.Rule;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * Powers the master off while it has NAT connections that it could not replicate. Their clients only receive, so the
 * new master has to find these connections through the servers' packets.
 */
record UnreplicatedFailover(Site site, Traffic traffic) {

    private static final Duration CONNECTION_TIMEOUT = Duration.ofSeconds(10);

    /** Whether a node can pick up this service's connections without replicas, by hashing the client's packet. */
    static boolean appliesTo(Service service) {
        return service.has(NAT)
                && Stream.of(
                                NO_ADDRESS,
                                LOCAL_ADDRESS,
                                SNI,
                                PROXY_V1,
                                PROXY_V2,
                                ROUND_ROBIN,
                                LEAST_CONNECTIONS,
                                STORED_PERSISTENCE,
                                MAX_CONNECTIONS)
                        .noneMatch(service::has);
    }

    void run() {
        UnseenCloses unseenCloses = new UnseenCloses(site, traffic);
        List<Traffic.PreparedConnection> clients = site.scenario.services().stream()
                .filter(UnreplicatedFailover::appliesTo)
                .flatMap(service ->
                        Address.CLIENTS.stream().map(client -> traffic.plan(service, Kind.HALF_CLOSED, client)))
                .flatMap(plan -> traffic.prepare(plan).stream())
                .toList();
        List<Connection> downloads =
                clients.stream().map(Traffic.PreparedConnection::connection).toList();
        Period unprotectedPeriod = site.history.begin(Rule.MOVING, connection -> !downloads.contains(connection));
        Node node = site.steering.activeNode();
        site.history.log("kill " + node + ", so that it replicates nothing");
        node.kill();
        clients.forEach(Traffic.PreparedConnection::start);
        NEW_CONNECTIONS_SUCCEED.await(
                CONNECTION_TIMEOUT,
                () -> downloads.stream()
                        .filter(connection -> !connection.wasServed())
                        .map(Connection::toString)
                        .findFirst());
        unseenCloses.closeAndReconnect();
        // Let the connections age, because the checker tolerates the loss of very new connections.
        ScenarioRunner.letTrafficRun();
        unprotectedPeriod.end();
        Runnable powerOff = () -> new NodeEvents(site, site.history).powerOff(Node::startAndAwait);
        if (site.scenario.has(ONE_SWITCH)) {
            // A client's RST for an untranslated reply reaches the server, and ends the connection.
            site.history.during(Rule.MAY_END, downloads::contains, powerOff);
        } else {
            withUnreachableServers(powerOff);
        }
        unseenCloses.awaitUncounted();
    }

    /** Blocks RSTs to the servers' own addresses, as if the clients and their NAT router were on the Internet. */
    private void withUnreachableServers(Runnable task) {
        site.network.router.run("""
                nft 'table inet private { chain out { type filter hook postrouting priority filter
                oifname eth%d tcp flags rst drop; }; }'
                """.formatted(site.scenario.serverNet()));
        task.run();
        site.network.router.run("nft delete table inet private");
    }
}
