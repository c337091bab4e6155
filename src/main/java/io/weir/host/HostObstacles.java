package io.weir.host;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.host.Obstacles.Service;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Outage;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The settings of this host that stop the traffic of a configuration or of a running node, or let past it what should not be. */
public final class HostObstacles {

    private HostObstacles() {}

    /** The services, and the host as it is now. */
    private record Look(Obstacles host, List<Service> services, Map<Endpoint, String> paths) {

        static Look at(List<Service> services) {
            return new Look(
                    Obstacles.ofThisHost(), services, HostView.ofKernel().paths(targets(services)));
        }

        List<String> obstacles(Predicate<String> catchesReplies) {
            return host.of(services, paths, catchesReplies);
        }

        List<String> forwardingOff(Set<String> attached) {
            HostAddresses own = HostAddresses.read();
            Set<Family> families = targets(services).stream()
                    .map(Endpoint::address)
                    .filter(address -> !own.has(address))
                    .map(IpAddress::family)
                    .collect(Collectors.toSet());
            return Forwarding.ofThisHost().outages(attached, families).stream()
                    .map(Outage::text)
                    .toList();
        }

        /** A warning if clients reach targets past the listeners. */
        List<String> exposed(Settings settings) {
            return settings.guards().protectTargets()
                    ? List.of()
                    : host.exposedTargets().of(services, paths).stream().toList();
        }
    }

    /** Before a start. Host names are not looked up. */
    public static List<String> before(Desired desired) {
        Set<String> listening = new HashSet<>();
        desired.proxies().forEach(proxy -> listening.addAll(proxy.listen().interfaces()));
        Predicate<String> catchesReplies = name -> listening.contains(name)
                || desired.settings()
                        .replyInterfaces()
                        .map(names -> names.contains(name))
                        .orElse(true);
        Look look = Look.at(fixed(desired));
        return and(look.obstacles(catchesReplies), look.exposed(desired.settings()));
    }

    /** The lines of {@link #before} that stop no traffic. */
    public static List<String> exposures(Desired desired) {
        return Look.at(fixed(desired)).exposed(desired.settings());
    }

    /** Of a pinned data path. Host names are not looked up. */
    public static List<String> of(Desired desired, Set<String> attached) {
        Look look = Look.at(fixed(desired));
        return and(look.forwardingOff(attached), look.obstacles(attached::contains));
    }

    /** Of a node that runs, without those that are outages. Never fails. */
    public static List<String> of(Snapshot snapshot) {
        return found(snapshot, look -> look.obstacles(attached(snapshot)::contains));
    }

    /** Of a node that has just started: also what reaches its targets past the listeners. Never fails. */
    public static List<String> atStart(Snapshot snapshot) {
        return found(
                snapshot,
                look -> and(
                        look.obstacles(attached(snapshot)::contains),
                        look.exposed(snapshot.settings().orElse(Settings.DEFAULT))));
    }

    private static List<String> found(Snapshot snapshot, Function<Look, List<String>> finding) {
        try {
            return finding.apply(Look.at(services(snapshot)));
        } catch (RuntimeException failed) { // such as too many open files
            return List.of("cannot look for settings of this host that stop traffic: " + failed.getMessage());
        }
    }

    private static List<String> and(List<String> some, List<String> more) {
        return Stream.concat(some.stream(), more.stream()).toList();
    }

    private static Set<String> attached(Snapshot snapshot) {
        return snapshot.hooks().stream()
                .filter(hook -> hook.attached().isPresent())
                .map(HookStatus::interfaceName)
                .collect(Collectors.toSet());
    }

    private static List<Service> services(Snapshot snapshot) {
        return snapshot.proxies().stream()
                .map(status ->
                        new Service(status.proxy().listen(), status.endpoints().collect(Collectors.toSet())))
                .toList();
    }

    private static List<Service> fixed(Desired desired) {
        return desired.proxies().stream()
                .map(proxy -> new Service(proxy.listen(), fixedTargets(proxy)))
                .toList();
    }

    private static Set<Endpoint> targets(List<Service> services) {
        return services.stream().flatMap(service -> service.targets().stream()).collect(Collectors.toSet());
    }

    private static Set<Endpoint> fixedTargets(Proxy proxy) {
        return proxy.groups()
                .flatMap(group -> group.targets().stream())
                .flatMap(target -> target.destination() instanceof Destination.Fixed fixed
                        ? Stream.of(fixed.endpoint())
                        : Stream.of())
                .collect(Collectors.toSet());
    }
}
