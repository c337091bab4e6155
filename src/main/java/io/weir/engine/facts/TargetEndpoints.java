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

/** Endpoints of targets: one for an address, one for each address of a host name. */
public final class TargetEndpoints {

    private TargetEndpoints() {}

    /** A target's endpoints, sorted so that all nodes have the same order. Empty while its host name is unresolved. */
    public static List<Endpoint> endpoints(Target target, Observed observed) {
        return switch (target.destination()) {
            case Destination.Fixed fixed -> List.of(fixed.endpoint());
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

    /** The former endpoints of a proxy's host names, which DNS may return again. */
    static Stream<Endpoint> former(Proxy proxy, Observed observed) {
        return observed.former().isEmpty()
                ? Stream.of()
                : proxy.groups()
                        .flatMap(group -> group.targets().stream())
                        .flatMap(target -> target.destination() instanceof Destination.Named named
                                ? endpoints(named, observed.former()).stream()
                                : Stream.of());
    }

    /** The distinct endpoints of all of a proxy's groups. */
    public static Stream<Endpoint> endpoints(Proxy proxy, Observed observed) {
        return proxy.groups()
                .flatMap(group -> group.targets().stream())
                .flatMap(target -> endpoints(target, observed).stream())
                .distinct();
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
