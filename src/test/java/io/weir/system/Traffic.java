// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.ALLOW;
import static io.weir.system.Feature.CLIENTS_ON_NODES;
import static io.weir.system.Feature.DENY;
import static io.weir.system.Feature.HAIRPIN;
import static io.weir.system.Feature.REJECT_NO_NAME;
import static io.weir.system.Feature.SERVER_SPEAKS_FIRST;
import static io.weir.system.Feature.SNI;
import static io.weir.system.Feature.SOURCE_ROUTE;

import io.weir.lab.Host;
import io.weir.system.Connection.Kind;
import io.weir.system.Connection.Opening;
import io.weir.system.Connection.Plan;
import io.weir.testing.Seed;
import java.net.BindException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

/** Generates the client traffic of a system test, by opening connections to all of its services. */
final class Traffic implements AutoCloseable {

    private static final Duration INTERVAL = Duration.ofMillis(200);

    /** The number of long-lived connections of each kind that a service keeps open. */
    private static final int LONG_LIVED_PER_KIND = 4;

    private final Site site;
    private final Random random;

    /** The ids of the connections whose ports have been reused, or are reserved for reuse. */
    private final Set<Integer> reusedIds = new HashSet<>();

    private int nextId = 33_000;
    private volatile boolean running;

    /** The client that the access lists currently deny. Empty while the lists are changing. */
    private Optional<Address> blockedClient = Optional.empty();

    private CompletableFuture<Void> generator = CompletableFuture.completedFuture(null);

    Traffic(Site site) {
        this.site = site;
        this.random = Seed.random(site.scenario.seed());
    }

    void start() {
        running = true;
        generator = CompletableFuture.runAsync(
                () -> {
                    while (running) {
                        site.scenario.services().forEach(this::openConnections);
                        LockSupport.parkNanos(INTERVAL.toNanos());
                    }
                },
                Thread::startVirtualThread);
    }

    /** Stops opening new connections. */
    void stop() {
        running = false;
        generator.join();
    }

    /** Stops opening new connections, and ends the UDP flows. Weir's connection counts can then settle. */
    void stopAndEndUdpFlows() {
        site.history.log("stop opening connections");
        stop();
        site.history
                .connections()
                .filter(connection -> connection.plan.kind() == Kind.UDP)
                .forEach(connection -> connection.finishRequested = true);
    }

    /** Records which of the two {@link Address#LISTED_CLIENTS} the access lists should now block. */
    synchronized void expectBlocked(Address client) {
        blockedClient = Optional.of(client);
    }

    /** Pauses the two clients that test the access lists. Call this before changing the access list files. */
    synchronized void pauseListedClients() {
        blockedClient = Optional.empty();
    }

    /** Tests the access lists by connecting from a blocked client, and sometimes from an allowed one. */
    private synchronized void openFromListedClients(Service service) {
        for (Address client : Address.LISTED_CLIENTS) {
            if (blockedClient.isPresent() && (client.equals(blockedClient.get()) || random.nextInt(5) == 0)) {
                open(plan(service, Kind.CLIENT_CLOSES, client));
            }
        }
    }

    private void openConnections(Service service) {
        openFromListedClients(service);
        List<Kind> shortLivedKinds = new ArrayList<>(List.of(Kind.CLIENT_CLOSES));
        for (Kind kind : Kind.values()) {
            if (kind == Kind.CLIENT_CLOSES || !service.has(Feature.valueOf(kind.name()))) {
                continue;
            }
            if (!kind.isLongLived()) {
                shortLivedKinds.add(kind);
            } else if (countOpen(service, kind) < LONG_LIVED_PER_KIND) {
                open(plan(service, kind, pickRandom(clients(service))));
            }
        }
        List<Address> clients = clients(service);
        if (service.has(ALLOW) || service.has(DENY)) {
            clients.add(Address.DENIED_CLIENT);
        }
        Kind kind = pickRandom(shortLivedKinds);
        // Use UDP less often, because its flows linger and would exhaust the targets' connection limits.
        boolean useTcpInstead = kind == Kind.UDP && random.nextInt(3) > 0;
        open(plan(service, useTcpInstead ? Kind.CLIENT_CLOSES : kind, pickRandom(clients)));
    }

    private long countOpen(Service service, Kind kind) {
        return site.history
                .connections()
                .filter(connection -> connection.plan.service() == service
                        && connection.plan.kind() == kind
                        && connection.isOpenAtClient())
                .count();
    }

