package io.weir.engine.facts;

import io.weir.engine.Conditions;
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
import io.weir.policy.Sample;
import io.weir.policy.SharedFact;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** An input to the engine: a command or an observation that can change what the data path should do. */
public sealed interface Event {

    /** A request for a change, which the engine may refuse. */
    sealed interface Command extends Event {}

    /** Replaces the whole configuration. An operator's manual attach or detach of an interface stays in effect. */
    record Apply(Desired desired) implements Command {}

    /** Replaces the whole configuration, and restores the previous one if the kernel refuses any part. */
    record Replace(Desired desired) implements Command {}

    record AddProxy(Proxy proxy) implements Command {}

    /** Removes a proxy. Its established connections continue. */
    record RemoveProxy(String name) implements Command {}

    record AddRoute(String proxy, SourceRoute route) implements Command {}

    record RemoveRoute(String proxy, SourceRoute.Source source) implements Command {}

    /** An empty {@code route} means the proxy's default group. */
    record ReplaceTargets(String proxy, Optional<SourceRoute.Source> route, Group group) implements Command {}

    /**
     * Sets a target's weight. If {@code source} and {@code hostname} are empty, the proxy's default group is used.
     *
     * @param hostname the name of an SNI route, normalized as in {@link SniRoute}
     * @param target the target's name, or its destination as configured, such as {@code web1.example.com:80}
     */
    record SetWeight(
            String proxy, Optional<SourceRoute.Source> source, Optional<String> hostname, String target, int weight)
            implements Command {}

    record AddSniRoute(String proxy, SniRoute route) implements Command {}

    record ReplaceSniRoute(String proxy, SniRoute route) implements Command {}

    /** The caller must normalize the host name with {@link SniRoute#normalised}. */
    record RemoveSniRoute(String proxy, String hostname) implements Command {}

    /** The caller must normalize the host name with {@link SniRoute#normalised}. */
    record ReplaceSniTargets(String proxy, String hostname, Group group) implements Command {}

    /** Manually attaches or detaches interfaces. This overrides the configuration until the operator reverses it. */
    record SetAttached(List<String> interfaces, boolean attached) implements Command {
        public SetAttached {
            interfaces = List.copyOf(interfaces);
        }
    }

    /** Enables or disables flow events and per-flow totals. */
    record EnableStatistics(boolean enabled) implements Command {}

    /** Sets the given rate limits, and leaves the others unchanged. */
    record SetRateLimits(RateLimits limits) implements Command {}

    record ClearRateLimits() implements Command {}

    /** Overrides a target's health status. An empty Optional removes the override. */
    record ForceHealth(String proxy, Endpoint target, Optional<Boolean> healthy) implements Command {}

    /**
     * @param proxy the proxy; empty for every proxy that has the target
     * @param timeout the drain's timeout; empty for the configured one
     */
    record StartDrain(Optional<String> proxy, Endpoint target, Optional<Duration> timeout) implements Command {}

    record Undrain(Optional<String> proxy, Endpoint target) implements Command {}

    /** Replaces the temporary weights of a proxy that is being rebalanced. */
    record Steer(String proxy, Steering steering) implements Command {}

    /** An empty {@code proxy} means all proxies. */
    record ForceCircuit(Optional<String> proxy, Endpoint target, CircuitAction action) implements Command {}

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
     * @param samples the handshake counts since the previous reading, by proxy and target. A target with no
     *     handshakes may have no entry.
     * @param remaining the number of connections that each draining target still has
     */
    record CountersRead(
            Map<Endpoint, Tally> tallies, Map<ProxyTarget, Sample> samples, Map<ProxyTarget, Long> remaining)
            implements Event {
        public CountersRead {
            samples = Map.copyOf(samples);
            tallies = Map.copyOf(tallies);
            remaining = Map.copyOf(remaining);
        }
    }

    /**
     * An observation, such as a health check result. The engine never refuses these events. Its queue merges waiting
     * events of the same type into one.
     */
    sealed interface Fact extends Event {
        /**
         * Combines two queued events into one. By default, keeps only the newer event. Every implementation must be
         * associative.
         */
        default Fact mergeWith(Fact earlier) {
            return this;
        }
    }

    /** State from a peer or from disk. It is not sent on to peers. */
    sealed interface ExternalFact extends Fact permits Restored, ClusterUpdate {}

