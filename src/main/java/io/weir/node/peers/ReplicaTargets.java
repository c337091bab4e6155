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
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * Makes the engine assign an index to the target of each TCP connection that is replicated from a peer. The data path
 * needs that index to take the connection over. The index is missing if this node has not discovered the target yet, or
 * has removed it. A UDP flow needs no index, because it gets another target.
 *
 * <p>Without an index, a TCP connection hangs after a failover. No index is assigned if this node lacks the proxy, if
 * the proxy has {@code :on-unhealthy :reset}, if the target has a loopback or link-local address, or if this node
 * already has 15,359 targets. The {@code unprotected} count omits such a connection, but {@code weir standby} detects
 * it.
 *
 * @param replicated filters a set of targets, keeping the targets of replicated connections
 */
record ReplicaTargets(Consumer<Event.Fact> engine, UnaryOperator<Set<Endpoint>> replicated) {

    /**
     * Requests indices for the unknown targets of replicated flows. Skips proxies with {@code :on-unhealthy :reset},
     * because taking over such a flow would reset it. Left alone, the flow can continue once its target is discovered.
     */
    void stored(List<FlowRecord> flows, Snapshot snapshot) {
        Set<Endpoint> targets = new HashSet<>();
        flows.stream()
                .filter(flow -> flow.protocol() == Protocol.TCP)
                .collect(Collectors.groupingBy(FlowRecord::proxy))
                .forEach((name, ofProxy) -> snapshot.proxy(name)
                        .map(Snapshot.ProxyStatus::proxy)
                        .filter(proxy -> proxy.option(ProxyOption.ON_UNHEALTHY) != OnUnhealthy.RESET)
                        .ifPresent(proxy -> addTargets(proxy, ofProxy, targets)));
        report(targets);
    }

    /** Collects the flows' targets. A target without a configured port has one index for all ports, under port 0. */
    private static void addTargets(Proxy proxy, List<FlowRecord> flows, Set<Endpoint> targets) {
        boolean keepsPorts = proxy.hasTargetsWithoutPort();
        for (FlowRecord flow : flows) {
            Endpoint target = flow.target();
            boolean hasSamePort = keepsPorts && target.port() == flow.vip().port();
            targets.add(hasSamePort ? new Endpoint(target.address(), Optional.empty(), 0) : target);
        }
    }

    /**
     * Requests a new index for each target that was just freed, but that a replicated flow uses. This happens if the
     * flow arrives after the scan that found the target unused.
     */
    void changed(Snapshot before, Snapshot after) {
        Set<Endpoint> freed = new HashSet<>(before.targets().values());
        after.targets().values().forEach(freed::remove);
        report(replicated.apply(freed));
    }

    /** Sends the targets to the engine. Omits loopback and link-local addresses, whose meaning depends on the host. */
    private void report(Set<Endpoint> targets) {
        Set<Endpoint> shared = targets.stream()
                .filter(target ->
                        !target.address().isLoopback() && !target.address().isLinkLocal())
                .collect(Collectors.toSet());
        if (!shared.isEmpty()) {
            engine.accept(new Event.ReplicasStored(shared));
        }
    }
}
