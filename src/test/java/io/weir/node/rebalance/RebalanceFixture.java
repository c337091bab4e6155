// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.admin.AdminFixture;
import io.weir.admin.FixtureCloser;
import io.weir.admin.Rebalances.RebalanceView;
import io.weir.admin.Rebalances.RunningRebalance;
import io.weir.config.ConfigFile;
import io.weir.engine.facts.Event;
import io.weir.engine.image.Image;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.stats.TrackedFlows.TrackedFlow;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;

/** Runs rebalances on a real engine, with an in-memory data path and a simulated clock. Target n is 10.0.0.n:8080. */
abstract class RebalanceFixture {

    static final String THREE_TARGETS = ":default-target [\"10.0.0.1:8080\" \"10.0.0.2:8080\" \"10.0.0.3:8080\"]";
    static final String PATH = "/api/v1/proxies/web/rebalance";
    static final int STEP_MS = 200;

    @AutoClose
    private static final FixtureCloser STOPPING = new FixtureCloser();

    final AdminFixture fixture = new AdminFixture(AdminFixture.NO_AUTH, config(THREE_TARGETS));

    private int nextPort = 1024;

    @AfterEach
    void stop() {
        STOPPING.add(fixture);
    }

    /** Reports the same check result for these targets in one event. */
    void reportHealth(HealthTrack.Status status, int... targets) {
        fixture.engine.report(new Event.HealthChanged(IntStream.of(targets)
                .mapToObj(number -> new ProxyTarget("web", target(number)))
                .collect(Collectors.toMap(
                        target -> target, _ -> Optional.of(new Event.HealthChanged.Result(status, ""))))));
        awaitEngine();
    }

    /** Waits until the engine has handled all earlier events, by submitting a command that changes nothing. */
    void awaitEngine() {
        fixture.engine.submit(new Event.ClearRateLimits()).join();
    }

    RunningRebalance start() {
        return fixture.rebalancer.start("web", 50, Integer.MAX_VALUE);
    }

    RebalanceView plan() {
        return fixture.rebalancer.plan("web");
    }

    private static String config(String keys) {
        return "{:proxies [{:name \"web\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.80\" :port 80} " + keys
                + "}]}";
    }

    void configure(String keys) {
        fixture.operations.replace(ConfigFile.parse(config(keys), "web.edn"));
    }

    /**
     * Opens connections: {@code openConnections(3, 5)} opens three to target 1 and five to target 2. Each target's connections get
     * idle times of 0 s, 1 s, 2 s and so on.
     */
    void openConnections(int... counts) {
        for (int i = 0; i < counts.length; i++) {
            for (int idleSec = 0; idleSec < counts[i]; idleSec++) {
                addFlow("198.51.100.1", i + 1, Protocol.TCP, idleSec, Optional.empty());
            }
        }
    }

    void addFlow(String client, int target, Protocol protocol, int idleSec, Optional<String> serverName) {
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
        fixture.flows.table.add(new TrackedFlow(flow, proxyNumber(), targetIndex(target), false, Optional.empty()));
    }

    List<Flow> flows(int target) {
        return fixture.flows.table.stream()
                .filter(tracked -> tracked.target() == targetIndex(target))
                .map(TrackedFlow::flow)
                .toList();
    }

    /** The default group's lookup table in the data path. Call this only while the engine is idle. */
    int[] table() {
        return table(fixture.dataplane.services.values().iterator().next().group());
    }

    int[] table(int group) {
        return fixture.dataplane
                .slots
                .get(fixture.dataplane.groups.get(new Image.GroupKey(group, IpAddress.Family.V4)))
                .toArray();
    }

    long slotCount(int target) {
        int index = targetIndex(target);
        return IntStream.of(table()).filter(slot -> slot == index).count();
    }

    int proxyNumber() {
        return fixture.engine.snapshot().proxies().getFirst().number();
    }

    int targetIndex(int target) {
        return fixture.engine
                .snapshot()
                .proxies()
                .getFirst()
                .targets()
                .get(target - 1)
                .index();
    }

    static Endpoint target(int number) {
        return Endpoint.of("10.0.0." + number, 8080);
    }
}
