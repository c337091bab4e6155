package io.weir.cli.doctor;

import static io.weir.node.host.Finding.problem;

import io.weir.linux.net.Neighbours;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Target;
import io.weir.node.host.Finding;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A target, with the address and port to which {@code weir doctor} connects. */
record Backend(Endpoint endpoint, Proxy proxy) {

    /** Returns the targets that are configured by IP address, without duplicates. */
    static List<Backend> of(Desired desired) {
        return desired.proxies().stream()
                .flatMap(proxy -> proxy.targets()
                        .flatMap(target -> target.destination() instanceof Destination.Fixed fixed
                                ? Stream.of(new Backend(fixed.endpoint().orPort(checkedPort(target, proxy)), proxy))
                                : Stream.<Backend>of()))
                .collect(Collectors.toMap(
                        Backend::endpoint, backend -> backend, (first, again) -> first.hasTcp() ? first : again))
                .values()
                .stream()
                .sorted(Comparator.comparing(Backend::endpoint))
                .toList();
    }

    /** The port to test for a target that has no port of its own. */
    private static int checkedPort(Target target, Proxy proxy) {
        return target.healthCheck()
                .flatMap(HealthCheck::port)
                .orElse(proxy.listen().port());
    }

    boolean hasTcp() {
        return proxy.listen().protocols().contains(Protocol.TCP);
    }

    /** Reports this backend if its MAC address is unresolved. First send the backend a packet, to trigger ARP. */
    Optional<Finding> unresolved() {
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
