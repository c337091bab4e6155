// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.engine.DrainStatus.State;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.ClusterUpdate.PeerCounts;
import io.weir.engine.facts.DrainPeers;
import io.weir.engine.facts.Event;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the engine of a node that hands the connections of a draining target over to a peer. */
class DrainHandoversTest {

    private static final NodeId SELF = new NodeId("lb-1");
    private static final NodeId PEER = new NodeId("lb-2");
    private static final Endpoint ENDPOINT = Endpoint.of("10.0.0.1", 8080);
    private static final ProxyTarget TARGET = new ProxyTarget("web", ENDPOINT);
    private static final int TARGET_INDEX = 1;
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final EngineFixture fixture = new EngineFixture();
    private HybridTime drainId;
    private long intervalMs;

    @BeforeEach
    void setUp() {
        fixture.setLinks("eth0=2");
        setCheckInterval(1_000);
        setPeers(PEER);
        fixture.flows.put(TARGET_INDEX, 3L);
        fixture.handovers = 40; // from an earlier failover
    }

    @Test
    void a_drain_continues_after_a_handover_although_the_peer_last_reported_no_connections() {
        startDrain();
        assertThat(nextCount()).isEqualTo(State.DRAINING);

        handOver();

        assertThat(nextCount()).isEqualTo(State.DRAINING);
        assertThat(fixture.drainCounts.get(TARGET))
                .as("the count that keeps the peer's drain running")
                .isPositive();
    }

    @Test
    void a_drain_completes_as_soon_as_the_connections_have_ended_on_the_peer() {
        startDrain();
        handOver();
        assertThat(nextCount()).isEqualTo(State.DRAINING);

        reportFromPeer(3);
        assertThat(nextCount()).isEqualTo(State.DRAINING);
        assertThat(fixture.drainCounts).containsEntry(TARGET, 0L);

        reportFromPeer(0);
        assertThat(nextCount()).isEqualTo(State.COMPLETED);
    }

    @ParameterizedTest
    @CsvSource({"1000, 10000", "30000, 60000"})
    void a_drain_completes_after_a_limited_wait_if_the_peer_reports_no_connections(long checkIntervalMs, long waitMs) {
        setCheckInterval(checkIntervalMs);
        startDrain();
        handOver();

        for (long waitedMs = 0; waitedMs < waitMs; waitedMs += checkIntervalMs) {
            assertThat(nextCount()).as("after %d ms", waitedMs).isEqualTo(State.DRAINING);
        }
        assertThat(nextCount()).isEqualTo(State.COMPLETED);
    }

    @Test
    void a_drain_is_not_delayed_without_a_handover() {
        startDrain();
        assertThat(nextCount()).isEqualTo(State.DRAINING);

        fixture.flows.clear();

        assertThat(nextCount()).isEqualTo(State.COMPLETED);
    }

    @Test
    void a_handover_does_not_delay_the_drain_of_a_target_without_connections() {
        fixture.flows.clear();
        startDrain();
        handOver();

        assertThat(nextCount()).isEqualTo(State.COMPLETED);
    }

    @Test
    void a_drain_stops_waiting_when_the_last_peer_is_gone() {
        startDrain();
        handOver();
        assertThat(nextCount()).isEqualTo(State.DRAINING);

        setPeers();

        assertThat(nextCount()).isEqualTo(State.COMPLETED);
    }

    @Test
    void a_handover_during_a_cancelled_drain_does_not_delay_the_next_drain() {
        startDrain();
        handOver();
        assertThat(nextCount()).isEqualTo(State.DRAINING);
        fixture.submit(new Event.Undrain(Optional.empty(), ENDPOINT));

        startDrain();

        assertThat(nextCount()).isEqualTo(State.COMPLETED);
    }

    private void setCheckInterval(long milliseconds) {
        intervalMs = milliseconds;
        String text = """
                {:proxies [{:name "web" :listen {:port 80}
                            :default-target [{:ip "10.0.0.1" :port 8080} {:ip "10.0.0.2" :port 8080}]}]
                 :settings {:drain-check-interval-ms %d}}
                """.formatted(milliseconds);
        assertThat(fixture.submit(new Event.Apply(ConfigFile.parse(text, "")))).isCompleted();
    }

    private void setPeers(NodeId... peers) {
        fixture.report(ClusterUpdate.ofDraining(SELF, DrainPeers.allAlive(Set.of(peers))));
    }

    /** Starts a drain, for which the peer reports no connections. */
    private void startDrain() {
        drainId = new HybridTime(fixture.nowMs, 0, SELF);
        fixture.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.of(TIMEOUT)));
        var drains = Map.of(TARGET, new SharedFact.Drain(drainId, TIMEOUT, Optional.empty()));
        fixture.report(new ClusterUpdate(
                SELF, Map.of(), Map.of(), drains, Map.of(), Map.of(), Optional.empty(), Set.of(), NodeId::name));
        reportFromPeer(0);
    }

    private void reportFromPeer(long connections) {
        fixture.report(ClusterUpdate.ofCounts(SELF, TARGET, new PeerCounts(drainId, Map.of(PEER, connections))));
    }

    private void handOver() {
        fixture.handovers += 3;
        fixture.flows.clear();
    }

    /** Advances the clock to the next count of connections, and returns the drain's state. */
    private State nextCount() {
        fixture.advance(intervalMs);
        return fixture.engine
                .snapshot()
                .conditions()
                .drain(TARGET)
                .orElseThrow()
                .state();
    }
}
