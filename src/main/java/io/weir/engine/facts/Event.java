package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.engine.RefusedException;
import io.weir.engine.Tally;
import io.weir.model.Cidr;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.policy.Circuit;
import io.weir.policy.HealthTrack;
import io.weir.policy.SharedFact;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Anything that can change the desired contents of the data path. */
public sealed interface Event {

    /**
     * A request for a change. It is answered with a {@link RefusedException}, or with success once the change is
     * installed.
     */
    sealed interface Command extends Event {}

    /** Replaces the whole configuration. Interfaces that the operator attached or detached keep that state. */
    record Apply(Desired desired) implements Command {}

    /** Like {@link Apply}, but all or nothing: if the data path refuses any part, the previous configuration is restored. */
    record Replace(Desired desired) implements Command {}

    record AddProxy(Proxy proxy) implements Command {}

    /** Removes a proxy. New connections stop, and established ones continue. */
    record RemoveProxy(String name) implements Command {}

    record AddRoute(String proxy, SourceRoute route) implements Command {}

    record RemoveRoute(String proxy, SourceRoute.Source source) implements Command {}

    /** Replaces the targets and weights of a source route, or of the default group if {@code route} is empty. */
    record ReplaceTargets(String proxy, Optional<SourceRoute.Source> route, Group group) implements Command {}

    /**
     * Changes only the weight of one target. Without a source and a host name, the target is in the default group.
     *
     * @param hostname the name of an SNI route, normalized as in {@link SniRoute}
     * @param target the text of the target's destination, or the target's name
     */
    record SetWeight(
            String proxy, Optional<SourceRoute.Source> source, Optional<String> hostname, String target, int weight)
            implements Command {}

    record AddSniRoute(String proxy, SniRoute route) implements Command {}

    /** Replaces the SNI route with the same name. */
    record ReplaceSniRoute(String proxy, SniRoute route) implements Command {}

    /** @param hostname the route's name, normalized as in {@link SniRoute} */
    record RemoveSniRoute(String proxy, String hostname) implements Command {}

    /** @param hostname the route's name, normalized as in {@link SniRoute} */
    record ReplaceSniTargets(String proxy, String hostname, Group group) implements Command {}

    /** Attaches the data path to interfaces that no listener uses, or from which it was detached. */
    record AttachInterfaces(List<String> names) implements Command {
        public AttachInterfaces {
            names = List.copyOf(names);
        }
    }

    /** Detaches the data path from interfaces until they are attached again, even if a listener names them. */
    record DetachInterfaces(List<String> names) implements Command {
        public DetachInterfaces {
            names = List.copyOf(names);
        }
    }

    /** Enables or disables flow events and per-flow totals. */
    record EnableStatistics(boolean enabled) implements Command {}

    /** Sets rate limits for new connections. An omitted limit stays unchanged. */
    record LimitRates(RateLimits limits) implements Command {}

    /** Removes all rate limits for new connections. */
    record ClearRateLimits() implements Command {}

    /** Overrides a target's health checks. An empty {@code healthy} releases the override. */
    record ForceHealth(String proxy, Endpoint target, Optional<Boolean> healthy) implements Command {}

    /**
     * Stops new connections to a target. Existing connections continue.
     *
     * @param proxy the proxy; empty for every proxy that has the target
     * @param timeout the drain's timeout; empty for the configured one
     * @param connections the target's connections by proxy, which the engine fills in
     */
    record StartDrain(
            Optional<String> proxy, Endpoint target, Optional<Duration> timeout, Map<String, Long> connections)
            implements Command {

        public StartDrain {
            connections = Map.copyOf(connections);
        }

        public StartDrain(Optional<String> proxy, Endpoint target, Optional<Duration> timeout) {
            this(proxy, target, timeout, Map.of());
        }

        public StartDrain counting(Map<String, Long> other) {
            return new StartDrain(proxy, target, timeout, other);
        }
    }

    /** Gives a drained target its weight back. */
    record Undrain(Optional<String> proxy, Endpoint target) implements Command {}

    /** @param proxy the proxy; empty for every proxy that has the target */
    record ForceCircuit(Optional<String> proxy, Endpoint target, CircuitAction action) implements Command {}

    /** The operator's commands for a circuit. */
    enum CircuitAction {
        OPEN,
        CLOSE,
        RESET;

        Circuit.Event event() {
            return switch (this) {
                case OPEN -> new Circuit.Event.ForceOpen();
                case CLOSE -> new Circuit.Event.ForceClose();
                case RESET -> new Circuit.Event.Reset();
            };
        }
    }

