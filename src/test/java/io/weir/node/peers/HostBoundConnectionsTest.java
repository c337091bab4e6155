// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import static io.weir.node.peers.HostBoundConnections.DELAY;
import static io.weir.node.peers.HostBoundConnections.MAX_FAILOVER;
import static io.weir.node.peers.HostBoundConnections.MIN_AGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.TranslatedSource;
import io.weir.stats.Cursor;
import io.weir.stats.TrackedFlows;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class HostBoundConnectionsTest {

    private static final IpAddress OWN_ADDRESS = IpAddress.parse("192.0.2.1");
    private static final IpAddress VIP = IpAddress.parse("198.51.100.80");
    private static final IpAddress ROUTED_VIP = IpAddress.parse("198.51.100.81");

    private final FakeFlows table = new FakeFlows();
    private boolean hasPeerInService = true;
    private final HostBoundConnections connections = new HostBoundConnections(() -> hasPeerInService);
    private List<Proxy> proxies = List.of();
    private Flow hostBound;

    @BeforeEach
    void loseTheVip() {
        hostBound = table.add(VIP, Protocol.TCP, true, DELAY);
        connections.updateAddresses(Set.of(OWN_ADDRESS, VIP), 0);
        connections.updateAddresses(Set.of(OWN_ADDRESS), 0);
    }

    @Test
    void only_tcp_connections_from_the_own_address_to_the_lost_vip_are_reset_after_the_delay() {
        table.add(VIP, Protocol.TCP, false, DELAY);
        table.add(VIP, Protocol.UDP, true, DELAY);
        table.add(ROUTED_VIP, Protocol.TCP, true, DELAY);
        table.add(OWN_ADDRESS, Protocol.TCP, true, DELAY);

        assertThat(resetAt(DELAY.minusNanos(1))).isEmpty();
        assertThat(resetAt(DELAY)).containsExactly(hostBound);
    }

    @Test
    void more_connections_than_fit_into_a_batch_are_each_reset_once() {
        List<Flow> all = new ArrayList<>(List.of(hostBound));
        for (int i = 0; i < 2 * HostBoundConnections.BATCH_SIZE; i++) {
            all.add(table.add(VIP, Protocol.TCP, true, DELAY));
        }
        assertThat(resetAt(DELAY)).isEqualTo(all);
    }

    @Test
    void a_failover_without_such_connections_costs_one_scan_of_the_table() {
        table.flows.clear();
        resetAt(DELAY);
        resetAt(DELAY.multipliedBy(5));
        assertThat(table.scans).isOne();
    }

    @Test
    void a_vip_that_comes_back_keeps_its_connections() {
        connections.updateAddresses(Set.of(OWN_ADDRESS, VIP), DELAY.toNanos() - 1);
        assertThat(resetAt(DELAY.multipliedBy(5))).isEmpty();
    }

    @Test
    void the_reset_waits_for_a_peer_that_can_hold_the_vip() {
        hasPeerInService = false;
        assertThat(resetAt(DELAY)).isEmpty();
        hasPeerInService = true;
        assertThat(resetAt(DELAY.multipliedBy(2))).containsExactly(hostBound);
    }

    @Test
    void the_reset_waits_while_new_connections_still_arrive() {
        table.add(VIP, Protocol.TCP, true, MIN_AGE.minusMillis(1));
        assertThat(resetAt(DELAY)).isEmpty();
        table.flows.removeLast();
        assertThat(resetAt(DELAY.multipliedBy(2))).containsExactly(hostBound);
    }

    @Test
    void the_reset_waits_while_short_connections_still_arrive() {
        table.add(VIP, Protocol.TCP, Flow.State.CLOSING, true, MIN_AGE.minusMillis(1));
        assertThat(resetAt(DELAY)).isEmpty();
        table.flows.removeLast();
        table.add(VIP, Protocol.TCP, Flow.State.CLOSING, true, MIN_AGE);
        assertThat(resetAt(DELAY.multipliedBy(2))).containsExactly(hostBound);
    }

    @Test
    void the_reset_waits_while_new_udp_flows_still_arrive() {
        table.add(VIP, Protocol.UDP, true, Duration.ZERO);
        assertThat(resetAt(DELAY)).isEmpty();
    }

    @Test
    void a_vip_that_still_gets_clients_long_after_it_left_keeps_its_connections_when_the_clients_pause() {
        table.add(VIP, Protocol.TCP, true, Duration.ZERO);
        resetAt(DELAY);
        resetAt(MAX_FAILOVER);
        table.flows.removeLast();
        assertThat(resetAt(MAX_FAILOVER.multipliedBy(2))).isEmpty();

        connections.updateAddresses(
                Set.of(OWN_ADDRESS, VIP), MAX_FAILOVER.multipliedBy(3).toNanos());
        connections.updateAddresses(
                Set.of(OWN_ADDRESS), MAX_FAILOVER.multipliedBy(3).toNanos());
        assertThat(resetAt(MAX_FAILOVER.multipliedBy(4)))
                .as("after a later failover")
                .containsExactly(hostBound);
    }

    @Test
    void the_reset_waits_for_the_clients_that_have_sent_no_client_hello() {
        proxies = ConfigFile.parse("""
                        {:proxies [{:name "web" :listen {:address "198.51.100.80" :port 443} :hello-timeout-ms 60000
                                    :default-target "192.0.2.21:443"}]}""", "test").proxies();
        assertThat(resetAt(DELAY.plusSeconds(59))).isEmpty();
        assertThat(resetAt(DELAY.plusSeconds(60))).containsExactly(hostBound);
    }

    /** Returns the flows that have been reset so far. */
    private List<Flow> resetAt(Duration sinceFailover) {
        connections.resetIfDue(table, proxies.stream(), sinceFailover.toNanos());
        return table.ended;
    }

    private static final class FakeFlows implements TrackedFlows {
        final List<TrackedFlow> flows = new ArrayList<>();
        final List<Flow> ended = new ArrayList<>();
        int scans;

        Flow add(IpAddress vip, Protocol protocol, boolean staysWithHost, Duration age) {
            return add(vip, protocol, Flow.State.ESTABLISHED, staysWithHost, age);
        }

        Flow add(IpAddress vip, Protocol protocol, Flow.State state, boolean staysWithHost, Duration age) {
            Flow flow = new Flow(
                    new Flow.Peer(IpAddress.parse("203.0.113.1"), 40_000 + flows.size()),
                    new Flow.Peer(vip, 443),
                    new Flow.Peer(IpAddress.parse("192.0.2.21"), 443),
                    protocol,
                    state,
                    Duration.ZERO,
                    age,
                    Optional.empty());
            Flow.Peer source = new Flow.Peer(staysWithHost ? OWN_ADDRESS : vip, 2000 + flows.size());
            flows.add(new TrackedFlow(flow, 0, 0, false, Optional.of(new TranslatedSource(source, staysWithHost))));
            return flow;
        }

        @Override
        public void walk(Predicate<TrackedFlow> visitor) {
            scans++;
            flows.forEach(visitor::test);
        }

        @Override
        public void walk(Predicate<Cursor> filter, Consumer<TrackedFlow> visitor) {
            throw new UnsupportedOperationException();
        }

        @Override
        public List<TrackedFlow> find(List<Cursor> keys) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void end(List<Flow> toEnd) {
            ended.addAll(toEnd);
        }
    }
}
