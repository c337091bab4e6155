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
import static io.weir.system.Violation.Invariant.BOTH_ENDS_LEARN;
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
record Judge(History history) {

    private static final double REPLICATION_SECONDS = 1;

    List<Violation> violations() {
        List<Violation> found = new ArrayList<>();
        history.connections()
                .flatMap(one -> Stream.concat(Stream.of(one), one.datagrams.stream()))
                .flatMap(one -> Stream.of(fate(one), address(one), choice(one), spread(one)))
                .forEach(violation -> violation.ifPresent(found::add));
        persistence(found);
        return found;
    }

    private Optional<Violation> fate(Connection one) {
        if (one.corruption.isPresent()) {
            return Optional.of(CONNECTIONS_SURVIVE.violated(one + "; " + one.corruption.get()));
        }
        if (one.plan.isDenied()) {
            return when(one.server != Connection.NO_SERVER, DENIED_ARE_NOT_SERVED, one, "");
        }
        if (one.isOpenAtClient() || one.failure.isEmpty() || one.aborted || history.mayBeLost(one)) {
            return Optional.empty();
        }
        if (one.wasReset && one.isDueForIdleReset(one.clientEnded)) {
            return Optional.empty();
        }
        boolean isUdp = one.plan.kind() == Kind.UDP;
        if (history.wasOpenIn(Rule.MAY_END, one)) {
            return when(one.timedOut, BOTH_ENDS_LEARN, one, "");
        }
        if (!one.wasServed()) {
            return when(true, NEW_CONNECTIONS_SUCCEED, one, "");
        }
        return when(!isUdp || !history.wasOpenIn(Rule.POOL_CHANGES, one), CONNECTIONS_SURVIVE, one, "");
    }

    private Optional<Violation> address(Connection one) {
        if (one.server == Connection.NO_SERVER) {
            return Optional.empty();
        }
        Plan plan = one.plan;
        Service service = plan.service();
        InetSocketAddress client = new InetSocketAddress(plan.arrivesFrom().inet(plan.family()), one.id);
        if (one.header
                .filter(header -> !header.equals(new ProxyHeader(client, plan.vip())))
                .isPresent()) {
            return when(true, CLIENT_ADDRESS_IS_CORRECT, one, "; the server read " + one.header.get());
        }
        InetSocketAddress peer = one.peer.orElseThrow();
        List<Address> allowed = new ArrayList<>(service.sourceAddresses());
        // A wildcard listener normally uses the VIP as its NAT source address. Just after a failover, the new master
        // may not have detected the VIP yet, and uses its own address instead. Accept that address too.
        if (service.has(NO_ADDRESS) && history.openedIn(Rule.MOVING, one)) {
            allowed.addAll(List.of(Address.node(service.serverNet(), 0), Address.node(service.serverNet(), 1)));
        }
        List<InetAddress> sources =
                allowed.stream().map(source -> source.inet(plan.targetFamily())).toList();
        boolean isTranslated =
                service.has(FULL_NAT) || service.has(HAIRPIN) && plan.client().net() == service.serverNet();
        boolean isCorrect = isTranslated && sources.contains(peer.getAddress())
                // A target on the load balancer's own host sees the client's address, in every mode.
                || (!isTranslated || service.isOnNode(one.server)) && peer.equals(client);
        return when(!isCorrect, CLIENT_ADDRESS_IS_CORRECT, one, "; the server saw " + peer);
    }

    private Optional<Violation> choice(Connection one) {
        if (!one.wasServed()) {
            return Optional.empty();
        }
        Route route = one.plan.route();
        if (!route.servers.contains(one.server)) {
            return when(true, SERVER_IS_ELIGIBLE, one, "; its route has the servers " + route.servers);
        }
        if (route == Route.DEFAULT
                && one.plan.service().isBackup(one.server)
                && !history.wasOpenIn(Rule.POOL_CHANGES, one)) {
            return when(true, SERVER_IS_ELIGIBLE, one, "; that is a backup, but all primaries are in service");
        }
        return when(
                history.periods(Rule.FORBIDDEN, one)
                        .anyMatch(period -> period.from < one.began && one.served < period.to),
                SERVER_IS_ELIGIBLE,
                one,
                "; that server was out of service");
    }

