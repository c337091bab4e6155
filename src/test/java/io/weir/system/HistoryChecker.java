// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.BACKUP;
import static io.weir.system.Feature.BGP;
import static io.weir.system.Feature.FULL_NAT;
import static io.weir.system.Feature.HAIRPIN;
import static io.weir.system.Feature.HASHED_PERSISTENCE;
import static io.weir.system.Feature.NO_ADDRESS;
import static io.weir.system.Feature.PERSISTENCE_PREFIX;
import static io.weir.system.Feature.STORED_PERSISTENCE;
import static io.weir.system.Violation.Invariant.BOTH_ENDS_SEE_CLOSE;
import static io.weir.system.Violation.Invariant.CLIENT_ADDRESS_IS_CORRECT;
import static io.weir.system.Violation.Invariant.CONNECTIONS_SURVIVE;
import static io.weir.system.Violation.Invariant.DATAGRAMS_SPREAD;
import static io.weir.system.Violation.Invariant.DENIED_ARE_NOT_SERVED;
import static io.weir.system.Violation.Invariant.NEW_CONNECTIONS_SUCCEED;
import static io.weir.system.Violation.Invariant.PERSISTENCE_HOLDS;
import static io.weir.system.Violation.Invariant.SERVER_IS_ELIGIBLE;

import io.weir.system.Connection.Kind;
import io.weir.system.Connection.Plan;
import io.weir.system.History.Rule;
import io.weir.system.Service.Route;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Checks the invariants that can be verified from the recorded connections and events, without querying a node. */
record HistoryChecker(History history) {

    private static final double REPLICATION_SECONDS = 1;

    List<Violation> violations() {
        List<Violation> violations = new ArrayList<>();
        history.connections()
                .flatMap(connection -> Stream.concat(Stream.of(connection), connection.datagrams.stream()))
                .flatMap(connection -> Stream.of(
                        checkOutcome(connection),
                        checkClientAddress(connection),
                        checkServerChoice(connection),
                        checkDatagramSpread(connection)))
                .forEach(violation -> violation.ifPresent(violations::add));
        checkPersistence(violations);
        return violations;
    }

    private Optional<Violation> checkOutcome(Connection connection) {
        if (connection.corruption.isPresent()) {
            return Optional.of(CONNECTIONS_SURVIVE.violated(connection + "; " + connection.corruption.get()));
        }
        if (connection.plan.isDenied()) {
            return violationIf(connection.server != Connection.NO_SERVER, DENIED_ARE_NOT_SERVED, connection, "");
        }
        if (connection.isOpenAtClient()
                || connection.failure.isEmpty()
                || connection.aborted
                || history.mayBeLost(connection)) {
            return Optional.empty();
        }
        if (connection.wasReset && connection.isDueForIdleReset(connection.clientEndedAt)) {
            return Optional.empty();
        }
        boolean isUdp = connection.plan.kind() == Kind.UDP;
        if (history.wasOpenIn(Rule.MAY_END, connection)) {
            return violationIf(connection.timedOut, BOTH_ENDS_SEE_CLOSE, connection, "");
        }
        if (!connection.wasServed()) {
            return violationIf(true, NEW_CONNECTIONS_SUCCEED, connection, "");
        }
        return violationIf(
                !isUdp || !history.wasOpenIn(Rule.POOL_CHANGES, connection), CONNECTIONS_SURVIVE, connection, "");
    }

    private Optional<Violation> checkClientAddress(Connection connection) {
        if (connection.server == Connection.NO_SERVER) {
            return Optional.empty();
        }
        Plan plan = connection.plan;
        Service service = plan.service();
        InetSocketAddress client = new InetSocketAddress(plan.sourceAddress().inet(plan.family()), connection.port);
        if (connection
                .header
                .filter(header -> !header.equals(new ProxyHeader(client, plan.vip())))
                .isPresent()) {
            return violationIf(
                    true, CLIENT_ADDRESS_IS_CORRECT, connection, "; the server read " + connection.header.get());
        }
        InetSocketAddress peer = connection.peer.orElseThrow();
        List<Address> allowed = new ArrayList<>(service.sourceAddresses());
        // A wildcard listener normally uses the VIP for source NAT. Just after a failover, the new master may not have
        // noticed that it has the VIP, and uses its own address instead.
        if (service.has(NO_ADDRESS) && history.openedIn(Rule.MOVING, connection)) {
            allowed.addAll(List.of(Address.node(service.serverNet(), 0), Address.node(service.serverNet(), 1)));
        }
        List<InetAddress> sources =
                allowed.stream().map(source -> source.inet(plan.targetFamily())).toList();
        boolean isTranslated =
                service.has(FULL_NAT) || service.has(HAIRPIN) && plan.client().net() == service.serverNet();
        boolean isCorrect = isTranslated && sources.contains(peer.getAddress())
                // A target on the load balancer's own host sees the client's address, in every mode.
                || (!isTranslated || service.isOnNode(connection.server)) && peer.equals(client);
        return violationIf(!isCorrect, CLIENT_ADDRESS_IS_CORRECT, connection, "; the server saw " + peer);
    }

