// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.admin.Rebalances;
import io.weir.engine.GroupName;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.loop.Engine;
import io.weir.model.Endpoint;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.policy.VipRole;
import io.weir.policy.Weights.Reason;
import io.weir.stats.DataPathCounts;
import io.weir.stats.TargetLoads;
import io.weir.stats.TrackedFlows;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** Decides whether a proxy can be rebalanced, and allows one {@link Rebalance} per proxy at a time. Thread-safe. */
public final class Rebalancer implements Rebalances, AutoCloseable {

    /**
     * The node's part in its cluster. A rebalance stops when this changes, because connections then move between nodes.
     *
     * @param members the number of nodes in the cluster
     */
    public record NodeRole(Map<String, VipRole> vips, boolean isStandby, int members) {

        boolean isPassive() {
            return isStandby || !vips.isEmpty() && vips.values().stream().noneMatch(VipRole.Master.class::isInstance);
        }
    }

    /** The parts of the node that a rebalance uses. */
    public record NodeParts(
            Engine engine, TrackedFlows flows, TargetLoads loads, DataPathCounts counts, Supplier<NodeRole> role) {}

    private final NodeParts node;
    private final Map<String, Rebalance> running = new ConcurrentHashMap<>();

    public Rebalancer(NodeParts node) {
        this.node = node;
    }

    @Override
    public synchronized RebalanceView plan(String proxy) {
        return prepare(proxy, DEFAULT_RATE, Integer.MAX_VALUE).plan();
    }

    @Override
    public synchronized RunningRebalance start(String proxy, int rate, int maxResets) {
        Rebalance rebalance = prepare(proxy, rate, maxResets);
        running.put(proxy, rebalance);
        return rebalance;
    }

    private Rebalance prepare(String proxy, int rate, int maxResets) {
        ProxyStatus status =
                node.engine().snapshot().proxy(proxy).orElseThrow(() -> RefusedException.unknownProxy(proxy));
        ProxyGroups groups = new ProxyGroups(status, node.engine().state());
        obstacle(status, groups).ifPresent(why -> {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW, "cannot rebalance proxy '" + proxy + "': " + why);
        });
        return new Rebalance(node, status, groups, rate, maxResets, () -> running.remove(proxy));
    }

    private Optional<String> obstacle(ProxyStatus status, ProxyGroups groups) {
        Proxy proxy = status.proxy();
        if (running.containsKey(proxy.name())) {
            return Optional.of("another rebalance is running; wait for it, or stop it");
        }
        if (node.role().get().isPassive()) {
            return Optional.of("this node is a backup or in standby; run the command on the node that has the traffic");
        }
        if (!proxy.listen().protocols().contains(Protocol.TCP)) {
            return Optional.of("it listens only on UDP, and only TCP connections can be reset");
        }
        if (proxy.option(ProxyOption.PER_DATAGRAM)) {
            return Optional.of(
                    "with :per-datagram, all datagrams would follow the reconnecting clients; give TCP its own proxy");
        }
        if (proxy.option(ProxyOption.STORED_PERSISTENCE).isPresent()) {
            return Optional.of(
                    ":session-persistence would send each client back to its stored server; see 'weir persistence --clear'");
        }
        if (groups.pools.isEmpty()) {
            return Optional.of(
                    groups.persistent.isEmpty()
                            ? "no target accepts connections; see 'weir status'"
                            : ":session-persistence hashes the client's address, so each client would return to the same target");
        }
        return status.allTargets()
                .filter(target -> target.reason() instanceof Reason.Recovering
                        || target.reason() instanceof Reason.HalfOpen
                        || target.reason() instanceof Reason.AllFailed)
                .map(target -> "the weight of " + target.endpoint().orElseThrow() + " is temporary ("
                        + target.reason().text() + "); try again when it has its full weight")
                .findFirst();
    }

    @Override
    public Optional<String> steering(GroupName group, Endpoint target) {
        return Optional.ofNullable(running.get(group.proxy())).flatMap(rebalance -> rebalance.steering(group, target));
    }

    /** Stops all rebalances. Call this before the engine stops, or the data path would keep the steering. */
    @Override
    public synchronized void close() {
        running.values().forEach(rebalance -> rebalance.stop("the node is stopping"));
    }
}
