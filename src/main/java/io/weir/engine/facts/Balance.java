package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.engine.GroupName;
import io.weir.engine.Tally;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.ControlPlane.LoadBalancing;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.Target;
import io.weir.policy.LeastConnections;
import io.weir.policy.LeastConnections.Load;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Least connections for the groups of a configuration. A group with session persistence keeps its configured weights: otherwise
 * its clients would move to other targets every second.
 */
public final class Balance {

    private final Optional<LeastConnections> shares;
    private final boolean weighted;

    private Balance(Optional<LeastConnections> shares, boolean weighted) {
        this.shares = shares;
        this.weighted = weighted;
    }

    /** The present balance of one group. */
    public static Balance ofGroup(GroupName name, State state) {
        LoadBalancing balancing = balancing(state);
        return new Balance(
                balancing.algorithm() == Algorithm.LEAST_CONNECTIONS
                        ? Optional.ofNullable(state.conditions().balances().get(name))
                        : Optional.empty(),
                balancing.weighted());
    }

    /** The factor for a target's weight. */
    public double factor(Endpoint target, double weight) {
        return shares.isEmpty() ? 1 : shares.get().factor(target, weight, weighted);
    }

    /** Each group's balance after the last count. Empty when the algorithm is another one. */
    static Map<GroupName, LeastConnections> of(State state, Conditions conditions) {
        Desired desired = state.desired().orElseThrow();
        Map<GroupName, LeastConnections> balances = new HashMap<>();
        for (Proxy proxy : desired.proxies()) {
            if (!proxy.sessionPersistence()) {
                put(balances, new GroupName(proxy.name(), Optional.empty()), proxy.defaultGroup(), state, conditions);
            }
            for (SourceRoute route : proxy.sourceRoutes()) {
                if (!route.sessionPersistence()) {
                    GroupName name = new GroupName(proxy.name(), Optional.of(route.source()));
                    put(balances, name, route.group(), state, conditions);
                }
            }
            for (SniRoute route : proxy.sniRoutes()) {
                if (!route.sessionPersistence()) {
                    put(balances, GroupName.of(proxy.name(), route), route.group(), state, conditions);
                }
            }
        }
        return balances;
    }

    private static void put(
            Map<GroupName, LeastConnections> balances,
            GroupName name,
            Group group,
            State state,
            Conditions conditions) {
        Map<Endpoint, Load> loads = new HashMap<>();
        for (Target target : group.targets()) {
            List<Endpoint> places = TargetEndpoints.endpoints(target, state.observed());
            for (Endpoint place : places) {
                Adjustment adjustment =
                        state.adjustments().getOrDefault(new ProxyTarget(name.proxy(), place), Adjustment.NONE);
                Tally tally = conditions.tallies().get(place);
                if (adjustment.exclusions().isEmpty() && tally != null) {
                    double weight = (double) target.weight() / places.size();
                    loads.put(place, new Load(weight, Math.max(0, tally.active())));
                }
            }
        }
        if (loads.size() > 1) {
            LeastConnections before = state.conditions().balances().getOrDefault(name, LeastConnections.START);
            balances.put(name, before.after(loads, balancing(state).weighted()));
        }
    }

    private static LoadBalancing balancing(State state) {
        return state.desired().orElseThrow().settings().control().loadBalancing();
    }
}
