package io.weir.cli.doctor;

import static io.weir.node.host.Finding.problem;

import io.weir.linux.net.Neighbours;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.node.host.Finding;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A target that {@code weir doctor} tests.
 *
 * @param configured the target as configured, possibly without a port
 * @param endpoint the address and port to connect to
 */
record Backend(Endpoint configured, Endpoint endpoint, Proxy proxy) {

    /** Returns the targets that are configured by IP address, without duplicates. */
    static List<Backend> of(Desired desired) {
        Map<Endpoint, Backend> backends = new TreeMap<>();
        for (Backend backend : ofEachProxy(desired).toList()) {
            backends.merge(backend.endpoint, backend, (first, next) -> first.hasTcp() ? first : next);
        }
        return List.copyOf(backends.values());
    }

    /** Returns the backends of all proxies. Unlike {@link #of(Desired)}, this method keeps duplicates. */
    static Stream<Backend> ofEachProxy(Desired desired) {
        return desired.proxies().stream()
                .flatMap(proxy -> proxy.targets().flatMap(target -> of(target, proxy, desired.settings())));
    }

    private static Stream<Backend> of(Target target, Proxy proxy, Settings settings) {
        if (!(target.destination() instanceof Destination.Fixed(Endpoint endpoint))) {
            return Stream.of();
        }
        HealthCheck check = target.healthCheck().orElse(proxy.healthDefaults(settings));
        int port = proxy.listen().port();
        return Stream.of(new Backend(endpoint, endpoint.orPort(check.port().orElse(port)), proxy));
    }

    IpAddress address() {
        return endpoint.address();
    }

    boolean hasTcp() {
        return proxy.listen().protocols().contains(Protocol.TCP);
    }

    /** Reports a problem if the backend's MAC address is unresolved. Call this after sending the backend a packet. */
    Optional<Finding> checkNeighbour() {
        try (Neighbours neighbours = new Neighbours()) {
            return neighbours.isUnresolved(endpoint.address().bytes())
                    ? Optional.of(problem(this + " does not answer "
                            + (endpoint.address().family() == Family.V4 ? "ARP" : "neighbour discovery")
                            + ": start its host, or check its address, cable and VLAN"))
                    : Optional.empty();
        }
    }

    @Override
    public String toString() {
        return "the backend " + endpoint + " of " + proxy.name();
    }
}
