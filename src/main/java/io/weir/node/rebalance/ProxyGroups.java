// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.engine.GroupName;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.State;
import io.weir.engine.plan.SteeredTables;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Group;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.stats.TrackedFlows;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.BiConsumer;

/** Finds the groups of a proxy that can be rebalanced, and assigns the proxy's connections to their targets. */
final class ProxyGroups {

    /** One target of a group, with the counts that a rebalance keeps for it. */
    static final class Member {

        final Endpoint endpoint;
        final int index;
        int open;
        int planned;
        int reset;

        Member(Endpoint endpoint, int index) {
            this.endpoint = endpoint;
            this.index = index;
        }
    }

    /**
     * The targets of one lookup table. IPv4 and IPv6 targets form separate pools, and routes with the same targets and
     * weights share a pool.
     */
    record Pool(Map<Endpoint, Integer> weights, List<GroupName> names, List<Member> members) {}

    /** The pools by their effective weights. */
    final Map<Map<Endpoint, Integer>, Pool> pools = new LinkedHashMap<>();

    /** The groups that are left out, because the client's address selects their target. */
    final List<GroupName> persistent = new ArrayList<>();

    private final ProxyStatus status;
    private final State state;
    private final Map<Endpoint, Integer> indices = new HashMap<>();

    // Each group is a map from the data path's target index to the member.
    private final Map<Integer, Member> defaultGroup;
    private final Map<Cidr, Map<Integer, Member>> bySource = new HashMap<>();
    private final Map<String, Map<Integer, Member>> byServerName = new HashMap<>();
    private final NavigableSet<Integer> prefixLengths = new TreeSet<Integer>().descendingSet();

    ProxyGroups(ProxyStatus status, State state) {
        this.status = status;
        this.state = state;
        Proxy proxy = status.proxy();
        status.allTargets().forEach(target -> target.endpoint().ifPresent(at -> indices.put(at, target.index())));
        defaultGroup =
                add(new GroupName(proxy.name(), Optional.empty()), proxy.defaultGroup(), proxy.sessionPersistence());
        for (var routed : status.routes()) {
            SourceRoute route = routed.route();
            var group = add(
                    new GroupName(proxy.name(), Optional.of(route.source())),
                    route.group(),
                    route.sessionPersistence());
            routed.prefixes().forEach(prefix -> bySource.putIfAbsent(prefix, group));
            routed.prefixes().forEach(prefix -> prefixLengths.add(prefix.prefixLength()));
        }
        for (SniRoute route : proxy.sniRoutes()) {
            byServerName.put(
                    route.hostname(),
                    add(GroupName.of(proxy.name(), route), route.group(), route.sessionPersistence()));
        }
    }

    private Map<Integer, Member> add(GroupName name, Group group, boolean isPersistent) {
        if (isPersistent) {
            persistent.add(name);
            return Map.of();
        }
        Map<Integer, Member> members = new HashMap<>();
        for (Map<Endpoint, Integer> weights : SteeredTables.weights(group, status.proxy(), state)) {
            Pool pool = pools.computeIfAbsent(
                    weights,
                    _ -> new Pool(
                            weights,
                            new ArrayList<>(),
                            weights.keySet().stream()
                                    .sorted()
                                    .map(endpoint -> new Member(endpoint, indices.getOrDefault(endpoint, 0)))
                                    .toList()));
            pool.names().add(name);
            pool.members().forEach(member -> members.put(member.index, member));
        }
        return members;
    }

    static String label(GroupName name) {
        return name.serverName()
                .or(() -> name.route().map(SourceRoute.Source::text))
                .orElse("default");
    }

    /** Visits this node's open TCP connections to the pools' targets. */
    void walk(TrackedFlows flows, BiConsumer<Member, Flow> visitor) {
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

    /** Selects the group as the data path does: by server name, else by the longest source prefix, else the default. */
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
