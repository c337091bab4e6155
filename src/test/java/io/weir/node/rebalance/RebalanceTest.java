// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.Rebalances.RebalanceStatus;
import io.weir.admin.Rebalances.RebalanceTargetView;
import io.weir.admin.Rebalances.RebalanceView;
import io.weir.admin.Rebalances.RunningRebalance;
import io.weir.admin.Rig;
import io.weir.admin.StoppingRigs;
import io.weir.config.ConfigFile;
import io.weir.engine.DataplaneException;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.Image;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.lab.Await;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Failure;
import io.weir.stats.TrackedFlows.TrackedFlow;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests rebalancing, which resets connections of overloaded targets and steers new connections to the other targets.
 * The tests use a real engine, an in-memory data path and a simulated clock. Target n is 10.0.0.n:8080.
 */
class RebalanceTest {

    private static final String THREE = ":default-target [\"10.0.0.1:8080\" \"10.0.0.2:8080\" \"10.0.0.3:8080\"]";
    private static final String PATH = "/api/v1/proxies/web/rebalance";
    private static final int STEP_MS = 200;

    @AutoClose
    private static final StoppingRigs STOPPING = new StoppingRigs();

    private final Rig rig = new Rig(Rig.OPEN, config(THREE));

    /** The seed is fixed, because a few random sequences would exceed the bounds that the tests assert. */
    private final Random hashes = new Random(1);

    private int nextPort = 1024;
    private long nowMs;

