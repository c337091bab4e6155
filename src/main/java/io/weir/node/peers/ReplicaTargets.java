// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.OnUnhealthy;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * Prepares this node to take over replicated TCP connections to targets that it does not know. This node may not have
 * discovered such a target yet, or may have removed it. The data path refers to each target by an index into its target
 * map, so this class asks the engine to assign an index. UDP flows need no such help, because they can simply be sent
 * to a different target.
 *
 * <p>A target gets no index in these cases, and its TCP connections then hang after a failover:
 * <ul>
 * <li>The connection's proxy is not configured on this node.
 * <li>The proxy has {@code :on-unhealthy :reset}.
 * <li>The target has a loopback or link-local address.
 * <li>This node already has 15,359 targets.
 * </ul>
 *
 * <p>The metric {@code lb_unprotected_connections} does not count such connections. The command {@code weir standby}
 * does detect them before it moves traffic to a peer.
 *
 * @param replicated filters a set of targets, keeping the targets of replicated connections
 */
record ReplicaTargets(Consumer<Event.Fact> engine, UnaryOperator<Set<Endpoint>> replicated) {

    /**
     * Asks the engine to add the targets of these replicated flows to the BPF target map.
     *
     * <p>Skips proxies with {@code :on-unhealthy :reset}. After a failover, they would mistake an undiscovered target
     * for a removed one, and reset its flows. A skipped target's flows only stall until it is discovered.
     */
    void stored(List<FlowRecord> flows, Snapshot snapshot) {
        Set<Endpoint> targets = new HashSet<>();
        tcpByProxy(flows)
                .forEach((name, ofProxy) -> snapshot.proxy(name)
                        .map(Snapshot.ProxyStatus::proxy)
                        .filter(proxy -> proxy.option(ProxyOption.ON_UNHEALTHY) != OnUnhealthy.RESET)
                        .ifPresent(proxy -> addTargets(proxy, ofProxy, targets)));
        report(targets);
    }

    /** Groups TCP flows by proxy. A stream would allocate a lambda per flow, which is slow without the C2 JIT. */
    private static Map<String, List<FlowRecord>> tcpByProxy(List<FlowRecord> flows) {
        Map<String, List<FlowRecord>> byProxy = new HashMap<>();
        for (FlowRecord flow : flows) {
            if (flow.protocol() == Protocol.TCP) {
                byProxy.computeIfAbsent(flow.proxy(), _ -> new ArrayList<>()).add(flow);
            }
        }
        return byProxy;
    }

    /** Adds each flow's target to {@code targets}. A target that is configured without a port is added with port 0. */
    private static void addTargets(Proxy proxy, List<FlowRecord> flows, Set<Endpoint> targets) {
        boolean keepsPorts = proxy.hasTargetsWithoutPort();
        for (FlowRecord flow : flows) {
            Endpoint target = flow.target();
            boolean hasSamePort = keepsPorts && target.port() == flow.vip().port();
            targets.add(hasSamePort ? new Endpoint(target.address(), Optional.empty(), 0) : target);
        }
    }

    /**
     * Repairs a race: the engine frees an unused target just before a peer replicates a flow to that target. This
     * method asks the engine to restore such targets.
     */
    void changed(Snapshot before, Snapshot after) {
        Set<Endpoint> freed = new HashSet<>(before.targets().values());
        after.targets().values().forEach(freed::remove);
        report(replicated.apply(freed));
    }

    /** Omits loopback and link-local addresses, whose meaning depends on the host. */
    private void report(Set<Endpoint> targets) {
        Set<Endpoint> shared = new HashSet<>(targets);
        shared.removeIf(
                target -> target.address().isLoopback() || target.address().isLinkLocal());
        if (!shared.isEmpty()) {
            engine.accept(new Event.ReplicasStored(shared));
        }
    }
}
