package io.weir.node.checks;

import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.loop.Engine;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Destination.Named;
import io.weir.model.Endpoint;
import io.weir.model.Feed;
import io.weir.model.Heap;
import io.weir.model.HeapNeed.AddressRoom;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SourceRoute.Source;
import io.weir.model.TargetSource;
import io.weir.node.discovery.Discovery;
import io.weir.probe.NameResolver;
import io.weir.probe.NameStatus;
import io.weir.probe.NameWatch;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Resolves the host names of the configured targets periodically, and reports their addresses to the engine. */
final class NameLookups implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(NameLookups.class);

    private final Engine engine;
    private final NameResolver resolver;
    private final Discovery discovery;
    final NameWatch watch;
    final Feed<NameStatus> results = new Feed<>();
    private Object hostsFileVersion;

    NameLookups(Engine engine, NameResolver resolver, Optional<Path> dnsCache, Discovery discovery) {
        this.discovery = discovery;
        this.engine = engine;
        this.resolver = resolver;
        this.watch = new NameWatch(this::report, resolver, dnsCache);
        this.hostsFileVersion = resolver.hostsFileVersion();
    }

    /**
     * Resolves the configuration's host names at startup, and waits for the results.
     *
     * @param optionalHosts host names that may stay unresolved at this start, even if they are normally required
     * @throws RefusedException if neither DNS nor the cache file has an address for a required name
     */
    void start(Desired desired, Set<String> optionalHosts) {
        watch.start().setHeapBudget(AddressRoom.of(desired, Heap.LIMIT));
        watch.cacheExternal(desired.proxies().stream()
                .flatMap(proxy -> proxy.sourceRoutes().stream())
                .flatMap(route -> route.source() instanceof Source.Host host ? Stream.of(host.name()) : Stream.of())
                .distinct()
                .collect(Collectors.toMap(host -> host, _ -> List.of())));
        Map<String, Duration> hosts = refreshIntervals(desired);
        watch.setNames(hosts);
        Set<String> required =
                desired.proxies().stream().flatMap(Proxy::requiredHosts).collect(Collectors.toSet());
        Map<String, String> unresolved = new TreeMap<>(discovery.start(desired));
        // An unreadable target file must not prevent the start, because the program that writes it may start later.
        unresolved
                .keySet()
                .removeIf(source -> TargetSource.parse(source).orElseThrow().kind() == TargetSource.Kind.FILE);
        for (String host : new TreeSet<>(hosts.keySet())) {
            NameStatus name = watch.firstLookup(host).orElseThrow().join();
            String error = name.lastError().orElse("it was not looked up");
            if (name.isUnresolved()) {
                unresolved.put(host, "no address is known for the target " + host + ": " + error);
            } else if (name.lastError().isPresent()) {
                LOG.warn("{}: {}; its last addresses are used: {}", host, error, name.addresses());
            }
        }
        unresolved.forEach((host, error) -> {
            if (!required.contains(host)) {
                LOG.warn("{}; the target is optional, so the node starts and retries the lookup", error);
            }
        });
        unresolved.keySet().retainAll(required);
        unresolved.keySet().removeAll(optionalHosts);
        if (!unresolved.isEmpty()) {
            throw RefusedException.unresolved(unresolved);
        }
    }

    /** Updates the host names to watch and the DNS cache after a configuration change. */
    void update(Snapshot snapshot) {
        Desired desired = snapshot.desired().orElseThrow();
        Map<String, Duration> hosts = refreshIntervals(desired);
        discovery.configure(desired);
        watch.setHeapBudget(hosts.isEmpty() ? AddressRoom.UNLIMITED : AddressRoom.of(desired, Heap.LIMIT));
        watch.setNames(hosts);
        Map<String, List<IpAddress>> sources = new HashMap<>();
        snapshot.proxies().stream().flatMap(status -> status.routes().stream()).forEach(route -> {
            if (route.route().source() instanceof Source.Host host) {
                List<Cidr> prefixes = route.prefixes();
                sources.put(host.name(), prefixes.stream().map(Cidr::address).toList());
            }
        });
        watch.cacheExternal(sources);
    }

    private static Map<String, Duration> refreshIntervals(Desired desired) {
        return desired.proxies().stream()
                .flatMap(Proxy::names)
                .filter(name -> TargetSource.of(name).isEmpty())
                .collect(Collectors.toMap(Named::host, Named::refresh, BinaryOperator.minBy(Duration::compareTo)));
    }

    /** Reports the addresses of a host name, whether they came from DNS or from the cache file. */
    private void report(NameStatus name) {
        // Report cached addresses even after a failed lookup, because the engine does not read the cache itself.
        if (!name.isUnresolved()) {
            engine.report(
                    new Event.NamesResolved(Map.of(name.host(), name.addresses()), Map.of(name.host(), name.former())));
        }
        results.tell(name);
    }

    void resolveIfHostsFileChanged() {
        Object current = resolver.hostsFileVersion();
        if (!current.equals(hostsFileVersion)) {
            hostsFileVersion = current;
            watch.statuses().keySet().forEach(watch::resolveNow);
        }
    }

    Set<ProxyTarget> recentTargets(List<ProxyStatus> proxies) {
        if (watch.statuses().isEmpty()) {
            return Set.of();
        }
        Set<ProxyTarget> recent = new HashSet<>();
        for (ProxyStatus status : proxies) {
            Proxy proxy = status.proxy();
            proxy.names()
                    .forEach(named -> watch.status(named.host()).stream()
                            .flatMap(name -> Stream.concat(name.addresses().stream(), name.former().stream()))
                            .map(address -> new Endpoint(address, Optional.empty(), named.port()))
                            .forEach(endpoint -> recent.add(new ProxyTarget(proxy.name(), endpoint))));
        }
        return recent;
    }

    /**
     * Returns the addresses of a host name. A "srv:" or "file:" name is passed to service discovery instead, and the
     * returned list is empty.
     */
    List<IpAddress> resolve(String host) {
        if (TargetSource.parse(host).isPresent()) {
            discovery.load(List.of(host));
            return List.of();
        }
        List<IpAddress> known = watch.status(host).map(NameStatus::addresses).orElse(List.of());
        if (!known.isEmpty()) {
            return known;
        }
        List<IpAddress> resolved = resolver.resolve(host).join().addresses();
        List<IpAddress> cached = watch.cachedExternal(host);
        if (resolved.isEmpty() && !cached.isEmpty()) {
            LOG.warn("{}: the lookup found no address; its last addresses are used: {}", host, cached);
            return cached;
        }
        return resolved;
    }

    Set<String> unresolved(Set<String> hosts) {
        Map<String, CompletableFuture<NameResolver.Answer>> lookups = new HashMap<>();
        for (String host : hosts) {
            if (TargetSource.parse(host).isEmpty()
                    && watch.status(host).map(NameStatus::isUnresolved).orElse(true)
                    && watch.cachedExternal(host).isEmpty()) {
                lookups.put(host, resolver.resolve(host));
            }
        }
        lookups.values().removeIf(lookup -> !lookup.join().addresses().isEmpty());
        return Stream.concat(lookups.keySet().stream(), discovery.load(hosts).keySet().stream())
                .collect(Collectors.toUnmodifiableSet());
    }

    @Override
    public void close() {
        watch.close();
        discovery.close();
    }
}
