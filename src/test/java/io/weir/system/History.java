// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Records the connections and events of one system test scenario. Also records temporary rules, such as "new
 * connections may fail while this VIP moves".
 */
final class History {

    /**
     * A disruption, such as a failover, may break connections that are at most this many seconds old. Such connections
     * may still be in their handshake, or not yet replicated.
     */
    private static final double LEAD_SECONDS = 2;

    /**
     * How long connections may still fail after a VIP has moved. During this time, neighbours learn the new MAC
     * address, and Weir detects the VIP as a new local address.
     */
    private static final double TRAIL_SECONDS = 1;

    enum Rule {
        /** New connections may fail. */
        MAY_BE_REFUSED,
        /** Open connections may be closed, but both the client and the server must be notified. */
        MAY_END,
        /** Open connections may be lost without notice. */
        MAY_BE_LOST,
        /** Traffic is moving to another node. New connections may fail or be silently lost. */
        MOVING,
        /** Servers are going up or down. Even UDP flows and sticky clients may move to another server. */
        POOL_CHANGES,
        /** A server is out of service, so Weir must not send new connections to it. */
        FORBIDDEN
    }

    /** A time span in which a {@link Rule} applies to some connections. The span starts when this object is created. */
    final class Period {
        final double startedAt = now();
        private final Rule rule;
        private final Predicate<Connection> scope;
        volatile double endedAt = Connection.NEVER;

        private Period(Rule rule, Predicate<Connection> scope) {
            this.rule = rule;
            this.scope = scope;
        }

        void end() {
            endedAt = now() + (rule == Rule.MOVING ? TRAIL_SECONDS : 0);
        }

        boolean coversOpening(Connection connection) {
            return connection.startedAt <= endedAt
                    && connection.clientEndedAt >= startedAt - (connection.isOpenAtServer() ? LEAD_SECONDS : 0)
                    && (connection.startedAt + helloWaitSeconds(connection) >= startedAt - LEAD_SECONDS
                            || connection.wasServed() && connection.servedAt >= startedAt - LEAD_SECONDS);
        }

        /**
         * Returns how long the connection's setup is delayed, in seconds. If a client sends nothing, Weir waits 3
         * seconds for a TLS ClientHello before it connects the client to a server.
         */
        private static double helloWaitSeconds(Connection connection) {
            return connection.plan.opening() == Connection.Opening.SILENT ? 3 : 0;
        }

        boolean overlaps(Connection connection) {
            return connection.startedAt <= endedAt
                    && (connection.clientEndedAt >= startedAt || connection.isOpenAtServer());
        }
    }

    private final long startNanos = System.nanoTime();
    private final Map<Integer, Connection> connections = new ConcurrentSkipListMap<>();
    private final List<Period> periods = new CopyOnWriteArrayList<>();
    private final List<String> events = new CopyOnWriteArrayList<>();

    /** Returns the seconds since the scenario run began. */
    double now() {
        return (System.nanoTime() - startNanos) / 1e9;
    }

    void log(String event) {
        events.add("%5.1f s  %s".formatted(now(), event));
    }

    List<String> events() {
        return List.copyOf(events);
    }

    void add(Connection connection) {
        connections.put(connection.id, connection);
    }

    Optional<Connection> connection(int id) {
        return Optional.ofNullable(connections.get(id));
    }

    Optional<Connection> latestFromPort(int clientPort) {
        return connections().filter(connection -> connection.port == clientPort).reduce((_, later) -> later);
    }

    /** The connections in the order in which they began. */
    Stream<Connection> connections() {
        return connections.values().stream();
    }

    Period begin(Rule rule, Predicate<Connection> scope) {
        Period period = new Period(rule, scope);
        periods.add(period);
        return period;
    }

    void during(Rule rule, Predicate<Connection> scope, Runnable action) {
        Period period = begin(rule, scope);
        action.run();
        period.end();
    }

    Stream<Period> periods(Rule rule, Connection connection) {
        return periods.stream().filter(period -> period.rule == rule && period.scope.test(connection));
    }

    boolean openedIn(Rule rule, Connection connection) {
        return periods(rule, connection).anyMatch(period -> period.coversOpening(connection));
    }

    boolean wasOpenIn(Rule rule, Connection connection) {
        return periods(rule, connection).anyMatch(period -> period.overlaps(connection));
    }

    /** Whether the test must tolerate the loss of this connection, for example because it opened during a failover. */
    boolean mayBeLost(Connection connection) {
        return openedIn(Rule.MOVING, connection)
                || wasOpenIn(Rule.MAY_BE_LOST, connection)
                || !connection.wasServed() && openedIn(Rule.MAY_BE_REFUSED, connection);
    }
}
