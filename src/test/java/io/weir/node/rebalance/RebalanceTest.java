// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.Rebalances.RebalanceStatus;
import io.weir.admin.Rebalances.RebalanceTargetView;
import io.weir.admin.Rebalances.RebalanceView;
import io.weir.admin.Rebalances.RunningRebalance;
import io.weir.engine.facts.Event;
import io.weir.model.Endpoint;
import io.weir.model.Protocol;
import io.weir.policy.HealthTrack;
import io.weir.policy.VipRole;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests rebalancing, which resets connections of overloaded targets and steers new connections to the other targets.
 */
class RebalanceTest extends RebalanceFixture {

    /** The seed is fixed to keep the tests stable. Some seeds would spread the connections too unevenly. */
    private final Random random = new Random(1);

    private long nowMs;

    @ParameterizedTest
    @ValueSource(ints = {0, 10_000})
    void a_rebalance_gives_a_new_target_its_share_even_if_clients_reconnect_late(int delayMs) {
        openConnections(500, 500, 0);
        int[] before = table();
        RebalanceView result = run(start(), delayMs);
        assertThat(result.status()).isEqualTo(RebalanceStatus.BALANCED);
        assertThat(result.reset()).isEqualTo(333);
        assertThat(result.targets()).allMatch(target -> Math.abs(target.connections() - 333) <= 2);
        assertThat(table()).isEqualTo(before);
    }

    @Test
    void a_rebalance_distributes_connections_in_proportion_to_the_target_weights() {
        configure("""
                :default-target [{:ip "10.0.0.1" :port 8080 :weight 1} {:ip "10.0.0.2" :port 8080 :weight 2}
                                 {:ip "10.0.0.3" :port 8080 :weight 3} {:ip "10.0.0.4" :port 8080 :weight 1}]""");
        fixture.engine
                .submit(new Event.StartDrain(Optional.empty(), target(4), Optional.empty()))
                .join();
        openConnections(500, 100, 0, 77);
        assertThat(plan().targets()).extracting(RebalanceTargetView::share).containsExactly(100, 200, 300);
        assertThat(run(start(), 0).status()).isEqualTo(RebalanceStatus.BALANCED);
        assertThat(flows(4)).as("connections of the drained target").hasSize(77);
    }

    @Test
    void a_small_rebalance_keeps_steering_while_a_target_lacks_its_share() {
        openConnections(3, 3, 0);

        RebalanceView result = run(start(), 5_000);

        assertThat(result.targets())
                .extracting(RebalanceTargetView::connections)
                .containsExactly(2, 2, 2);
    }

    @Test
    void a_rebalance_times_out_if_clients_never_reconnect() {
        openConnections(150, 150, 0);
        int[] before = table();
        RebalanceView result = run(start(), Integer.MAX_VALUE);
        assertThat(result.status()).isEqualTo(RebalanceStatus.INCOMPLETE);
        assertThat(result.message()).contains("reset 100 of 100", "100 clients did not reconnect");
        assertThat(nowMs).isBetween(30_000L, 40_000L);
        assertThat(table()).isEqualTo(before);
    }

    @Test
    void a_rebalance_resets_no_more_connections_than_the_caller_allows() {
        openConnections(150, 150, 0);
        RebalanceView result = run(fixture.rebalancer.start("web", 50, 20), 0);
        assertThat(result.reset()).isEqualTo(20);
        assertThat(result.message()).contains("more resets are needed than planned");
    }

    @Test
    void a_rebalance_resets_nothing_if_new_connections_have_already_balanced_the_targets() {
        openConnections(30, 30, 0);
        RunningRebalance rebalance = start();
        openConnections(0, 0, 30);
        assertThat(run(rebalance, 0).message()).isEqualTo("reset 0 of 20 connections; the connections are balanced");
    }

    @Test
    void a_rebalance_is_rate_limited_and_resets_the_longest_idle_connections_first() {
        openConnections(90, 0, 0);
        // Allow 10 resets per second. The argument of step() is the time in milliseconds.
        RunningRebalance rebalance = fixture.rebalancer.start("web", 10, 1000);
        assertThat(rebalance.step(0).reset()).isZero();
        assertThat(rebalance.step(500).reset()).isEqualTo(5);
        // Even after a long pause, one step resets at most 10 more connections.
        assertThat(rebalance.step(20_000).reset()).isEqualTo(15);
        assertThat(flows(1)).hasSize(75).allMatch(flow -> flow.idle().toSeconds() < 75);
    }