    /** Returns the clients that should be able to connect to this service. */
    List<Address> clients(Service service) {
        List<Address> clients = new ArrayList<>(Address.CLIENTS);
        if (service.has(SOURCE_ROUTE)) {
            clients.add(Address.ROUTED_CLIENT);
        }
        if (service.has(HAIRPIN)) {
            clients.add(site.network.neighbourAddress());
        }
        if (service.has(CLIENTS_ON_NODES)) {
            site.nodes.stream()
                    .filter(site::isInService)
                    .forEach(node -> clients.add(Address.node(Address.FRONT, node.index)));
        }
        return clients;
    }

    synchronized Plan plan(Service service, Kind kind, Address client) {
        List<Opening> openings = new ArrayList<>(List.of(Opening.PLAIN));
        if (service.has(SNI) && kind != Kind.UDP) {
            openings.addAll(List.of(Opening.ROUTED_NAME, Opening.ROUTED_NAME, Opening.OTHER_NAME));
            if (service.has(SERVER_SPEAKS_FIRST) && !service.has(REJECT_NO_NAME) && kind == Kind.CLIENT_CLOSES) {
                openings.add(Opening.SILENT);
            }
        }
        String proxy = pickRandom(service.proxies());
        boolean isBlocked = client.equals(Address.DENIED_CLIENT) || blockedClient.equals(Optional.of(client));
        return new Plan(
                service,
                proxy,
                pickRandom(service.ports(proxy)),
                pickRandom(service.families()),
                client,
                kind,
                pickRandom(openings),
                isBlocked);
    }

    private <T> T pickRandom(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private void open(Plan plan) {
        takeClosedPort(plan)
                .flatMap(port -> prepare(plan, port))
                .or(() -> prepare(plan))
                .ifPresent(PreparedConnection::start);
    }

    /** Returns the source port of the latest connection between the same addresses that the server has closed. */
    private synchronized Optional<Integer> takeClosedPort(Plan plan) {
        if (!plan.service().has(Feature.REUSED_PORTS) || plan.kind() == Kind.UDP) {
            return Optional.empty();
        }
        Optional<Connection> closed = site.history
                .connections()
                .filter(old -> old.plan.kind() == Kind.SERVER_CLOSES && !old.isOpen() && old.failure.isEmpty())
                .filter(old -> old.plan.client().equals(plan.client())
                        && old.plan.vip().equals(plan.vip()))
                .filter(old -> !reusedIds.contains(old.id))
                .reduce((_, later) -> later);
        closed.ifPresent(old -> reusedIds.add(old.id));
        return closed.map(old -> old.port);
    }

    /** Keeps the random traffic from reusing this connection's source port. */
    synchronized void reservePort(Connection connection) {
        reusedIds.add(connection.id);
    }

    /** A connection that is ready to start: its socket is bound, but not yet connected. */
    record PreparedConnection(Connection connection, Runnable client) {
        Connection start() {
            Thread.startVirtualThread(client);
            return connection;
        }

        Connection run() {
            client.run();
            return connection;
        }
    }

    /** Binds a socket for a planned connection. Returns empty if the port is already in use on the node. */
    synchronized Optional<PreparedConnection> prepare(Plan plan) {
        return prepare(plan, nextId);
    }

    synchronized Optional<PreparedConnection> prepare(Plan plan, int port) {
        Connection connection = new Connection(plan, nextId++, port, site.history.now());
        Host host = host(plan.client());
        boolean isOnNode = site.nodeOf(plan.client()).isPresent();
        try {
            Runnable client = plan.kind() == Kind.UDP
                    ? new DatagramClient(connection, host, isOnNode, site.history)
                    : new Client(connection, host, site.history);
            site.history.add(connection);
            return Optional.of(new PreparedConnection(connection, client));
        } catch (IllegalStateException e) {
            // The previous socket keeps a reused port until the server has acknowledged its FIN.
            if (e.getCause() instanceof BindException && (isOnNode || port != connection.id)) {
                return Optional.empty();
            }
            throw e;
        }
    }

    private Host host(Address client) {
        return site.nodeOf(client)
                .map(Node::host)
                .orElse(client.equals(site.network.neighbourAddress()) ? site.network.neighbour : site.network.clients);
    }

    @Override
    public void close() {
        stop();
        site.history.connections().forEach(Connection::abort);
    }
}
