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
 * Prepares this node to take over its peers' TCP connections, by adding their targets to the local BPF map. A
 * connection would hang after a failover if its target were missing from the map.
 *
 * <p>Adding a target can fail, for example if the map is nearly full. {@code weir standby} detects such a failure, but
 * the metric {@code lb_unprotected_connections} does not count it.
 *
 * @param withReplicas filters a set of targets down to those that still have replicated flows
 */
record ReplicaTargets(Consumer<Event.Fact> engine, UnaryOperator<Set<Endpoint>> withReplicas) {

    /** Tells the engine which targets the peers' connections use, even targets that this node has not configured. */
    void onReplicasStored(List<FlowRecord> flows, Snapshot snapshot) {
        Set<Endpoint> targets = new HashSet<>();
        tcpByProxy(flows)
                .forEach((name, proxyFlows) -> snapshot.proxy(name)
                        .map(Snapshot.ProxyStatus::proxy)
                        // Skip proxies with :on-unhealthy :reset, because they would reset the connections to any
                        // target that is missing from the local configuration.
                        .filter(proxy -> proxy.option(ProxyOption.ON_UNHEALTHY) != OnUnhealthy.RESET)
                        .ifPresent(proxy -> addTargets(proxy, proxyFlows, targets)));
        report(targets);
    }

    /** Groups TCP flows by proxy. A stream would allocate a lambda per flow, which is slow without the C2 JIT. */
    private static Map<String, List<FlowRecord>> tcpByProxy(List<FlowRecord> flows) {
        Map<String, List<FlowRecord>> byProxy = new HashMap<>();
        for (FlowRecord flow : flows) {
            // Only TCP flows need their original target after a failover. UDP flows can move to another one.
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
     * Repairs the result of this race:
     * <ol>
     * <li>The engine sees that no flow uses a target.
     * <li>A peer replicates a new flow that uses the target.
     * <li>The engine removes the target from the BPF map, so this method must add it back.
     * </ol>
     */
    void onTargetsChanged(Snapshot before, Snapshot after) {
        Set<Endpoint> freed = new HashSet<>(before.targets().values());
        after.targets().values().forEach(freed::remove);
        report(withReplicas.apply(freed));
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