    /**
     * Counters of the data path, which the engine reads periodically.
     *
     * @param tallies the counters of each target
     * @param remaining the remaining connections of drained targets
     */
    record Counted(Map<Endpoint, Tally> tallies, Map<ProxyTarget, Long> remaining) implements Event {
        public Counted {
            tallies = Map.copyOf(tallies);
            remaining = Map.copyOf(remaining);
        }
    }

    /** An observation, which is never refused. Queued facts of the same kind are merged by {@link #after}. */
    sealed interface Fact extends Event {
        /**
         * Merges this fact with an earlier one of the same kind that is still queued. By default, the later one wins.
         */
        default Fact after(Fact earlier) {
            return this;
        }
    }

    /** A decision of a peer or of an earlier process. The changes that it causes are not sent to peers. */
    sealed interface ExternalFact extends Fact permits Restored, ClusterUpdate {}

    /**
     * The state that an earlier process stored. It arrives before the first configuration.
     *
     * @param conditions the targets' conditions, with health from this node's own checks only
     * @param overrides see {@link State}
     * @param circuits the shared facts that set the circuits, so that receiving them again changes nothing
     * @param drains the shared facts that started the drains
     * @param draining the peers that the drains were waiting for
     */
    record Restored(
            Conditions conditions,
            Map<String, Boolean> overrides,
            Map<ProxyTarget, SharedFact.Circuit> circuits,
            Map<ProxyTarget, SharedFact.Drain> drains,
            Set<NodeId> draining)
            implements ExternalFact {}

    /** All interfaces of the host, by name. */
    record LinksChanged(Map<String, Link> links) implements Fact {
        public LinksChanged {
            links = Map.copyOf(links);
        }
    }

    /**
     * @param index the kernel's interface index, which changes if the interface is recreated
     * @param networks the networks of the interface's addresses, if clients can arrive through it
     */
    record Link(int index, Set<Cidr> networks) {
        public Link(int index) {
            this(index, Set.of());
        }
    }

    /**
     * The interface on which each target's replies arrive, from the routing table. It is {@code lo} for a target on
     * this host. Targets without a route are absent.
     */
    record PathsChanged(Map<Endpoint, String> interfaces) implements Fact {
        public PathsChanged {
            interfaces = Map.copyOf(interfaces);
        }
    }

    /** Links, addresses, routes or neighbours have changed. Sent even if the change affects no other fact. */
    record NetworkChanged() implements Fact {}

    /**
     * The addresses of the host names in routes and targets. Omitted names keep their addresses.
     *
     * @param former addresses that the names had before and may return to
     */
    record NamesResolved(Map<String, List<IpAddress>> addresses, Map<String, List<IpAddress>> former) implements Fact {
        public NamesResolved {
            addresses = Map.copyOf(addresses);
            former = Map.copyOf(former);
        }

        public NamesResolved(Map<String, List<IpAddress>> addresses) {
            this(addresses, Map.of());
        }

        @Override
        public Fact after(Fact earlier) {
            NamesResolved before = (NamesResolved) earlier;
            return new NamesResolved(
                    ConditionCopies.merged(before.addresses, addresses), ConditionCopies.merged(before.former, former));
        }
    }

    /** Changed results of health checks. An empty value means that the target is no longer checked. */
    record HealthChanged(Map<ProxyTarget, Optional<Checked>> targets) implements Fact {

        /**
         * @param error the last failure's message or, with status UNKNOWN, why no check could be made; may be empty
         * @param isLocalFault whether the check failed because this host has no route or link to the target. Such a failure says
         *     nothing about the target, so it is not sent to peers
         */
        public record Checked(HealthTrack.Status status, String error, boolean isLocalFault) {

            public Checked(HealthTrack.Status status, String error) {
                this(status, error, false);
            }
        }

        public HealthChanged {
            targets = Map.copyOf(targets);
        }

        @Override
        public Fact after(Fact earlier) {
            return new HealthChanged(ConditionCopies.merged(((HealthChanged) earlier).targets, targets));
        }
    }

    /** The number of failed checks of each target since the previous event of this kind. */
    record ChecksFailed(Map<ProxyTarget, Long> targets) implements Fact {
        public ChecksFailed {
            targets = Map.copyOf(targets);
        }

        @Override
        public Fact after(Fact earlier) {
            Map<ProxyTarget, Long> all = new HashMap<>(((ChecksFailed) earlier).targets);
            targets.forEach((target, failures) -> all.merge(target, failures, Long::sum));
            return new ChecksFailed(all);
        }
    }
}
