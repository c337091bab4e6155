// SPDX-License-Identifier: Apache-2.0
package io.weir.node.checks;

import io.weir.engine.Conditions;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Adjustment;
import io.weir.engine.facts.State;
import io.weir.engine.loop.Engine;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyTarget;
import io.weir.model.TargetSource;
import io.weir.policy.HealthTrack;
import io.weir.policy.UnhealthyOrigin;
import io.weir.probe.ProcessReaper;
import io.weir.probe.Program;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a proxy's {@code :notify} program when the health of a target changes. Programs run one at a time. */
public final class HealthNotifier {
    private static final Logger LOG = LoggerFactory.getLogger(HealthNotifier.class);

    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final Duration MAX_WAIT = Duration.ofSeconds(1);

    /** When the set of unhealthy targets exceeds this size, deleted targets are purged from it. */
    private static final int CLEANUP_SIZE = 1_024;

    private final Engine engine;
    private final ProcessReaper reaper;
    private Snapshot snapshot = Snapshot.NONE;

    private final Set<ProxyTarget> reportedDown = new HashSet<>();

    /**
     * Apply the first configuration before calling this constructor, which reads the targets' initial health.
     *
     * @param startMs the process's start time on the engine's clock. Earlier failures trigger no notification
     */
    public HealthNotifier(Engine engine, long startMs, ProcessReaper reaper) {
        this.engine = engine;
        this.reaper = reaper;
        Conditions conditions = engine.state().conditions();
        conditions.forced().forEach((target, isHealthy) -> {
            if (!isHealthy) {
                reportedDown.add(target);
            }
        });
        conditions.health().forEach((target, health) -> {
            if (health.status() == HealthTrack.Status.UNHEALTHY && health.since() < startMs) {
                reportedDown.add(target);
            }
        });
    }

    /**
     * Runs {@code :notify} for each target whose health has changed. A slow program may miss intermediate states, but
     * always gets the latest one.
     */
    public void notifyChanges() throws InterruptedException {
        snapshot = engine.awaitAfter(snapshot.generation(), MAX_WAIT);
        State state = engine.state();
        for (Snapshot.ProxyStatus status : snapshot.proxies()) {
            if (status.proxy().option(ProxyOption.NOTIFY).isPresent()) {
                if (reportedDown.size() > CLEANUP_SIZE && TargetSource.isUsedBy(status.proxy())) {
                    Set<ProxyTarget> current = status.proxyTargets().collect(Collectors.toSet());
                    reportedDown.removeIf(
                            target -> target.proxy().equals(status.proxy().name()) && !current.contains(target));
                }
                for (ProxyTarget target : status.proxyTargets().toList()) {
                    notifyIfChanged(status.proxy(), target, state);
                }
            }
        }
    }

    private void notifyIfChanged(Proxy proxy, ProxyTarget target, State state) throws InterruptedException {
        Adjustment adjustment = state.adjustment(target);
        boolean isDown = adjustment.hasFailed();
        if (adjustment.origin() != UnhealthyOrigin.NONE
                || !(isDown ? reportedDown.add(target) : reportedDown.remove(target))) {
            return;
        }
        String name = proxy.option(ProxyOption.NOTIFY).orElseThrow();
        Map<String, String> environment = Program.environment(proxy.name(), target.endpoint());
        environment.put("WEIR_STATUS", isDown ? "unhealthy" : "healthy");
        environment.put("WEIR_ERROR", isDown ? state.checks().error(target) : "");
        List<String> command =
                state.desired().orElseThrow().settings().commands().get(name);
        if (command == null) {
            return;
        }
        try {
            Program.Outcome outcome = Program.run(command, environment, TIMEOUT, reaper);
            if (!outcome.isSuccess()) {
                LOG.warn("command {} for target {}: {}", name, target, outcome.text());
            }
        } catch (IOException e) {
            LOG.warn("command {} for target {} cannot be started: {}", name, target, e.getMessage());
        }
    }
}
