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
import io.weir.model.Settings;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts;
import io.weir.stats.TargetLoads;
import io.weir.stats.TrackedFlows;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Decides whether a proxy can be rebalanced, and allows one {@link Rebalance} per proxy at a time. Thread-safe. */
public final class Rebalancer implements Rebalances, AutoCloseable {

    /** This node's role in the cluster. A rebalance stops if the role changes. */
    public record NodeRole(Map<String, VipRole> vips, boolean isStandby, int members) {

        boolean isPassive() {
            return isStandby || !vips.isEmpty() && vips.values().stream().noneMatch(VipRole.Master.class::isInstance);
        }
    }

    /** @param handovers a counter that changes whenever a flow moves from this node to a peer */
    public record NodeParts(
            Engine engine,
            TrackedFlows flows,
            TargetLoads loads,
            DataPathCounts counts,
            Supplier<NodeRole> role,
            LongSupplier handovers) {}

    private final NodeParts node;
    private final Map<String, Rebalance> running = new ConcurrentHashMap<>();
    private boolean closed;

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
        ProxyGroups groups = new ProxyGroups(status, node.engine().state(), node.loads());
        blocker(groups).ifPresent(reason -> {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW, "cannot rebalance proxy '" + proxy + "': " + reason);
        });
        return new Rebalance(node, groups, notes(groups), rate, maxResets, () -> running.remove(proxy));
    }

    private Optional<String> blocker(ProxyGroups groups) {
        Proxy proxy = groups.proxy();
        if (closed) {
            return Optional.of("the node is stopping");
        }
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
        return groups.temporaryWeight().map(weight -> weight + "; try again when it has its full weight");
    }

    private List<String> notes(ProxyGroups groups) {
        Settings settings = groups.settings();
        NodeRole role = node.role().get();
        List<String> notes = new ArrayList<>();
        groups.persistent.forEach(group -> notes.add("the group " + ProxyGroups.label(group)
                + " is left out, because :session-persistence would send its clients back"));
        if (settings.bgp().enabled()) {
            notes.add("this node resets and steers only its own connections, but clients may reconnect through"
                    + " another node: run the command on all active nodes at the same time");
        }
        boolean hasPeers =
                settings.bgp().enabled() || role.members() > 1 || !role.vips().isEmpty();
        if (hasPeers
                && groups.algorithm().hashes()
                && !settings.control().cluster().sharesFlows()) {
            notes.add("without :sync-conntrack, most steered connections will break if they move to another node,"
                    + " because that node selects their target by hash");
        }
        return notes;
    }

    @Override
    public Optional<String> steering(GroupName group, Endpoint target) {
        return Optional.ofNullable(running.get(group.proxy()))
                .flatMap(rebalance -> rebalance.steering.describe(group, target));
    }

    /** Stops all rebalances. Call this while the engine still runs, so that it can remove the temporary weights. */
    @Override
    public synchronized void close() {
        closed = true;
        running.values().forEach(rebalance -> rebalance.stop("the node is stopping"));
    }
}
