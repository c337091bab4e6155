// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.engine.BackupMarks;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Group;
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
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Implements {@code :failback false}, which keeps traffic on a backup even after the primary target recovers.
 *
 * <p>This class drains the failed primary, because a drain survives restarts and applies on all nodes, even those with
 * older Weir versions. The drain lasts until the operator cancels it or no backup is available.
 *
 * <p>Limitation: the primary can get traffic again if service discovery removes it and later adds it back.
 */
public final class Failovers {
    private final State state;
    private final long now;
    private final Map<ProxyTarget, Drain> drains;

    private Failovers(State state, long now) {
        this.state = state;
        this.now = now;
        this.drains = new HashMap<>(state.conditions().drains());
    }

    /**
     * Drains the targets that have failed over to a backup, and undrains those that are needed again. Returns {@code
     * state} itself if nothing changes.
     *
     * @param planned the proxies, with the weights computed for this state
     */
    public static State settled(State state, Stream<ProxyStatus> planned, long now) {
        if (state.adjustments().isEmpty()) {
            return state;
        }
        Failovers next = new Failovers(state, now);
        planned.forEach(next::settle);
        return next.drains.equals(state.conditions().drains()) ? state : state.withDrains(next.drains);
    }

    private void settle(ProxyStatus status) {
        Proxy proxy = status.proxy();
        if (proxy.option(ProxyOption.FAILBACK)) {
            state.conditions().drains().keySet().stream()
                    .filter(target -> target.proxy().equals(proxy.name()))
                    .forEach(this::end);
            return;
        }
        Iterator<Group> groups = proxy.groups().iterator();
        Set<ProxyTarget> needed = new HashSet<>();
        Set<ProxyTarget> replaced = new HashSet<>();
        status.groups().forEach(targets -> classify(proxy.name(), groups.next(), targets, needed, replaced));
        // Undrain the targets that are needed again. A drain applies to all groups, so skip a target if a backup still
        // replaces it in another group.
        needed.stream().filter(target -> !replaced.contains(target)).forEach(this::end);
        replaced.stream().filter(this::hasFailedForAll).forEach(this::begin);
    }

    private void classify(
            String proxy, Group group, List<TargetStatus> targets, Set<ProxyTarget> needed, Set<ProxyTarget> replaced) {
        int serving = IntStream.range(0, targets.size())
                .filter(i -> BackupMarks.isBackup(group, targets, targets.get(i)) && serves(proxy, targets.get(i)))
                .findFirst()
                .orElse(-1);
        for (int i = 0; i < targets.size(); i++) {
            TargetStatus target = targets.get(i);
            Optional<ProxyTarget> key = target.endpoint().map(endpoint -> new ProxyTarget(proxy, endpoint));
            if (serves(proxy, target)) {
                key.ifPresent(needed::add);
            } else if (serving >= 0 && (i < serving || !BackupMarks.isBackup(group, targets, target))) {
                key.ifPresent(replaced::add);
            }
        }
    }

    private boolean serves(String proxy, TargetStatus target) {
        if (target.reason() instanceof Weights.Reason.Excluded
                || target.endpoint().isEmpty()) {
            return false;
        }
        ProxyTarget key = new ProxyTarget(proxy, target.endpoint().get());
        return state.adjustment(key).exclusions().stream().allMatch(Exclusion.FAILED_OVER::equals);
    }

    /**
     * Whether the target has failed, and must be drained on all nodes. If the nodes share health results, one node's
     * failed check is not enough: a peer must confirm the failure.
     */
    private boolean hasFailedForAll(ProxyTarget target) {
        boolean decidesAlone = state.drainingPeers().isEmpty()
                || !state.settings().control().cluster().sync().health()
                || state.conditions().forced().containsKey(target);
        return state.adjustment(target).hasFailed()
                        && (decidesAlone || state.checks().isFailedForPeer(target))
                || state.circuit(target) instanceof Circuit.Open;
    }

    private void begin(ProxyTarget target) {
        if (!state.conditions().isDrained(target)) {
            drains.put(target, Drain.start(new Drain.Event.Start(Duration.ZERO, 0, state.drainingPeers()), now));
        }
    }

    private void end(ProxyTarget target) {
        if (drains.get(target) instanceof Drain drain && drain.isFailover()) {
            drains.put(target, drain.on(new Drain.Event.Undrain(), now).state());
        }
    }
}
