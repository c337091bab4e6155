// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.admin.Rebalances.RebalanceStatus;
import io.weir.admin.Rebalances.RebalanceView;
import io.weir.admin.Rebalances.RunningRebalance;
import io.weir.engine.DataplaneException;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.lab.Await;
import io.weir.model.Desired;
import io.weir.policy.HealthTrack;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Failure;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the events that stop a rebalance. Afterwards, the original lookup table must be restored. */
class RebalanceStopTest extends RebalanceFixture {

    @Test
    void a_rebalance_stops_when_a_target_fails() {
        RunningRebalance rebalance = startSteering();
        fixture.engine
                .submit(new Event.ForceHealth("web", target(3), Optional.of(false)))
                .join();
        assertThat(List.of(slotCount(1), slotCount(2), slotCount(3))).containsExactly(2050L, 2049L, 0L);
        assertStopped(rebalance, "a target has failed");
    }

    @Test
    void a_rebalance_stops_if_all_targets_fail_at_once() {
        RunningRebalance rebalance = startSteering();
        reportHealth(HealthTrack.Status.UNHEALTHY, 1, 2, 3);
        assertStopped(rebalance, "a target has failed");
        assertThat(List.of(slotCount(1), slotCount(2), slotCount(3))).containsExactly(1367L, 1366L, 1366L);
    }

    @Test
    void a_rebalance_resets_no_connection_if_the_lookup_table_cannot_be_updated() {
        openConnections(30, 30, 0);
        RunningRebalance rebalance = start();
        fixture.dataplane.failsWrite = _ -> true;
        assertStopped(rebalance, "new connections cannot be steered");
        assertThat(fixture.engine.state().steering()).isEmpty();
    }

    @Test
    void a_failure_to_restore_the_original_lookup_table_is_reported_and_retried() {
        int[] before = table();
        RunningRebalance rebalance = startSteering();
        openConnections(0, 0, 30);
        fixture.dataplane.failsWrite = _ -> true;
        RebalanceView result = rebalance.step(STEP_MS);
        assertThat(result.status()).isEqualTo(RebalanceStatus.STOPPED);
        assertThat(result.message()).contains("the connections are balanced; new connections may still be steered");
        fixture.dataplane.failsWrite = _ -> false;
        awaitEngine();
        assertThat(table()).isEqualTo(before);
    }

    @Test
    void an_exception_ends_the_rebalance_and_restores_the_original_lookup_table() throws IOException {
        int[] before = table();
        openConnections(30, 30, 0);
        fixture.flows.afterEnd = _ -> {
            throw new DataplaneException("the flow table cannot be written", 0);
        };
        try (Socket _ = post("rate=50")) {
            Await.until("a step has failed", () -> fixture.openConnections() < 60);
            awaitEnd();
        }
        assertThat(table()).isEqualTo(before);
    }

    @ParameterizedTest
    @CsvSource({
        "reload, configuration has changed",
        "failover, VIP has moved",
        "refusal, a new connection to 10.0.0.3:8080 has failed",
        "shutdown, node is stopping"
    })
    void an_interrupted_rebalance_restores_the_original_lookup_table(String event, String message) {
        int[] before = table();
        RunningRebalance rebalance = startSteering();
        switch (event) {
            case "reload" -> configure(THREE_TARGETS + " :retries 1");
            case "failover" -> fixture.vipRoles = Map.of("clients", new VipRole.Backup(1));
            case "refusal" ->
                fixture.counts.failures.add(new DataPathCounts.Failures(
                        new DataPathCounts.Place(proxyNumber(), targetIndex(3)), Failure.REFUSED, 1));
            default -> fixture.rebalancer.close();
        }
        assertStopped(rebalance, message);
        assertThat(table()).isEqualTo(before);
    }

    @Test
    void a_restart_restores_the_original_lookup_table_if_weir_was_killed_during_a_rebalance() {
        int[] before = table();
        startSteering();
        Desired desired = fixture.engine.state().desired().orElseThrow();
        fixture.engine.close();
        assertThat(table()).isNotEqualTo(before);
        try (Engine restarted =
                new Engine(fixture.dataplane, (CountedFlows) _ -> 0, TargetCounters.NONE, Outbox.NONE).start()) {
            restarted.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
            restarted.submit(new Event.Apply(desired)).join();
            assertThat(table()).isEqualTo(before);
        }
    }

    /** Also checks that a rebalance appears in the target status, and stops when its API client disconnects. */
    @Test
    void a_running_rebalance_blocks_a_second_rebalance() throws IOException {
        openConnections(500, 500, 0);
        try (Socket _ = post("rate=1")) {
            Await.until(
                    "the status shows the steering",
                    () -> reasons()
                            .equals(List.of(
                                    "rebalancing: gets almost no new connections",
                                    "rebalancing: gets almost no new connections",
                                    "rebalancing: preferred for new connections")));
            var second = fixture.send("POST", PATH, Optional.empty());
            assertThat(second.statusCode()).isEqualTo(409);
            assertThat(second.body()).contains("another rebalance is running");
        }
        awaitEnd();
        assertThat(reasons()).containsOnly("as configured");
        assertThat(slotCount(3)).isEqualTo(1366);
    }

    /** Starts a rebalance through the admin API, and returns the socket without reading the response. */
    private Socket post(String query) throws IOException {
        URI api = URI.create(fixture.admin.url());
        Socket socket = new Socket(api.getHost(), api.getPort());
        socket.getOutputStream()
                .write(("POST " + PATH + "?" + query + " HTTP/1.1\r\nHost: " + api.getAuthority()
                                + "\r\nContent-Length: 0\r\n\r\n")
                        .getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    private void awaitEnd() {
        Await.until("the rebalance has ended", () -> fixture.get(PATH).statusCode() == 200);
    }

    private List<String> reasons() {
        return AdminFixture.json(fixture.get("/api/v1/health/web"))
                .path("targets")
                .findValuesAsText("reason");
    }

    /**
     * Opens 30 connections each to targets 1 and 2, and starts a rebalance. On return, the rebalance is steering new
     * connections to target 3, but has not reset any existing connection yet.
     */
    private RunningRebalance startSteering() {
        openConnections(30, 30, 0);
        RunningRebalance rebalance = start();
        rebalance.step(0);
        assertThat(List.of(slotCount(1), slotCount(2), slotCount(3))).containsExactly(1L, 1L, 4097L);
        return rebalance;
    }

    private void assertStopped(RunningRebalance rebalance, String message) {
        RebalanceView view = rebalance.step(1000);
        assertThat(view.status()).isEqualTo(RebalanceStatus.STOPPED);
        assertThat(view.message()).contains(message);
        assertThat(fixture.openConnections()).isEqualTo(60);
    }
}
