package io.weir.node.operations;

import io.weir.api.Circuits;
import io.weir.api.Dns;
import io.weir.api.Drains;
import io.weir.api.Health;
import io.weir.api.Interfaces;
import io.weir.api.Operations;
import io.weir.api.Proxies;
import io.weir.api.RateLimiting;
import io.weir.api.Routes;
import io.weir.api.SniRoutes;
import io.weir.engine.Notice.WeightsNotice;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.RouteChange;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.StateFold;
import io.weir.engine.loop.Engine;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Subscription;
import io.weir.model.Target;
import io.weir.probe.NameStatus;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Implements the Java API for the local node. Each change sends a command to the engine and waits for the result. */
public class EngineOperations implements Operations {

    private final Engine engine;
    private final Probes probes;
    private final Commands commands;
    private final Consumer<Stream<String>> awaitInterfaces;

    public EngineOperations(Engine engine, Probes probes, Runnable store) {
        this(engine, probes, store, _ -> {});
    }

    /** @param awaitInterfaces waits until the engine has discovered the named interfaces; skips missing ones */
    public EngineOperations(Engine engine, Probes probes, Runnable store, Consumer<Stream<String>> awaitInterfaces) {
        this.awaitInterfaces = awaitInterfaces;
        this.engine = engine;
        this.probes = probes;
        this.commands = new Commands(engine, store);
    }

    protected EngineOperations(EngineOperations other) {
        this(other.engine, other.probes, other.commands.store(), other.awaitInterfaces);
    }

    /** A dry run of {@link #replace}: returns the resulting configuration, or throws RefusedException. */
    public Desired dryRun(Desired desired) {
        return simulate(resolve(names(desired)), replacement(desired));
    }

    /** Changes one weight atomically, so that a concurrent change of the same group is not lost. */
    public void setWeight(String proxy, Optional<Source> source, Optional<String> hostname, String target, int weight) {
        change(Stream.empty(), new Event.SetWeight(proxy, source, hostname, target, weight));
    }

    /** Allows unresolved host names in source routes. Such a route matches no client until its name resolves. */
    public void allowUnresolved(Set<String> hosts) {
        engine.report(withoutAddresses(hosts));
    }

    public Desired dryRunWithoutDns(Desired desired) {
        return simulate(withoutAddresses(names(desired).collect(Collectors.toSet())), replacement(desired));
    }

    private Event.Replace replacement(Desired desired) {
        awaitInterfaces.accept(desired.proxies().stream().flatMap(proxy -> proxy.listen().interfaces().stream()));
        return new Event.Replace(desired);
    }

    private Event.NamesResolved withoutAddresses(Set<String> hosts) {
        Set<String> known = engine.state().observed().names().keySet();
        return new Event.NamesResolved(hosts.stream()
                .filter(host -> !known.contains(host))
                .collect(Collectors.toMap(host -> host, _ -> List.of())));
    }

    private void change(Stream<String> hosts, Event.Command command) {
        submit(resolve(hosts), command);
    }

    /**
     * Executes a change of proxies, routes or rate limits. Subclasses override this method to intercept the change.
     *
     * @param names the DNS results for the command's host names; only subclasses need them
     */
    protected void submit(Event.NamesResolved names, Event.Command command) {
        commands.execute(command);
    }

    protected Desired simulate(Event.NamesResolved names, Event.Command command) {
        return StateFold.fold(StateFold.fold(engine.state(), names, engine.now()), command, engine.now())
                .desired()
                .orElseThrow();
    }

    @Override
    public void apply(Desired desired) {
        resolve(names(desired));
        commands.execute(new Event.Apply(desired));
    }

    /** Like {@link #apply}, but does not wait for the programs to be attached. Use it only with empty BPF maps. */
    public PendingApply applyUntilAttach(Desired desired) {
        resolve(names(desired));
        return PendingApply.submit(engine, desired);
    }

    @Override
    public void replace(Desired desired) {
        resolve(names(desired));
        commands.execute(replacement(desired));
    }

    @Override
    public Proxies proxies() {
        return new Proxies() {
            @Override
            public void add(Proxy proxy) {
                change(proxy.hosts(), new Event.AddProxy(proxy));
            }

            @Override
            public void remove(String name) {
                change(Stream.empty(), new Event.RemoveProxy(name));
            }

            @Override
            public void replaceTargets(String name, Group group) {
                change(names(group), new Event.ReplaceTargets(name, Optional.empty(), group));
            }

            @Override
            public List<ProxyStatus> list() {
                return engine.snapshot().proxies();
            }

            @Override
            public Optional<ProxyStatus> find(String name) {
                return engine.snapshot().proxy(name);
            }

            @Override
            public Subscription<WeightsNotice> subscribe(int capacity) {
                return engine.subscribe(capacity, WeightsNotice.class);
            }

            @Override
            public Subscription<List<RouteChange>> subscribeRoutes(int capacity) {
                return engine.subscribeRoutes(capacity);
            }
        };
    }

    @Override
    public Routes routes(String proxy) {
        return new Routes() {
            @Override
            public void add(SourceRoute route) {
                Stream<String> source =
                        route.source() instanceof Source.Host host ? Stream.of(host.name()) : Stream.of();
                change(Stream.concat(source, names(route.group())), new Event.AddRoute(proxy, route));
            }

            @Override
            public void remove(Source source) {
                change(Stream.empty(), new Event.RemoveRoute(proxy, source));
            }

            @Override
            public void replaceTargets(Source source, Group group) {
                change(names(group), new Event.ReplaceTargets(proxy, Optional.of(source), group));
            }

            @Override
            public List<RouteStatus> list() {
                return requireProxy(proxy).routes();
            }
        };
    }

