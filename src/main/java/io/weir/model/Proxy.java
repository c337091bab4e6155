package io.weir.model;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A listener with its targets.
 *
 * @param name unique, 1 to 64 of {@code [A-Za-z0-9._-]}
 * @param listen which connections it accepts
 * @param defaultGroup the targets for clients without a matching route
 * @param sourceRoutes other targets by the client's address; the most specific route wins
 * @param sniRoutes other targets by the TLS server name; they win over source routes
 * @param sessionPersistence whether the client's address alone chooses the target of the default group
 * @param circuitBreaker its own circuit breaker; empty for that of the settings
 * @param whenNoTarget what becomes of connections that no target can take
 */
public record Proxy(
        String name,
        Listen listen,
        Group defaultGroup,
        List<SourceRoute> sourceRoutes,
        List<SniRoute> sniRoutes,
        boolean sessionPersistence,
        Optional<CircuitBreaker> circuitBreaker,
        WhenNoTarget whenNoTarget) {

    public Proxy {
        sourceRoutes = List.copyOf(sourceRoutes);
        sniRoutes = List.copyOf(sniRoutes);
        if (!name.matches("[A-Za-z0-9._-]{1,64}")) {
            throw new IllegalArgumentException("a proxy's name is 1 to 64 of [A-Za-z0-9._-], not '" + name + "'");
        }
    }

    /** A proxy that drops connections which no target can take. */
    public Proxy(
            String name,
            Listen listen,
            Group defaultGroup,
            List<SourceRoute> sourceRoutes,
            List<SniRoute> sniRoutes,
            boolean sessionPersistence,
            Optional<CircuitBreaker> circuitBreaker) {
        this(
                name,
                listen,
                defaultGroup,
                sourceRoutes,
                sniRoutes,
                sessionPersistence,
                circuitBreaker,
                WhenNoTarget.DROP);
    }

    public Proxy withDefaultGroup(Group group) {
        return new Proxy(
                name, listen, group, sourceRoutes, sniRoutes, sessionPersistence, circuitBreaker, whenNoTarget);
    }

    public Proxy withSourceRoutes(List<SourceRoute> routes) {
        return new Proxy(
                name, listen, defaultGroup, routes, sniRoutes, sessionPersistence, circuitBreaker, whenNoTarget);
    }

    public Proxy withSniRoutes(List<SniRoute> routes) {
        return new Proxy(
                name, listen, defaultGroup, sourceRoutes, routes, sessionPersistence, circuitBreaker, whenNoTarget);
    }

    public Proxy with(WhenNoTarget action) {
        return new Proxy(
                name, listen, defaultGroup, sourceRoutes, sniRoutes, sessionPersistence, circuitBreaker, action);
    }

    /** The default group and those of the source routes and SNI routes. */
    public Stream<Group> groups() {
        return Stream.concat(
                Stream.of(defaultGroup),
                Stream.concat(
                        sourceRoutes.stream().map(SourceRoute::group),
                        sniRoutes.stream().map(SniRoute::group)));
    }

    /** Whether any target gets the port that the client asked for. */
    public boolean hasTargetsWithoutPort() {
        return listen.hasPorts()
                && groups().flatMap(group -> group.targets().stream())
                        .anyMatch(target -> target.destination().port() == 0);
    }

    /** The host names of targets and of source routes. */
    public Stream<String> hosts() {
        return Stream.concat(
                names().map(Destination.Named::host),
                sourceRoutes.stream()
                        .flatMap(route -> route.source() instanceof SourceRoute.Source.Host host
                                ? Stream.of(host.name())
                                : Stream.of()));
    }

    /** The host names of targets with their ports; a name can occur several times. */
    public Stream<Destination.Named> names() {
        return groups().flatMap(group -> group.targets().stream())
                .flatMap(target ->
                        target.destination() instanceof Destination.Named named ? Stream.of(named) : Stream.of());
    }
}
