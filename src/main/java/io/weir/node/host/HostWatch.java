package io.weir.node.host;

import io.weir.dataplane.host.Sysctls;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.loop.Engine;
import io.weir.linux.net.NetworkChanges;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Interrupts;
import io.weir.model.IpAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports to the engine which interfaces exist and which interface leads to each target. It reports at startup, when
 * the targets change, and when the kernel announces a change of links, addresses, routes or neighbours. No other class
 * listens for network changes.
 */
public final class HostWatch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(HostWatch.class);

    /**
     * How often to check for new targets.
     *
     * <p>A new target's replies may arrive on an interface that Weir is not attached to yet. Attaching a little late is
     * harmless, because Weir also translates replies as they leave the client-facing interface.
     */
    private static final int TARGET_POLL_SECONDS = 1;

    /** Interfaces are also polled, because the kernel sends no event when another tool attaches an XDP program. */
    private static final int INTERFACE_POLL_SECONDS = 30;

    /** Network changes come in bursts, so all changes within this many milliseconds are handled together. */
    private static final int DEBOUNCE_MS = 100;

    /** How long a configuration change waits for the engine to learn of a new interface. */
    private static final Duration NEW_INTERFACE_TIMEOUT = Duration.ofSeconds(3);

    private final Engine engine;
    private final HostView host;
    private final Consumer<Set<Endpoint>> onReport;
    private final NetworkChanges changes = new NetworkChanges(NetworkChanges.ALL);
    private final NetworkChanges addressChanges = new NetworkChanges(NetworkChanges.ADDRESSES);
    private final NetworkChanges ipv6AddressChanges = new NetworkChanges(NetworkChanges.IPV6_ADDRESSES);
    private final NetworkChanges routeChanges = new NetworkChanges(NetworkChanges.LINKS_AND_ROUTES);
    private final Scheduler scheduler = new Scheduler();
    private volatile Set<Endpoint> reportedTargets = Set.of();
    private volatile Map<IpAddress, Set<IpAddress>> reportedServers = Map.of();
    private volatile boolean mustRetry;
    private Map<Integer, Endpoint> polledTargets = Map.of();
    private int pollCount;

    /** @param onReport receives the current targets after each report to the engine; must not block */
    public HostWatch(Engine engine, HostView host, Consumer<Set<Endpoint>> onReport) {
        this.engine = engine;
        this.host = host;
        this.onReport = onReport;
    }

    /** Reports the current routes to the targets, then watches for changes. */
    public HostWatch start(Set<Endpoint> targets) {
        try {
            report(targets);
        } catch (RuntimeException e) {
            close();
            throw e;
        }
        watch("network", Duration.ofMillis(DEBOUNCE_MS), changes, () -> {
            engine.report(new Event.NetworkChanged());
            reportAll();
        });
        scheduler.every("targets", Duration.ofSeconds(TARGET_POLL_SECONDS), this::pollTargets);
        return this;
    }

    /**
     * Runs {@code task} immediately when a host address is added or removed. Any delay would keep {@code :local}
     * listeners from serving a new address.
     */
    public HostWatch onAddressChange(Runnable task) {
        return watch("addresses", Duration.ofNanos(1), addressChanges, task);
    }

    /** Like {@link #onAddressChange}, for IPv6 only. Uses a separate thread, so a slow task delays no other. */
    public HostWatch onIpv6AddressChange(Runnable task) {
        return watch("ipv6-addresses", Duration.ofNanos(1), ipv6AddressChanges, task);
    }

    public HostWatch onRouteChange(Runnable task) {
        return watch("routes", Duration.ofMillis(500), routeChanges, task);
    }

    /**
     * Waits until the engine knows the named interfaces. Ignores names that do not exist. Without the wait, the engine
     * could refuse a listener on an interface that a script has just created.
     */
    public void awaitInterfaces(Stream<String> names) {
        Set<String> unknown = names.filter(name -> !isKnown(name)).collect(Collectors.toCollection(HashSet::new));
        if (unknown.isEmpty()) {
            return;
        }
        unknown.retainAll(host.interfaces().keySet());
        long deadline = System.nanoTime() + NEW_INTERFACE_TIMEOUT.toNanos();
        Interrupts.await(() -> {
            Snapshot seen = engine.snapshot();
            while (!unknown.stream().allMatch(this::isKnown) && !engine.isClosed() && System.nanoTime() < deadline) {
                seen = engine.awaitAfter(seen.generation(), Duration.ofMillis(DEBOUNCE_MS));
            }
        });
    }

    private boolean isKnown(String interfaceName) {
        return engine.state().links().orElse(Map.of()).containsKey(interfaceName);
    }

    private HostWatch watch(String name, Duration pause, NetworkChanges events, Runnable task) {
        scheduler.every(name, pause, () -> {
            if (events.await()) {
                task.run();
            }
        });
        return this;
    }

    /** Reports interfaces and routes to the engine. Failures, such as a vanished interface, are retried later. */
    private synchronized void reportAll() {
        try {
            mustRetry = false;
            report(targets());
        } catch (RuntimeException e) {
            mustRetry = true;
            LOG.warn("cannot read interfaces and routes after a network change, trying again: {}", e.toString());
        }
    }

    private void pollTargets() {
        pollCount++;
        Map<Integer, Endpoint> before = polledTargets;
        // Comparing all targets is slow, so skip that if the engine returns the same map object as last time.
        polledTargets = engine.snapshot().targets();
        if (mustRetry
                || pollCount % INTERFACE_POLL_SECONDS == 0
                || (polledTargets != before && !targets().equals(reportedTargets))
                || !ServerMacs.servers(engine.snapshot()).equals(reportedServers)) {
            reportAll();
        }
    }

    private void report(Set<Endpoint> targets) {
        Map<String, Event.Link> links = new HashMap<>();
        Map<String, Set<Cidr>> networks = host.networks();
        host.interfaces()
                .forEach((name, index) ->
                        links.put(name, new Event.Link(index, networks.getOrDefault(name, Set.of()))));
        engine.report(new Event.LinksChanged(links));
        engine.report(new Event.PathsChanged(replyPaths(targets)));
        reportedTargets = targets;
        reportedServers = ServerMacs.servers(engine.snapshot());
        onReport.accept(targets);
    }

    /** Returns the interface on which each target's replies arrive. */
    private Map<Endpoint, String> replyPaths(Set<Endpoint> targets) {
        Map<Endpoint, String> paths = new HashMap<>(host.paths(targets));
        Set<IpAddress> local = host.addresses();
        for (Endpoint target : targets) {
            if (local.contains(target.address()) && !target.address().isLoopback()) {
                // A local target replies through lo. Weir must attach there to translate the replies of flows that it
                // has taken over from a peer.
                paths.putIfAbsent(target, Sysctls.LOOPBACK);
            }
        }
        return paths;
    }

    private Set<Endpoint> targets() {
        Snapshot snapshot = engine.snapshot();
        return snapshot.settings().isEmpty()
                ? reportedTargets
                : Set.copyOf(snapshot.targets().values());
    }

    @Override
    public void close() {
        List<NetworkChanges> sockets = List.of(changes, addressChanges, ipv6AddressChanges, routeChanges);
        sockets.forEach(NetworkChanges::close);
        scheduler.close();
        sockets.forEach(NetworkChanges::release);
    }
}