    @AfterEach
    void stop() {
        STOPPING.add(rig);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 10_000})
    void a_rebalance_gives_a_new_target_its_share_whether_clients_reconnect_at_once_or_later(int delayMs) {
        open(500, 500, 0);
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
        rig.engine
                .submit(new Event.StartDrain(Optional.empty(), target(4), Optional.empty()))
                .join();
        open(500, 100, 0, 77);
        assertThat(plan().targets()).extracting(RebalanceTargetView::share).containsExactly(100, 200, 300);
        assertThat(run(start(), 0).status()).isEqualTo(RebalanceStatus.BALANCED);
        assertThat(flows(4)).as("connections of the drained target").hasSize(77);
    }

    @Test
    void if_clients_never_reconnect_a_rebalance_resets_only_the_planned_connections_and_times_out() {
        open(150, 150, 0);
        int[] before = table();
        RebalanceView result = run(start(), Integer.MAX_VALUE);
        assertThat(result.status()).isEqualTo(RebalanceStatus.INCOMPLETE);
        assertThat(result.message()).contains("reset 100 of 100", "100 clients did not reconnect");
        assertThat(nowMs).isBetween(30_000L, 40_000L);
        assertThat(table()).isEqualTo(before);
    }

    @Test
    void a_rebalance_resets_no_more_connections_than_the_caller_allows() {
        open(150, 150, 0);
        RebalanceView result = run(rig.rebalancer.start("web", 50, 20), 0);
        assertThat(result.reset()).isEqualTo(20);
        assertThat(result.message()).contains("needs more resets than planned");
    }

    @Test
    void a_rebalance_resets_nothing_if_new_connections_have_already_balanced_the_targets() {
        open(30, 30, 0);
        RunningRebalance rebalance = start();
        open(0, 0, 30);
        assertThat(run(rebalance, 0).message()).isEqualTo("reset 0 of 20 connections; the connections are balanced");
    }

    @Test
    void a_rebalance_resets_the_most_idle_connections_first_and_does_not_catch_up_in_a_burst_after_a_delay() {
        open(90, 0, 0);
        RunningRebalance rebalance = rig.rebalancer.start("web", 10, 1000);
        assertThat(rebalance.step(0).reset()).isZero();
        assertThat(rebalance.step(500).reset()).isEqualTo(5);
        assertThat(rebalance.step(20_000).reset()).isEqualTo(15);
        assertThat(flows(1)).hasSize(75).allMatch(flow -> flow.idle().toSeconds() < 75);
    }

    @Test
    void a_rebalance_treats_each_route_separately_and_moves_only_tcp_connections_without_session_persistence() {
        configure(THREE + """
                 :source-routes [{:source "10.9.0.0/16" :targets ["10.0.0.1:8080" "10.0.0.2:8080"]}
                                 {:source "10.9.9.0/24" :targets ["10.0.0.1:8080" "10.0.0.2:8080"] :session-persistence true}]
                 :sni-routes [{:sni-hostname "a.test" :targets ["10.0.0.1:8080" "10.0.0.3:8080"]}]""");
        open(10, 10, 10);
        for (int i = 0; i < 8; i++) {
            add("10.9.1.1", 1, Protocol.TCP, 0, Optional.empty());
            add("10.9.9.1", 1, Protocol.TCP, 0, Optional.empty());
            add("10.9.1.1", 3, Protocol.TCP, 0, Optional.of("a.test"));
            add("198.51.100.1", 1, Protocol.UDP, 0, Optional.empty());
        }
        assertThat(plan().targets())
                .filteredOn(target -> target.planned() > 0)
                .containsExactly(
                        new RebalanceTargetView("10.9.0.0/16", "10.0.0.1:8080", 8, 4, 4, 0),
                        new RebalanceTargetView("a.test", "10.0.0.3:8080", 8, 4, 4, 0));
        assertThat(plan().notes()).anyMatch(note -> note.contains("10.9.9.0/24 is left out"));
    }

    @Test
    void fewer_resets_are_planned_if_the_new_target_has_a_connection_limit() {
        open(50, 50, 0);
        rig.limits.put(index(3), 10);
        assertThat(plan().planned()).isEqualTo(10);
    }

    @Test
    void a_target_failure_immediately_cancels_the_temporary_weights_of_a_rebalance() {
        RunningRebalance rebalance = steering();
        rig.engine
                .submit(new Event.ForceHealth("web", target(3), Optional.of(false)))
                .join();
        assertThat(List.of(slots(1), slots(2), slots(3))).containsExactly(2050L, 2049L, 0L);
        assertStopped(rebalance, "a target has failed");
    }

    @Test
    void a_rebalance_stops_if_all_targets_fail_at_once() {
        RunningRebalance rebalance = steering();
        report(HealthTrack.Status.UNHEALTHY, 1, 2, 3);
        assertStopped(rebalance, "a target has failed");
        assertThat(List.of(slots(1), slots(2), slots(3))).containsExactly(1367L, 1366L, 1366L);
    }

    @Test
    void a_stopping_node_refuses_to_start_a_rebalance() {
        open(30, 30, 0);
        rig.rebalancer.close();
        assertThatThrownBy(this::start).hasMessageContaining("the node is stopping");
    }

    @Test
    void no_connection_is_reset_if_the_kernel_refuses_the_lookup_table_that_steers_new_connections() {
        open(30, 30, 0);
        RunningRebalance rebalance = start();
        rig.dataplane.refuses = _ -> true;
        assertStopped(rebalance, "new connections cannot be steered");
        assertThat(rig.engine.state().steering()).isEmpty();
    }

    @Test
    void a_failure_to_restore_the_original_lookup_table_is_reported_and_retried() {
        int[] before = table();
        RunningRebalance rebalance = steering();
        open(0, 0, 30);
        rig.dataplane.refuses = _ -> true;
        RebalanceView result = rebalance.step(STEP_MS);
        assertThat(result.status()).isEqualTo(RebalanceStatus.STOPPED);
        assertThat(result.message()).contains("the connections are balanced; new connections may still be steered");
        rig.dataplane.refuses = _ -> false;
        awaitEngine();
        assertThat(table()).isEqualTo(before);
    }

    @Test
    void an_exception_ends_the_rebalance_and_restores_the_original_lookup_table() throws IOException {
        int[] before = table();
        open(30, 30, 0);
        rig.flows.afterEnd = _ -> {
            throw new DataplaneException("the flow table cannot be written", 0);
        };
        try (Socket _ = post("rate=50")) {
            Await.until("a step has failed", () -> rig.openConnections() < 60);
            awaitEnd();
        }
        assertThat(table()).isEqualTo(before);
    }

    @ParameterizedTest
    @ValueSource(strings = {"rate=0", "rate=10001", "rate=1.5", "max-resets=-1", "max-resets=9999999999"})
    void an_invalid_number_in_the_request_is_refused(String query) {
        assertThat(rig.send("POST", PATH + "?" + query, Optional.empty()).statusCode())
                .isEqualTo(422);
    }

    @Test
    void rebalancing_one_proxy_does_not_change_the_lookup_table_of_another_with_the_same_targets() {
        String other = "{:name \"other\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.80\" :port 81} ";
        configure(THREE + "} " + other + THREE);
        open(30, 30, 0);
        start().step(0);
        assertThat(rig.dataplane.services.values().stream()
                        .map(service -> IntStream.of(table(service.group()))
                                .filter(slot -> slot == index(3))
                                .count()))
                .containsOnly(4097L, 1366L);
    }

    @ParameterizedTest
    @CsvSource({
        "reload, configuration has changed",
        "failover, VIP has moved",
        "refusal, a new connection to 10.0.0.3:8080 has failed",
        "shutdown, node is stopping"
    })
    void a_disruptive_event_stops_a_rebalance_and_restores_the_weights(String event, String message) {
        int[] before = table();
        RunningRebalance rebalance = steering();
        switch (event) {
            case "reload" -> configure(THREE + " :retries 1");
            case "failover" -> rig.vips = Map.of("clients", new VipRole.Backup(1));
            case "refusal" ->
                rig.counted.failures.add(new DataPathCounts.Failures(
                        new DataPathCounts.Place(proxyNumber(), index(3)), Failure.REFUSED, 1));
            default -> rig.rebalancer.close();
        }
        assertStopped(rebalance, message);
        assertThat(table()).isEqualTo(before);
    }

    @Test
    void a_restart_restores_the_original_lookup_table_if_weir_was_killed_during_a_rebalance() {
        int[] before = table();
        steering();
        Desired desired = rig.engine.state().desired().orElseThrow();
        rig.engine.close();
        assertThat(table()).isNotEqualTo(before);
        try (Engine next = new Engine(rig.dataplane, (CountedFlows) _ -> 0, TargetCounters.NONE, Outbox.NONE).start()) {
            next.tell(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
            next.submit(new Event.Apply(desired)).join();
            assertThat(table()).isEqualTo(before);
        }
    }

    @Test
    void a_rebalance_shows_in_the_status_and_blocks_a_second_rebalance_until_its_caller_disconnects()
            throws IOException {
        open(500, 500, 0);
        try (Socket _ = post("rate=1")) {
            Await.until(
                    "the status shows the steering",
                    () -> reasons()
                            .equals(List.of(
                                    "rebalancing: gets almost no new connections",
                                    "rebalancing: gets almost no new connections",
                                    "rebalancing: preferred for new connections")));
            var second = rig.send("POST", PATH, Optional.empty());
            assertThat(second.statusCode()).isEqualTo(409);
            assertThat(second.body()).contains("another rebalance is running");
        }
        awaitEnd();
        assertThat(reasons()).containsOnly("as configured");
        assertThat(slots(3)).isEqualTo(1366);
    }

    @ParameterizedTest
    @CsvSource({
        ":session-persistence true, hashes the client's address",
        ":session-persistence {:timeout-sec 60}, back to its stored server",
        ":per-datagram true, :per-datagram"
    })
    void a_rebalance_is_refused_if_resets_would_be_useless_or_harmful(String keys, String message) {
        configure(THREE + " " + keys);
        assertThatThrownBy(this::start).hasMessageContaining(message);
    }

    @Test
    void a_rebalance_plan_has_a_warning_if_a_failover_pair_does_not_replicate_its_connections() {
        assertThat(plan().notes()).singleElement().asString().startsWith("without :sync-conntrack");
        rig.vips = Map.of();
        assertThat(plan().notes()).isEmpty();
    }

    @Test
    void a_backup_node_refuses_to_rebalance() {
        rig.vips = Map.of("clients", new VipRole.Backup(0));
        assertThatThrownBy(this::plan).hasMessageContaining("this node is a backup");
    }

    @Test
    void a_rebalance_is_refused_while_a_target_is_in_slow_start() {
        report(HealthTrack.Status.UNHEALTHY, 3);
        report(HealthTrack.Status.HEALTHY, 3);
        assertThatThrownBy(this::start).hasMessageContaining("the weight of 10.0.0.3:8080 is temporary (recovering");
    }

    /** Reports the same check result for these targets in one event. */
    private void report(HealthTrack.Status status, int... targets) {
        rig.engine.tell(new Event.HealthChanged(IntStream.of(targets)
                .mapToObj(number -> new ProxyTarget("web", target(number)))
                .collect(Collectors.toMap(
                        target -> target, _ -> Optional.of(new Event.HealthChanged.Checked(status, ""))))));
        awaitEngine();
    }

    /** Waits until the engine has handled all earlier events, by submitting a command that changes nothing. */
    private void awaitEngine() {
        rig.engine.submit(new Event.ClearRateLimits()).join();
    }

    /** Starts a rebalance through the admin API, and returns the socket without reading the response. */
    private Socket post(String query) throws IOException {
        URI api = URI.create(rig.admin.url());
        Socket caller = new Socket(api.getHost(), api.getPort());
        caller.getOutputStream()
                .write(("POST " + PATH + "?" + query + " HTTP/1.1\r\nHost: " + api.getAuthority()
                                + "\r\nContent-Length: 0\r\n\r\n")
                        .getBytes(StandardCharsets.US_ASCII));
        return caller;
    }

    private void awaitEnd() {
        Await.until("the rebalance has ended", () -> rig.get(PATH).statusCode() == 200);
    }

    private List<String> reasons() {
        return Rig.json(rig.get("/api/v1/health/web")).path("targets").findValuesAsText("reason");
    }

    /** Returns a rebalance that already steers new connections to target 3, but has reset no connection yet. */
    private RunningRebalance steering() {
        open(30, 30, 0);
        RunningRebalance rebalance = start();
        rebalance.step(0);
        assertThat(List.of(slots(1), slots(2), slots(3))).containsExactly(1L, 1L, 4097L);
        return rebalance;
    }

    private void assertStopped(RunningRebalance rebalance, String message) {
        RebalanceView view = rebalance.step(1000);
        assertThat(view.status()).isEqualTo(RebalanceStatus.STOPPED);
        assertThat(view.message()).contains(message);
        assertThat(rig.openConnections()).isEqualTo(60);
    }

    /** Runs a rebalance to its end. Clients that were reset wait until {@code reconnectFromMs} to reconnect. */
    private RebalanceView run(RunningRebalance rebalance, int reconnectFromMs) {
        for (int absent = 0; ; nowMs += STEP_MS) {
            RebalanceView view = rebalance.step(nowMs);
            if (view.status() != RebalanceStatus.RUNNING) {
                return view;
            }
            int[] table = table();
            for (absent += view.clients().size(); absent > 0 && nowMs >= reconnectFromMs; absent--) {
                Endpoint chosen = rig.engine.snapshot().targets().get(table[hashes.nextInt(table.length)]);
                add("198.51.100.1", (int) chosen.address().low() & 0xff, Protocol.TCP, 0, Optional.empty());
            }
        }
    }

    private RunningRebalance start() {
        return rig.rebalancer.start("web", 50, Integer.MAX_VALUE);
    }

    private RebalanceView plan() {
        return rig.rebalancer.plan("web");
    }

    private static String config(String keys) {
        return "{:proxies [{:name \"web\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.80\" :port 80} " + keys
                + "}]}";
    }

    private void configure(String keys) {
        rig.operations.replace(ConfigFile.parse(config(keys), "web.edn"));
    }

    /** Opens {@code counts[i]} connections to target i + 1. Their idle times are 0 s, 1 s, 2 s and so on. */
    private void open(int... counts) {
        for (int i = 0; i < counts.length; i++) {
            for (int idle = 0; idle < counts[i]; idle++) {
                add("198.51.100.1", i + 1, Protocol.TCP, idle, Optional.empty());
            }
        }
    }

    private void add(String client, int target, Protocol protocol, int idleSec, Optional<String> serverName) {
        Flow flow = new Flow(
                new Flow.Peer(IpAddress.parse(client), nextPort++),
                new Flow.Peer(IpAddress.parse("192.0.2.80"), 80),
                new Flow.Peer(target(target).address(), 8080),
                protocol,
                Flow.State.ESTABLISHED,
                Duration.ofSeconds(idleSec),
                Duration.ofHours(1),
                Optional.empty(),
                Optional.empty(),
                serverName);
        rig.flows.table.add(new TrackedFlow(flow, proxyNumber(), index(target), false, Optional.empty()));
    }

    private List<Flow> flows(int target) {
        return rig.flows.table.stream()
                .filter(tracked -> tracked.target() == index(target))
                .map(TrackedFlow::flow)
                .toList();
    }

    /** The default group's lookup table in the data path. Call this only while the engine is idle. */
    private int[] table() {
        return table(rig.dataplane.services.values().iterator().next().group());
    }

    private int[] table(int group) {
        return rig.dataplane
                .slots
                .get(rig.dataplane.groups.get(new Image.GroupKey(group, IpAddress.Family.V4)))
                .toArray();
    }

    private long slots(int target) {
        int index = index(target);
        return IntStream.of(table()).filter(slot -> slot == index).count();
    }

    private int proxyNumber() {
        return rig.engine.snapshot().proxies().getFirst().number();
    }

    private int index(int target) {
        return rig.engine
                .snapshot()
                .proxies()
                .getFirst()
                .targets()
                .get(target - 1)
                .index();
    }

    private static Endpoint target(int number) {
        return Endpoint.of("10.0.0." + number, 8080);
    }
}