    private Optional<Violation> checkServerChoice(Connection connection) {
        if (!connection.wasServed()) {
            return Optional.empty();
        }
        Route route = connection.plan.route();
        if (!route.servers.contains(connection.server)) {
            return violationIf(true, SERVER_IS_ELIGIBLE, connection, "; its route has the servers " + route.servers);
        }
        if (route == Route.DEFAULT
                && connection.plan.service().isBackup(connection.server)
                && !history.wasOpenIn(Rule.POOL_CHANGES, connection)) {
            return violationIf(
                    true, SERVER_IS_ELIGIBLE, connection, "; that is a backup, but all primaries are in service");
        }
        return violationIf(
                history.periods(Rule.FORBIDDEN, connection)
                        .anyMatch(period ->
                                period.startedAt < connection.startedAt && connection.servedAt < period.endedAt),
                SERVER_IS_ELIGIBLE,
                connection,
                "; that server was out of service");
    }

    private Optional<Violation> checkDatagramSpread(Connection connection) {
        if (connection.datagrams.size() < DatagramClient.PER_DATAGRAM_REQUESTS
                || history.wasOpenIn(Rule.POOL_CHANGES, connection)) {
            return Optional.empty();
        }
        Route route = connection.plan.route();
        List<Integer> unused = route.servers.stream()
                .filter(server ->
                        route != Route.DEFAULT || !connection.plan.service().isBackup(server))
                .filter(server -> connection.datagrams.stream().noneMatch(datagram -> datagram.server == server))
                .toList();
        return violationIf(
                !unused.isEmpty(), DATAGRAMS_SPREAD, connection, "; it got no answer from the servers " + unused);
    }

    /** Checks session persistence, by comparing the servers that each client's consecutive connections reached. */
    private void checkPersistence(List<Violation> violations) {
        Map<List<Object>, List<Connection>> byClient = new HashMap<>();
        history.connections()
                .filter(connection -> connection.wasServed() && isPersistent(connection))
                .forEach(connection -> {
                    List<Connection> earlier =
                            byClient.computeIfAbsent(persistenceKey(connection.plan), _ -> new ArrayList<>());
                    if (!earlier.isEmpty() && !keepsServer(earlier, connection)) {
                        violations.add(
                                PERSISTENCE_HOLDS.violated(connection + "; previous connection: " + earlier.getLast()));
                    }
                    earlier.add(connection);
                });
    }

    /**
     * Checks that a client reaches the same server as last time, unless the targets have changed.
     *
     * <p>With BGP, several nodes are active. They may disagree about the client's server for up to {@code
     * REPLICATION_SECONDS}.
     */
    private boolean keepsServer(List<Connection> earlier, Connection connection) {
        double delaySeconds = connection.plan.service().has(BGP) ? REPLICATION_SECONDS : 0;
        for (Connection previous : earlier.reversed()) {
            if (previous.server == connection.server
                    && previous.startedAt >= earlier.getLast().startedAt - delaySeconds) {
                return true;
            }
        }
        for (Connection previous : earlier.reversed()) {
            if (mayMove(previous, connection)) {
                return true;
            }
            if (previous.startedAt <= connection.startedAt - delaySeconds) {
                break;
            }
        }
        return false;
    }

    private static boolean isPersistent(Connection connection) {
        Service service = connection.plan.service();
        // Skip the clients of the access list tests. They start without a sticky table entry, so their first
        // connections can reach different servers.
        if (Address.LISTED_CLIENTS.contains(connection.plan.client()) && !service.has(HASHED_PERSISTENCE)) {
            return false;
        }
        // Table-based persistence is not checked for UDP, because Weir stores a client's server in the table only after
        // the UDP flow has lasted for some time.
        return service.has(HASHED_PERSISTENCE) || service.has(STORED_PERSISTENCE) && connection.plan.kind() != Kind.UDP;
    }

    private static List<Object> persistenceKey(Plan plan) {
        Address client = plan.sourceAddress();
        return List.of(
                plan.service().name(),
                plan.family(),
                plan.route(),
                plan.service().has(PERSISTENCE_PREFIX) ? client.net() : client);
    }

    /** Whether two connections may reach different servers because the server pool changed in the meantime. */
    private boolean mayMove(Connection previous, Connection next) {
        // The connection that started first may reach its server last, because SNI routing waits for the ClientHello.
        double lastServedAt = Math.max(previous.servedAt, next.servedAt);
        return history.periods(Rule.POOL_CHANGES, previous)
                .anyMatch(period -> period.endedAt >= previous.startedAt && period.startedAt <= lastServedAt);
    }

    /** Whether session persistence must keep this client on its server when another server fails or recovers. */
    static boolean staysWhenOthersFail(Connection connection) {
        Service service = connection.plan.service();
        return service.has(STORED_PERSISTENCE) && !service.has(BACKUP) && connection.plan.kind() != Kind.UDP;
    }

    private static Optional<Violation> violationIf(
            boolean violated, Violation.Invariant invariant, Connection connection, String detail) {
        return violated ? Optional.of(invariant.violated(connection + detail)) : Optional.empty();
    }
}
