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
 * Asks the engine for target indices for the peers' TCP connections. The data path can take a connection over only if
 * its target has an index, but a peer may have targets that this node has not discovered yet, or no longer has. A UDP
 * flow needs no index, because it gets another target.
 *
 * <p>A TCP connection hangs after a failover if its target gets no index. That happens if this node lacks the proxy, if
 * the proxy resets connections to removed targets, if the target is a loopback or link-local address, or if this node
 * already has 15,359 targets. Such a connection does not count as unprotected, but {@code weir standby} detects it.
 *
 * @param replicated returns those of the given targets that a replica uses
 */
record ReplicaTargets(Consumer<Event.Fact> engine, UnaryOperator<Set<Endpoint>> replicated) {

    /**
     * Handles replicas whose target or proxy is unknown. Skips proxies with {@code :on-unhealthy :reset}: a takeover
     * would reset their connections, which can otherwise continue once this node has discovered the target.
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

    /** If the proxy's targets keep the client's port, one index serves all ports of a server. */
    private static void addTargets(Proxy proxy, List<FlowRecord> flows, Set<Endpoint> targets) {
        boolean keepsPorts = proxy.hasTargetsWithoutPort();
        for (FlowRecord flow : flows) {
            Endpoint target = flow.target();
            boolean hasSamePort = keepsPorts && target.port() == flow.vip().port();
            targets.add(hasSamePort ? new Endpoint(target.address(), Optional.empty(), 0) : target);
        }
    }

    /** Restores the freed targets that replicas use. A replica can arrive after the scan that found its target idle. */
    void changed(Snapshot before, Snapshot after) {
        Set<Endpoint> freed = new HashSet<>(before.targets().values());
        after.targets().values().forEach(freed::remove);
        report(replicated.apply(freed));
    }

    /** Leaves out loopback and link-local addresses, which can mean another server on this host than on the peer. */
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