    @Test
    void a_rebalance_plans_each_route_separately() {
        // A rebalance skips UDP flows. It also skips any route that has session persistence.
        configure(THREE_TARGETS + """
                 :source-routes [{:source "10.9.0.0/16" :targets ["10.0.0.1:8080" "10.0.0.2:8080"]}
                                 {:source "10.9.9.0/24" :targets ["10.0.0.1:8080" "10.0.0.2:8080"] :session-persistence true}]
                 :sni-routes [{:sni-hostname "a.test" :targets ["10.0.0.1:8080" "10.0.0.3:8080"]}]""");
        openConnections(10, 10, 10);
        for (int i = 0; i < 8; i++) {
            addFlow("10.9.1.1", 1, Protocol.TCP, 0, Optional.empty());
            addFlow("10.9.9.1", 1, Protocol.TCP, 0, Optional.empty());
            addFlow("10.9.1.1", 3, Protocol.TCP, 0, Optional.of("a.test"));
            addFlow("198.51.100.1", 1, Protocol.UDP, 0, Optional.empty());
        }
        assertThat(plan().targets())
                .filteredOn(target -> target.planned() > 0)
                .containsExactly(
                        new RebalanceTargetView("10.9.0.0/16", "10.0.0.1:8080", 8, 4, 4, 0),
                        new RebalanceTargetView("a.test", "10.0.0.3:8080", 8, 4, 4, 0));
        assertThat(plan().notes()).anyMatch(note -> note.contains("10.9.9.0/24 is left out"));
    }

    @Test
    void a_rebalance_respects_connection_limits() {
        openConnections(50, 50, 0);
        fixture.connectionLimits.put(targetIndex(3), 10);
        assertThat(plan().planned()).isEqualTo(10);
    }

    @Test
    void a_stopping_node_refuses_to_start_a_rebalance() {
        openConnections(30, 30, 0);
        fixture.rebalancer.close();
        assertThatThrownBy(this::start).hasMessageContaining("the node is stopping");
    }

    @ParameterizedTest
    @ValueSource(strings = {"rate=0", "rate=10001", "rate=1.5", "max-resets=-1", "max-resets=9999999999"})
    void an_invalid_number_in_the_request_is_refused(String query) {
        assertThat(fixture.send("POST", PATH + "?" + query, Optional.empty()).statusCode())
                .isEqualTo(422);
    }

    @Test
    void rebalancing_one_proxy_does_not_affect_a_second_proxy_with_the_same_targets() {
        String other = "{:name \"other\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.80\" :port 81} ";
        configure(THREE_TARGETS + "} " + other + THREE_TARGETS);
        openConnections(30, 30, 0);
        start().step(0);
        assertThat(fixture.dataplane.services.values().stream()
                        .map(service -> IntStream.of(table(service.group()))
                                .filter(slot -> slot == targetIndex(3))
                                .count()))
                .containsOnly(4097L, 1366L);
    }

    @ParameterizedTest
    @CsvSource({
        ":session-persistence true, hashes the client's address",
        ":session-persistence {:timeout-sec 60}, back to its stored server",
        ":per-datagram true, :per-datagram"
    })
    void sticky_and_per_datagram_proxies_cannot_be_rebalanced(String keys, String message) {
        configure(THREE_TARGETS + " " + keys);
        assertThatThrownBy(this::start).hasMessageContaining(message);
    }

    @Test
    void a_rebalance_plan_warns_if_a_failover_pair_has_no_connection_sync() {
        assertThat(plan().notes()).singleElement().asString().startsWith("without :sync-conntrack");
        fixture.vipRoles = Map.of();
        assertThat(plan().notes()).isEmpty();
    }

    @Test
    void a_backup_node_refuses_to_rebalance() {
        fixture.vipRoles = Map.of("clients", new VipRole.Backup(0));
        assertThatThrownBy(this::plan).hasMessageContaining("this node is a backup");
    }

    @Test
    void a_rebalance_is_refused_while_a_target_is_in_slow_start() {
        reportHealth(HealthTrack.Status.UNHEALTHY, 3);
        reportHealth(HealthTrack.Status.HEALTHY, 3);
        assertThatThrownBy(this::start).hasMessageContaining("the weight of 10.0.0.3:8080 is temporary (recovering");
    }

    /** Runs a rebalance to its end. Clients that were reset wait until {@code reconnectFromMs} to reconnect. */
    private RebalanceView run(RunningRebalance rebalance, int reconnectFromMs) {
        for (int disconnectedClients = 0; ; nowMs += STEP_MS) {
            RebalanceView view = rebalance.step(nowMs);
            if (view.status() != RebalanceStatus.RUNNING) {
                return view;
            }
            int[] table = table();
            for (disconnectedClients += view.clients().size();
                    disconnectedClients > 0 && nowMs >= reconnectFromMs;
                    disconnectedClients--) {
                Endpoint chosen = fixture.engine.snapshot().targets().get(table[random.nextInt(table.length)]);
                addFlow("198.51.100.1", (int) chosen.address().low() & 0xff, Protocol.TCP, 0, Optional.empty());
            }
        }
    }
}
