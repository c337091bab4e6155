// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.engine.GroupStatus;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.Exclusion;
import io.weir.policy.Weights;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Implements {@code :failback false}: traffic stays on the backup after the primary recovers.
 *
 * <p>This is done by draining the failed primary, because drains are persistent, cluster-wide, and understood by older
 * Weir versions. One limitation is that the drain can be lost if service discovery removes the primary.
 */
public final class Failovers {
    private final State state;
    private final long now;
    private final Map<ProxyTarget, Drain> drains;

    private final Map<String, List<ProxyTarget>> drainedByProxy;

    private Failovers(State state, long now) {
        this.state = state;
        this.now = now;
        this.drains = new HashMap<>(state.conditions().drains());
        this.drainedByProxy = drains.keySet().stream().collect(Collectors.groupingBy(ProxyTarget::proxy));
    }

    /**
     * Implements {@code :failback false}. Drains a failed primary target, so that traffic stays on the backup even
     * after the primary recovers. Returns {@code state} itself if nothing changes.
     */
    public static State apply(State state, Stream<ProxyStatus> planned, long now) {
        if (state.adjustments().isEmpty()) {
            return state;
        }
        Failovers next = new Failovers(state, now);
        planned.forEach(next::update);
        return next.drains.equals(state.conditions().drains()) ? state : state.withDrains(next.drains);
    }

    private void update(ProxyStatus status) {
        Proxy proxy = status.proxy();
        if (proxy.option(ProxyOption.FAILBACK)) {
            drainedByProxy.getOrDefault(proxy.name(), List.of()).forEach(this::endDrain);
            return;
        }
        Set<ProxyTarget> needed = new HashSet<>();
        Set<ProxyTarget> replaced = new HashSet<>();
        GroupStatus.of(status).forEach(group -> classify(proxy.name(), group, needed, replaced));
        // End a primary target's drain if it is needed again. Keep the drain if another group still uses a backup
        // instead.
        needed.stream().filter(target -> !replaced.contains(target)).forEach(this::endDrain);
        replaced.stream().filter(this::isConfirmedDown).forEach(this::startDrain);
    }

    private void classify(String proxy, GroupStatus group, Set<ProxyTarget> needed, Set<ProxyTarget> replaced) {
        List<TargetStatus> targets = group.targets();
        int activeBackup = IntStream.range(0, targets.size())
                .filter(i -> group.isBackup(targets.get(i)) && isServing(proxy, targets.get(i)))
                .findFirst()
                .orElse(-1);
        for (int i = 0; i < targets.size(); i++) {
            TargetStatus target = targets.get(i);
            Optional<ProxyTarget> key = target.endpoint().map(endpoint -> new ProxyTarget(proxy, endpoint));
            if (isServing(proxy, target)) {
                key.ifPresent(needed::add);
            } else if (activeBackup >= 0 && (i < activeBackup || !group.isBackup(target))) {
                key.ifPresent(replaced::add);
            }
        }
    }

    private boolean isServing(String proxy, TargetStatus target) {
        if (target.reason() instanceof Weights.Reason.Excluded
                || target.endpoint().isEmpty()) {
            return false;
        }
        ProxyTarget key = new ProxyTarget(proxy, target.endpoint().get());
        return state.adjustment(key).exclusions().stream().allMatch(Exclusion.FAILED_OVER::equals);
    }

    /** Whether the target is down. If nodes share health results, a running peer must confirm a failed check. */
    private boolean isConfirmedDown(ProxyTarget target) {
        boolean decidesAlone = !state.peers().drainPeers().mayBeRunning()
                || !state.settings().control().cluster().sync().health()
                || state.conditions().forced().containsKey(target);
        return state.adjustment(target).hasFailed()
                        && (decidesAlone || state.checks().isFailedForPeer(target))
                || state.circuit(target) instanceof Circuit.Open;
    }

    private void startDrain(ProxyTarget target) {
        if (!state.conditions().isDrained(target)) {
            drains.put(target, Drain.start(new Drain.Event.Start(Duration.ZERO, 0, state.drainPeers()), now));
        }
    }

    private void endDrain(ProxyTarget target) {
        if (drains.get(target) instanceof Drain drain && drain.isFailover()) {
            drains.put(target, drain.on(new Drain.Event.Undrain(), now).state());
        }
    }
}
