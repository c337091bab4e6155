// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.system.Address.Family;
import io.weir.system.Connection.Kind;
import io.weir.system.Connection.Opening;
import io.weir.system.Connection.Plan;
import io.weir.system.History.Rule;
import io.weir.system.Violation.Invariant;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the rules by which the system test judges connections. Uses made-up connections and runs no node. */
class HistoryCheckerTest {

    private static final Service SERVICE = new Service(1, Set.of(Feature.HASHED_PERSISTENCE, Feature.SNI));

    private final History history = new History();

    /**
     * Session persistence must keep a client on one server, but a drain may move the client. In each row, a client's
     * two connections reach different servers. This is a violation only if both arrive before the drain.
     *
     * <p>The numbers are the two arrival times in seconds. The drain starts at time 0.
     */
    @ParameterizedTest(name = "served at {0} s and {1} s")
    @CsvSource({"-0.9, -0.6, true", "-0.9, 0.5, false", "2.0, -0.6, false"})
    void a_sticky_client_changes_servers_only_after_a_drain(
            double firstServedAt, double secondServedAt, boolean isViolation) {
        double drainStart = history.begin(Rule.POOL_CHANGES, _ -> true).startedAt;
        connect(1, drainStart - 1.0, drainStart + firstServedAt, 1);
        connect(2, drainStart - 0.7, drainStart + secondServedAt, 0);

        assertThat(new HistoryChecker(history).violations())
                .filteredOn(violation -> violation.invariant == Invariant.PERSISTENCE_HOLDS)
                .hasSize(isViolation ? 1 : 0);
    }

    @ParameterizedTest(name = "ended after {0} s, by a reset: {1}")
    @CsvSource({"4.9, true, true", "5.1, true, false", "5.1, false, true"})
    void the_checker_detects_an_incorrect_idle_timeout(double idleSeconds, boolean wasReset, boolean isViolation) {
        Connection connection = addConnection(Feature.RESET_IDLE, Kind.IDLE);
        connection.lastExchangeAt = 1;
        connection.clientEndedAt = 1 + idleSeconds;
        connection.failure = Optional.of("ended");
        connection.wasReset = wasReset;

        assertThat(violatedInvariants()).isEqualTo(isViolation ? List.of(Invariant.CONNECTIONS_SURVIVE) : List.of());
    }

    @ParameterizedTest(name = "answers from {0} servers")
    @CsvSource({"1, true", "2, true", "3, false"})
    void a_violation_is_reported_if_per_datagram_balancing_skips_a_server(int servers, boolean isViolation) {
        Connection flow = addConnection(Feature.PER_DATAGRAM, Kind.UDP);
        for (int i = 0; i < DatagramClient.PER_DATAGRAM_REQUESTS; i++) {
            flow.datagramSources.put(i % servers, flow.peer.orElseThrow());
            flow.addDatagram(i, i, i % servers);
        }

        assertThat(violatedInvariants()).isEqualTo(isViolation ? List.of(Invariant.DATAGRAMS_SPREAD) : List.of());
    }

    private List<Invariant> violatedInvariants() {
        return new HistoryChecker(history)
                .violations().stream().map(violation -> violation.invariant).toList();
    }

    /** Adds a connection that server 0 has served. */
    private Connection addConnection(Feature feature, Kind kind) {
        Address client = Address.CLIENTS.getFirst();
        Plan plan =
                new Plan(new Service(1, Set.of(feature)), "p1", 8010, Family.V4, client, kind, Opening.PLAIN, false);
        Connection connection = new Connection(plan, 1, 0);
        connection.servedAt = 0;
        connection.server = 0;
        connection.peer = Optional.of(new InetSocketAddress(client.inet(Family.V4), connection.id));
        history.add(connection);
        return connection;
    }

    private void connect(int id, double startedAt, double servedAt, int server) {
        Plan plan = new Plan(
                SERVICE, "p1", 8010, Family.V4, Address.CLIENTS.getFirst(), Kind.CLIENT_CLOSES, Opening.SILENT, false);
        Connection connection = new Connection(plan, id, startedAt);
        connection.servedAt = servedAt;
        connection.server = server;
        connection.peer = Optional.of(new InetSocketAddress(plan.client().inet(Family.V4), id));
        history.add(connection);
    }
}
