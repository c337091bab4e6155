// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.engine.GroupName;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.State;
import io.weir.engine.plan.SteeredTables;
import io.weir.model.Cidr;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Group;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.node.rebalance.TargetPool.Member;
import io.weir.policy.Weights.Reason;
import io.weir.stats.TargetLoads;
import io.weir.stats.TrackedFlows;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.TreeSet;
import java.util.function.BiConsumer;

/** Collects a proxy's target groups for rebalancing, along with the connections of each target. */
final class ProxyGroups {

    private static final Comparator<Flow> BY_IDLE_TIME =
            Comparator.comparing(Flow::idle).thenComparing(Flow::age);

    /** The pools to rebalance. Groups with the same targets and weights share a pool. */
    final Map<Map<Endpoint, Integer>, TargetPool> pools = new LinkedHashMap<>();

    /** The groups that cannot be rebalanced because they use session persistence. */
    final List<GroupName> persistent = new ArrayList<>();

    private final ProxyStatus status;
    private final State state;
    private final TargetLoads loads;
    private final Map<Endpoint, Integer> indices = new HashMap<>();

    // Each Map<Integer, Member> is one target group, keyed by the target's index in the data path.
    private final Map<Integer, Member> defaultGroup;
    private final Map<Cidr, Map<Integer, Member>> bySource = new HashMap<>();
    private final Map<String, Map<Integer, Member>> byServerName = new HashMap<>();
    private final NavigableSet<Integer> prefixLengths = new TreeSet<Integer>().descendingSet();

    ProxyGroups(ProxyStatus status, State state, TargetLoads loads) {
        this.status = status;
        this.state = state;
        this.loads = loads;
        Proxy proxy = status.proxy();
        status.allTargets()
                .forEach(target -> target.endpoint().ifPresent(endpoint -> indices.put(endpoint, target.index())));
        defaultGroup =
                add(new GroupName(proxy.name(), Optional.empty()), proxy.defaultGroup(), proxy.sessionPersistence());
        for (var routed : status.routes()) {
            SourceRoute route = routed.route();
            GroupName name = new GroupName(proxy.name(), Optional.of(route.source()));
            var group = add(name, route.group(), route.sessionPersistence());
            routed.prefixes().forEach(prefix -> bySource.putIfAbsent(prefix, group));
            routed.prefixes().forEach(prefix -> prefixLengths.add(prefix.prefixLength()));
        }
        for (SniRoute route : proxy.sniRoutes()) {
            GroupName name = GroupName.of(proxy.name(), route);
            byServerName.put(route.hostname(), add(name, route.group(), route.sessionPersistence()));
        }
    }

    private Map<Integer, Member> add(GroupName name, Group group, boolean isPersistent) {
        if (isPersistent) {
            persistent.add(name);
            return Map.of();
        }
        Map<Integer, Member> members = new HashMap<>();
        for (Map<Endpoint, Integer> weights : SteeredTables.weights(group, status.proxy(), state)) {
            TargetPool pool = pools.computeIfAbsent(weights, _ -> new TargetPool(weights, indices, loads));
            pool.names.add(name);
            pool.members.forEach(member -> members.put(member.index, member));
        }
        return members;
    }

    static String label(GroupName name) {
        return name.serverName()
                .or(() -> name.route().map(SourceRoute.Source::text))
                .orElse("default");
    }

    Proxy proxy() {
        return status.proxy();
    }

    int proxyNumber() {
        return status.number();
    }

    Desired configuration() {
        return state.desired().orElseThrow();
    }

    Settings settings() {
        return configuration().settings();
    }

    Algorithm algorithm() {
        return proxy().algorithm(settings());
    }

    boolean hasSameTargets(ProxyGroups other) {
        return pools.keySet().equals(other.pools.keySet()) && indices.equals(other.indices);
    }

    Optional<String> temporaryWeight() {
        return status.allTargets()
                .filter(target -> target.reason() instanceof Reason.Recovering
                        || target.reason() instanceof Reason.HalfOpen
                        || target.reason() instanceof Reason.AllFailed)
                .map(target -> "the weight of " + target.endpoint().orElseThrow() + " is temporary ("
                        + target.reason().text() + ")")
                .findFirst();
    }

    void count(TrackedFlows flows) {
        pools.values().forEach(pool -> pool.members.forEach(member -> member.open = 0));
        walk(flows, (member, _) -> member.open++);
    }

    /** Finds each target's longest-idle connections. {@code limits} specifies how many to find per target. */
    Map<Member, Queue<Flow>> longestIdle(TrackedFlows flows, Map<Member, Integer> limits) {
        Map<Member, Queue<Flow>> result = new HashMap<>();
        walk(flows, (member, flow) -> {
            Queue<Flow> queue = result.computeIfAbsent(member, _ -> new PriorityQueue<>(BY_IDLE_TIME));
            queue.add(flow);
            if (queue.size() > limits.getOrDefault(member, 0)) {
                queue.remove();
            }
        });
        return result;
    }

    private void walk(TrackedFlows flows, BiConsumer<Member, Flow> visitor) {
        flows.walk(tracked -> {
            Flow flow = tracked.flow();
            if (tracked.proxy() == status.number()
                    && flow.protocol() == Protocol.TCP
                    && flow.state() == Flow.State.ESTABLISHED) {
                Member member = groupOf(flow).get(tracked.target());
                if (member != null) {
                    visitor.accept(member, flow);
                }
            }
            return true;
        });
    }

    /**
     * Finds a flow's target group as the data path does: by SNI route, then by longest source prefix, then the default.
     * A flow taken over from a peer skips the first step, because its SNI route is unknown.
     */
    private Map<Integer, Member> groupOf(Flow flow) {
        if (flow.sniRoute().isPresent()) {
            return byServerName.getOrDefault(flow.sniRoute().get(), Map.of());
        }
        for (int length : prefixLengths) {
            if (length <= flow.client().address().family().bits()) {
                Map<Integer, Member> group = bySource.get(new Cidr(flow.client().address(), length));
                if (group != null) {
                    return group;
                }
            }
        }
        return defaultGroup;
    }
}
