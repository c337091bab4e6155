package io.weir.engine.facts;

import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Target;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Resolves configured targets to endpoints. A target with a host name has one endpoint for each of its addresses. */
public final class TargetEndpoints {

    private TargetEndpoints() {}

    /** Returns a target's endpoints, sorted so that all nodes agree on the order. Empty for an unresolved name. */
    public static List<Endpoint> endpoints(Target target, Observed observed) {
        return switch (target.destination()) {
            case Destination.Fixed fixed -> List.of(fixed.endpoint());
            case Destination.Named named
            when observed.sources().containsKey(named.host()) ->
                observed.listing(named).members().stream()
                        .map(Listing.Member::endpoint)
                        .toList();
            case Destination.Named named -> endpoints(named, observed.names());
        };
    }

    private static List<Endpoint> endpoints(Destination.Named named, Map<String, List<IpAddress>> addresses) {
        return addresses.getOrDefault(named.host(), List.of()).stream()
                .distinct()
                .sorted()
                .map(address -> new Endpoint(address, Optional.empty(), named.port()))
                .toList();
    }

    /** Returns a proxy's former endpoints, which DNS or service discovery no longer lists but may list again. */
    static Stream<Endpoint> former(Proxy proxy, Observed observed) {
        return observed.former().isEmpty() && observed.sources().isEmpty()
                ? Stream.of()
                : proxy.names()
                        .flatMap(named -> Stream.concat(
                                endpoints(named, observed.former()).stream(),
                                observed.listing(named).former().stream()));
    }

    public static Stream<Endpoint> endpoints(Proxy proxy, Observed observed) {
        return proxy.targets()
                .flatMap(target -> endpoints(target, observed).stream())
                .distinct();
    }

    static Stream<ProxyTarget> targets(Proxy proxy, Observed observed) {
        return endpoints(proxy, observed).map(endpoint -> new ProxyTarget(proxy.name(), endpoint));
    }

    /** Finds an endpoint among the targets of the named proxy, or of all proxies. */
    public static List<ProxyTarget> find(
            Desired desired, Optional<String> proxy, Endpoint endpoint, Observed observed) {
        return desired.proxies().stream()
                .filter(candidate -> proxy.isEmpty() || proxy.get().equals(candidate.name()))
                .filter(candidate -> endpoints(candidate, observed).anyMatch(endpoint::equals))
                .map(candidate -> new ProxyTarget(candidate.name(), endpoint))
                .toList();
    }
}
