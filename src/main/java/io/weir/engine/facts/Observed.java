package io.weir.engine.facts;

import io.weir.model.Cidr;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The observed state of the host and its network.
 *
 * @param paths the interface that leads to each target
 * @param former the old addresses of each DNS name. They keep their health and drain state in case they return
 * @param sources the discovered targets, keyed by their source, such as {@code file:web.json}
 */
public record Observed(
        Optional<Map<String, Event.Link>> links,
        Optional<Map<Endpoint, String>> paths,
        Map<String, List<IpAddress>> names,
        Map<String, List<IpAddress>> former,
        Map<String, Listing> sources) {

    public static final Observed EMPTY = new Observed(Optional.empty(), Optional.empty(), Map.of(), Map.of(), Map.of());

    public Observed {
        names = Map.copyOf(names);
        former = Map.copyOf(former);
        sources = Map.copyOf(sources);
    }

    public Observed withLinks(Map<String, Event.Link> updated) {
        return new Observed(Optional.of(updated), paths, names, former, sources);
    }

    Observed withPaths(Map<Endpoint, String> updated) {
        return new Observed(links, Optional.of(updated), names, former, sources);
    }

    Observed withSources(Map<String, Listing> updated) {
        return new Observed(links, paths, names, former, updated);
    }

    public Listing listing(Destination destination) {
        return destination instanceof Destination.Named named
                ? sources.getOrDefault(named.host(), Listing.EMPTY)
                : Listing.EMPTY;
    }

    /** Returns a target's endpoints, sorted so that all nodes agree. Empty for an unresolved host name. */
    public List<Endpoint> endpoints(Target target) {
        return switch (target.destination()) {
            case Destination.Fixed fixed -> List.of(fixed.endpoint());
            case Destination.Named named
            when sources.containsKey(named.host()) ->
                listing(named).members().stream().map(Listing.Member::endpoint).toList();
            case Destination.Named named -> endpoints(named, names).toList();
        };
    }

    private static Stream<Endpoint> endpoints(Destination.Named named, Map<String, List<IpAddress>> addresses) {
        return addresses.getOrDefault(named.host(), List.of()).stream()
                .distinct()
                .sorted()
                .map(address -> new Endpoint(address, Optional.empty(), named.port()));
    }

    public Stream<Endpoint> endpoints(Proxy proxy) {
        return proxy.targets().flatMap(target -> endpoints(target).stream()).distinct();
    }

    Stream<ProxyTarget> targets(Proxy proxy) {
        return endpoints(proxy).map(endpoint -> new ProxyTarget(proxy.name(), endpoint));
    }

    Stream<Endpoint> formerEndpoints(Proxy proxy) {
        return former.isEmpty() && sources.isEmpty()
                ? Stream.of()
                : proxy.names()
                        .flatMap(name -> Stream.concat(endpoints(name, former), listing(name).former().stream()));
    }

    public Observed withNames(Map<String, List<IpAddress>> added) {
        return withNames(added, Map.of());
    }

    /** Returns this same instance if nothing changes, because callers compare by identity. */
    public Observed withNames(Map<String, List<IpAddress>> added, Map<String, List<IpAddress>> addedFormer) {
        Map<String, List<IpAddress>> allNames = merged(names, added);
        Map<String, List<IpAddress>> allFormer = merged(former, addedFormer);
        return allNames == names && allFormer == former
                ? this
                : new Observed(links, paths, allNames, allFormer, sources);
    }

    private static Map<String, List<IpAddress>> merged(
            Map<String, List<IpAddress>> before, Map<String, List<IpAddress>> added) {
        return before.entrySet().containsAll(added.entrySet()) ? before : StateMaps.merged(before, added);
    }

    public List<String> interfaces(Proxy proxy) {
        if (!proxy.listen().interfaces().isEmpty()) {
            return proxy.withLoopback(proxy.listen().interfaces());
        }
        Map<String, Set<Cidr>> networks = new HashMap<>();
        links.orElse(Map.of()).forEach((name, link) -> networks.put(name, link.networks()));
        return proxy.withLoopback(proxy.listen().interfacesAmong(networks));
    }

    public List<Cidr> prefixes(Source source) {
        return switch (source) {
            case Source.Prefix prefix -> List.of(prefix.cidr());
            case Source.Host host ->
                names.getOrDefault(host.name(), List.of()).stream()
                        .distinct()
                        .map(Cidr::of)
                        .toList();
        };
    }
}