    @Override
    public SniRoutes sniRoutes(String proxy) {
        return new SniRoutes() {
            @Override
            public void add(SniRoute route) {
                change(names(route.group()), new Event.AddSniRoute(proxy, route));
            }

            @Override
            public void replace(SniRoute route) {
                change(names(route.group()), new Event.ReplaceSniRoute(proxy, route));
            }

            @Override
            public void replaceTargets(String hostname, Group group) {
                change(names(group), new Event.ReplaceSniTargets(proxy, SniRoute.normalised(hostname), group));
            }

            @Override
            public void remove(String hostname) {
                change(Stream.empty(), new Event.RemoveSniRoute(proxy, SniRoute.normalised(hostname)));
            }

            @Override
            public List<SniRouteStatus> list() {
                return requireProxy(proxy).sniRoutes();
            }
        };
    }

    @Override
    public Interfaces interfaces() {
        return new Interfaces() {
            @Override
            public void attach(List<String> names) {
                awaitInterfaces.accept(names.stream());
                commands.executeAndStore(new Event.SetAttached(names, true));
            }

            @Override
            public void detach(List<String> names) {
                awaitInterfaces.accept(names.stream());
                commands.executeAndStore(new Event.SetAttached(names, false));
            }

            @Override
            public List<HookStatus> list() {
                return engine.snapshot().hooks();
            }
        };
    }

    @Override
    public Health health() {
        return new EngineHealth(engine, commands, probes);
    }

    @Override
    public Drains drains() {
        return new EngineDrains(engine, commands);
    }

    @Override
    public Circuits circuits() {
        return new EngineCircuits(engine, commands);
    }

    @Override
    public Dns dns() {
        return new Dns() {
            @Override
            public List<NameStatus> list() {
                return List.copyOf(probes.names());
            }

            @Override
            public List<NameStatus> of(String proxy) {
                Stream<Destination.Named> names = requireProxy(proxy).proxy().names();
                Set<String> hosts = names.map(Destination.Named::host).collect(Collectors.toSet());
                return list().stream()
                        .filter(name -> hosts.contains(name.host()))
                        .toList();
            }

            @Override
            public Optional<NameStatus> find(String host) {
                return list().stream().filter(name -> name.host().equals(host)).findFirst();
            }

            @Override
            public CompletionStage<NameStatus> resolveNow(String host) {
                return probes.resolveNow(host)
                        .orElseThrow(() ->
                                new RefusedException(Reason.UNRESOLVED_NAME, "no target has the name '" + host + "'"));
            }

            @Override
            public Subscription<NameStatus> subscribe(int capacity) {
                return probes.subscribe(capacity);
            }
        };
    }

    @Override
    public RateLimiting rateLimits() {
        return new RateLimiting() {
            @Override
            public RateLimits current() {
                return status().settings()
                        .map(settings -> settings.control().rateLimits())
                        .orElse(RateLimits.NONE);
            }

            @Override
            public void limitSources(Rate rate) {
                change(Stream.empty(), new Event.SetRateLimits(RateLimits.ofSources(rate)));
            }

            @Override
            public void limitTargets(Rate rate) {
                change(Stream.empty(), new Event.SetRateLimits(RateLimits.ofTargets(rate)));
            }

            @Override
            public void clear() {
                change(Stream.empty(), new Event.ClearRateLimits());
            }
        };
    }

    @Override
    public void enableStatistics(boolean enabled) {
        commands.execute(new Event.EnableStatistics(enabled));
    }

    @Override
    public void rebalance() {
        // Nothing to do: least-connections balancing already uses the current counts for every new connection.
    }

    @Override
    public Snapshot status() {
        return engine.snapshot();
    }

    @Override
    public void close() {
        engine.close();
    }

    /** Resolves names outside the engine's thread, so that slow DNS cannot block the engine. */
    private Event.NamesResolved resolve(Stream<String> hosts) {
        Map<String, CompletableFuture<List<IpAddress>>> answers = new HashMap<>();
        hosts.forEach(host -> answers.computeIfAbsent(
                host, _ -> CompletableFuture.supplyAsync(() -> probes.resolve(host), Thread::startVirtualThread)));
        Map<String, List<IpAddress>> addresses = new HashMap<>();
        answers.forEach((host, answer) -> addresses.put(host, List.copyOf(answer.join())));
        addresses.values().removeIf(List::isEmpty);
        Event.NamesResolved names = new Event.NamesResolved(addresses);
        if (!addresses.isEmpty()) {
            engine.report(names);
        }
        return names;
    }

    private static Stream<String> names(Desired desired) {
        return desired.proxies().stream().flatMap(Proxy::hosts);
    }

    private static Stream<String> names(Group group) {
        return group.targets().stream()
                .map(Target::destination)
                .flatMap(dest -> dest instanceof Destination.Named named ? Stream.of(named.host()) : Stream.of());
    }

    private ProxyStatus requireProxy(String proxy) {
        return engine.snapshot().proxy(proxy).orElseThrow(() -> RefusedException.unknownProxy(proxy));
    }
}
