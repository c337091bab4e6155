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

/** Everything that can change what the data path should hold. */
public sealed interface Event {

    /** A request for a change. Its answer is a {@link RefusedException}, or success when the data path has the change. */
    sealed interface Command extends Event {}

    /** Replaces the whole configuration. Interfaces that the operator attached or detached stay so. */
    record Apply(Desired desired) implements Command {}

    /** Like {@link Apply}, but all or nothing: if the data path refuses any part, the previous configuration is restored. */
    record Replace(Desired desired) implements Command {}

    record AddProxy(Proxy proxy) implements Command {}

    /** New connections stop; established ones go on. */
    record RemoveProxy(String name) implements Command {}

    record AddRoute(String proxy, SourceRoute route) implements Command {}

    record RemoveRoute(String proxy, SourceRoute.Source source) implements Command {}

    /** Other targets or weights: of a source route, or of the default group when {@code route} is empty. */
    record ReplaceTargets(String proxy, Optional<SourceRoute.Source> route, Group group) implements Command {}

    /**
     * Changes the weight of one target, and nothing else of its group. Without a source and a host name, the target is in the default group.
     *
     * @param hostname the name of an SNI route, as {@link SniRoute} has it
     * @param target the destination's text, or the target's name
     */
    record SetWeight(
            String proxy, Optional<SourceRoute.Source> source, Optional<String> hostname, String target, int weight)
            implements Command {}

    record AddSniRoute(String proxy, SniRoute route) implements Command {}

    /** Takes the place of the route with the same name. */
    record ReplaceSniRoute(String proxy, SniRoute route) implements Command {}

    /** @param hostname as {@link SniRoute} has it */
    record RemoveSniRoute(String proxy, String hostname) implements Command {}

    /** @param hostname as {@link SniRoute} has it */
    record ReplaceSniTargets(String proxy, String hostname, Group group) implements Command {}

    /** Attaches the data path to interfaces that no listener names, or that it was detached from. */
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

    /** Whether flow events and per-flow totals are kept. */
    record EnableStatistics(boolean enabled) implements Command {}

    /** Limits new connections. A limit that is left out stays. */
    record LimitRates(RateLimits limits) implements Command {}

    /** Removes all limits of new connections. */
    record ClearRateLimits() implements Command {}

    /** Overrides the health checks of a target. If {@code healthy} is empty, the checks count again. */
    record ForceHealth(String proxy, Endpoint target, Optional<Boolean> healthy) implements Command {}

    /**
     * A target gets no new connections; the existing ones go on.
     *
     * @param proxy empty: in every proxy that has the target
     * @param timeout empty: as configured
     * @param connections on the target by proxy; the engine counts them itself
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

    /** @param proxy empty: in every proxy that has the target */
    record ForceCircuit(Optional<String> proxy, Endpoint target, CircuitAction action) implements Command {}

    /** What an operator may do to a circuit. */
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
     * Counters of the data path, which the engine reads at intervals.
     *
     * @param tallies of the targets
     * @param remaining connections of targets that are drained
     */
    record Counted(Map<Endpoint, Tally> tallies, Map<ProxyTarget, Long> remaining) implements Event {
        public Counted {
            tallies = Map.copyOf(tallies);
            remaining = Map.copyOf(remaining);
        }
    }

    /** An observation. It is never refused. Of several that wait, only the latest of each kind counts. */
    sealed interface Fact extends Event {
        /** This fact merged with an earlier one of the same kind that was not read yet. */
        default Fact after(Fact earlier) {
            return this;
        }
    }

    /** What was decided elsewhere or earlier. The peers are not told of the changes that it makes. */
    sealed interface ExternalFact extends Fact permits Restored, ClusterUpdate {}

    /**
     * What an earlier process knew. Comes before the first configuration.
     *
     * @param conditions with the results of this node's own checks as their health
     * @param overrides as in {@link State}
     * @param circuits the cluster's facts behind the conditions; hearing them again changes nothing
     * @param drains the same for drains
     * @param draining peers whose connections the drains waited for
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
     * @param index the kernel's; an interface that is created again has another one
     * @param networks of its addresses, if clients can come by it
     */
    record Link(int index, Set<Cidr> networks) {
        public Link(int index) {
            this(index, Set.of());
        }
    }

    /**
     * The interface by which each target's replies arrive, from the routing table: {@code lo} for a target on this host. Targets without
     * a route are absent.
     */
    record PathsChanged(Map<Endpoint, String> interfaces) implements Fact {
        public PathsChanged {
            interfaces = Map.copyOf(interfaces);
        }
    }

    /** Links, addresses, routes or neighbours have changed, even if the other facts about them are the same. */
    record NetworkChanged() implements Fact {}

    /**
     * Addresses of host names of routes and targets. Names that are absent keep theirs.
     *
     * @param former addresses that the names had before and may have again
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

    /** Failed checks of each target since the previous fact. */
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