    private Optional<Violation> spread(Connection one) {
        if (one.datagrams.size() < DatagramClient.SPREAD_QUESTIONS || history.wasOpenIn(Rule.POOL_CHANGES, one)) {
            return Optional.empty();
        }
        Route route = one.plan.route();
        List<Integer> unused = route.servers.stream()
                .filter(server -> route != Route.DEFAULT || !one.plan.service().isBackup(server))
                .filter(server -> one.datagrams.stream().noneMatch(datagram -> datagram.server == server))
                .toList();
        return when(!unused.isEmpty(), DATAGRAMS_SPREAD, one, "; it got no answer from the servers " + unused);
    }

    /** Checks session persistence, by comparing the servers that each client's consecutive connections reached. */
    private void persistence(List<Violation> found) {
        Map<List<Object>, List<Connection>> clients = new HashMap<>();
        history.connections()
                .filter(one -> one.wasServed() && isPersistent(one))
                .forEach(one -> {
                    List<Connection> earlier = clients.computeIfAbsent(client(one.plan), _ -> new ArrayList<>());
                    if (!earlier.isEmpty() && !follows(earlier, one)) {
                        found.add(PERSISTENCE_HOLDS.violated(one + "; previous connection: " + earlier.getLast()));
                    }
                    earlier.add(one);
                });
    }

    /**
     * Checks session persistence: a client must reach the same server as last time, unless the targets have changed.
     *
     * <p>With BGP, several nodes are active. When one node chooses a server for a client, the others learn of the
     * choice up to {@code REPLICATION_SECONDS} later. Until then, another node may choose a different server, so the
     * check accepts either one.
     */
    private boolean follows(List<Connection> earlier, Connection one) {
        double delay = one.plan.service().has(BGP) ? REPLICATION_SECONDS : 0;
        for (Connection before : earlier.reversed()) {
            if (before.server == one.server && before.began >= earlier.getLast().began - delay) {
                return true;
            }
        }
        for (Connection before : earlier.reversed()) {
            if (mayMove(before, one)) {
                return true;
            }
            if (before.began <= one.began - delay) {
                break;
            }
        }
        return false;
    }

    private static boolean isPersistent(Connection one) {
        Service service = one.plan.service();
        // Do not expect table-based persistence for LISTED_CLIENTS. Such a client may open several connections at once,
        // before Weir has stored a server for it. Those connections can reach different servers.
        if (Address.LISTED_CLIENTS.contains(one.plan.client()) && !service.has(HASHED_PERSISTENCE)) {
            return false;
        }
        // Table-based persistence is not checked for UDP, because Weir stores a client's server in the table only after
        // the UDP flow has lasted for some time.
        return service.has(HASHED_PERSISTENCE) || service.has(STORED_PERSISTENCE) && one.plan.kind() != Kind.UDP;
    }

    private static List<Object> client(Plan plan) {
        Address client = plan.arrivesFrom();
        return List.of(
                plan.service().name(),
                plan.family(),
                plan.route(),
                plan.service().has(PERSISTENCE_PREFIX) ? client.net() : client);
    }

    /**
     * Whether a client's two connections may reach different servers despite session persistence. That is allowed if
     * the set of targets changed after the first connection began, and before both had reached a server.
     *
     * <p>Either connection can be the last to reach a server, because SNI routing delays a connection until its
     * ClientHello arrives or the wait times out.
     */
    private boolean mayMove(Connection before, Connection after) {
        double lastServed = Math.max(before.served, after.served);
        return history.periods(Rule.POOL_CHANGES, before)
                .anyMatch(period -> period.to >= before.began && period.from <= lastServed);
    }

    /** Whether session persistence must keep this client on its server when another server fails or recovers. */
    static boolean staysWhenOthersFail(Connection one) {
        Service service = one.plan.service();
        return service.has(STORED_PERSISTENCE) && !service.has(BACKUP) && one.plan.kind() != Kind.UDP;
    }

    private static Optional<Violation> when(
            boolean violated, Violation.Invariant invariant, Connection one, String more) {
        return violated ? Optional.of(invariant.violated(one + more)) : Optional.empty();
    }
}
