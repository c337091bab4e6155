// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.admin.Rebalances.RebalanceView;
import io.weir.admin.Rebalances.RunningRebalance;
import io.weir.admin.Rig;
import io.weir.admin.StoppingRigs;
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

    static final String THREE = ":default-target [\"10.0.0.1:8080\" \"10.0.0.2:8080\" \"10.0.0.3:8080\"]";
    static final String PATH = "/api/v1/proxies/web/rebalance";
    static final int STEP_MS = 200;

    @AutoClose
    private static final StoppingRigs STOPPING = new StoppingRigs();

    final Rig rig = new Rig(Rig.OPEN, config(THREE));

    private int nextPort = 1024;

    @AfterEach
    void stop() {
        STOPPING.add(rig);
    }

    /** Reports the same check result for these targets in one event. */
    void report(HealthTrack.Status status, int... targets) {
        rig.engine.report(new Event.HealthChanged(IntStream.of(targets)
                .mapToObj(number -> new ProxyTarget("web", target(number)))
                .collect(Collectors.toMap(
                        target -> target, _ -> Optional.of(new Event.HealthChanged.Checked(status, ""))))));
        awaitEngine();
    }

    /** Waits until the engine has handled all earlier events, by submitting a command that changes nothing. */
    void awaitEngine() {
        rig.engine.submit(new Event.ClearRateLimits()).join();
    }

    RunningRebalance start() {
        return rig.rebalancer.start("web", 50, Integer.MAX_VALUE);
    }

    RebalanceView plan() {
        return rig.rebalancer.plan("web");
    }

    private static String config(String keys) {
        return "{:proxies [{:name \"web\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.80\" :port 80} " + keys
                + "}]}";
    }

    void configure(String keys) {
        rig.operations.replace(ConfigFile.parse(config(keys), "web.edn"));
    }

    /**
     * Opens connections: {@code open(3, 5)} opens three to target 1 and five to target 2. Each target's connections get
     * idle times of 0 s, 1 s, 2 s and so on.
     */
    void open(int... counts) {
        for (int i = 0; i < counts.length; i++) {
            for (int idle = 0; idle < counts[i]; idle++) {
                add("198.51.100.1", i + 1, Protocol.TCP, idle, Optional.empty());
            }
        }
    }

    void add(String client, int target, Protocol protocol, int idleSec, Optional<String> serverName) {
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

    List<Flow> flows(int target) {
        return rig.flows.table.stream()
                .filter(tracked -> tracked.target() == index(target))
                .map(TrackedFlow::flow)
                .toList();
    }

    /** The default group's lookup table in the data path. Call this only while the engine is idle. */
    int[] table() {
        return table(rig.dataplane.services.values().iterator().next().group());
    }

    int[] table(int group) {
        return rig.dataplane
                .slots
                .get(rig.dataplane.groups.get(new Image.GroupKey(group, IpAddress.Family.V4)))
                .toArray();
    }

    long slots(int target) {
        int index = index(target);
        return IntStream.of(table()).filter(slot -> slot == index).count();
    }

    int proxyNumber() {
        return rig.engine.snapshot().proxies().getFirst().number();
    }

    int index(int target) {
        return rig.engine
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