    /**
     * Restores the state that was saved before a restart. This event arrives before the first configuration.
     *
     * @param conditions the targets' runtime state, without the peers' health check results
     * @param overrides the interfaces that the operator attached (true) or detached (false)
     * @param circuits circuit breaker updates already applied from peers, kept so that none is applied twice
     * @param drains drain updates already applied from peers
     * @param drainPeers the peers whose connections must also end before a drain is complete
     */
    record Restored(
            Conditions conditions,
            Map<String, Boolean> overrides,
            Map<ProxyTarget, SharedFact.Circuit> circuits,
            Map<ProxyTarget, SharedFact.Drain> drains,
            Set<NodeId> drainPeers)
            implements ExternalFact {}

    record LinksChanged(Map<String, Link> links) implements Fact {
        public LinksChanged {
            links = Map.copyOf(links);
        }
    }

    /**
     * @param index the kernel's interface index, which changes if the interface is recreated
     * @param networks the subnets of the interface's addresses; empty if no client traffic can arrive on it
     */
    record Link(int index, Set<Cidr> networks) {
        public Link(int index) {
            this(index, Set.of());
        }
    }

    /**
     * Reports the interface on which each target's replies arrive, according to the routing table. The interface is
     * {@code lo} for a target on this host. Targets without a route are left out.
     */
    record PathsChanged(Map<Endpoint, String> interfaces) implements Fact {
        public PathsChanged {
            interfaces = Map.copyOf(interfaces);
        }
    }

    /** Signals any change of links, addresses, routes or neighbours. */
    record NetworkChanged() implements Fact {}

    /**
     * The DNS results for host names in routes and targets. Names that are not listed keep their addresses.
     *
     * @param former addresses that each name had earlier and that DNS may return again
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
        public Fact mergeWith(Fact earlier) {
            NamesResolved before = (NamesResolved) earlier;
            return new NamesResolved(
                    StateMaps.merged(before.addresses, addresses), StateMaps.merged(before.former, former));
        }
    }

    /** The targets that service discovery has found, keyed by their source, such as {@code file:web.json}. */
    record Discovered(Map<String, Listing> sources) implements Fact {}

    /** Asks the engine to add these targets to the BPF map, because connections replicated from a peer use them. */
    record ReplicasStored(Set<Endpoint> targets) implements Fact {

        public static final ReplicasStored NONE = new ReplicasStored(Set.of());

        public ReplicasStored {
            targets = Set.copyOf(targets);
        }

        @Override
        public ReplicasStored mergeWith(Fact earlier) {
            return new ReplicasStored(Stream.concat(((ReplicasStored) earlier).targets.stream(), targets.stream())
                    .distinct()
                    .limit(State.TARGET_CAPACITY)
                    .collect(Collectors.toSet()));
        }
    }

    /** Changed results of health checks. An empty value means that the target is no longer checked. */
    record HealthChanged(Map<ProxyTarget, Optional<Result>> targets) implements Fact {

        /**
         * @param error the message of the last failed check, or empty. If the status is UNKNOWN, it says why the check
         *     could not run
         * @param isLocalFault whether the check failed because this host has no route or link to the target. Such a
         *     failure says nothing about the target, so it is not sent to peers
         */
        public record Result(HealthTrack.Status status, String error, boolean isLocalFault) {

            public Result(HealthTrack.Status status, String error) {
                this(status, error, false);
            }
        }

        public HealthChanged {
            targets = Map.copyOf(targets);
        }

        @Override
        public Fact mergeWith(Fact earlier) {
            return new HealthChanged(StateMaps.merged(((HealthChanged) earlier).targets, targets));
        }
    }

    /** The number of failed checks since the previous event of this kind, for each target with a circuit breaker. */
    record ChecksFailed(Map<ProxyTarget, Long> targets) implements Fact {
        public ChecksFailed {
            targets = Map.copyOf(targets);
        }

        @Override
        public Fact mergeWith(Fact earlier) {
            Map<ProxyTarget, Long> totals = new HashMap<>(((ChecksFailed) earlier).targets);
            targets.forEach((target, failures) -> totals.merge(target, failures, Long::sum));
            return new ChecksFailed(totals);
        }
    }
}
