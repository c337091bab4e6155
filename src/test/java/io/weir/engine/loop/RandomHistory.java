// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.RouteKey;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.image.ServiceOptions;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/**
 * Applies random events to an engine, and independently computes the targets that a connection may be sent to.
 * After every write, it checks that the data path selects only those targets.
 */
final class RandomHistory {
    final EngineFixture fixture = new EngineFixture();
    private final boolean failWrites;
    private final Map<String, Proxy> desiredProxies = new HashMap<>();
    private final Set<String> presentInterfaces = new HashSet<>(RandomProxies.INTERFACES);
    private final Random faultRandom = new Random(1);
    private int nextIfindex = 2;
    private final Map<String, Integer> ifindexes = new HashMap<>();
    /**
     * The valid targets of each listener and route. A removed target remains valid until the BPF maps are fully
     * updated.
     */
    private final Map<Object, Set<Endpoint>> allowedTargets = new HashMap<>();

    RandomHistory(boolean failWrites) {
        this.failWrites = failWrites;
        fixture.dataplane.afterWrite = this::assertNoWrongTarget;
        restart();
    }

    void restart() {
        fixture.restart();
        reportLinks();
        fixture.report(new Event.PathsChanged(Map.of()));
        fixture.submit(new Event.Apply(desired()));
    }

    private Desired desired() {
        List<Proxy> proxies = desiredProxies.keySet().stream()
                .sorted()
                .map(desiredProxies::get)
                .toList();
        return new Desired(proxies, Settings.DEFAULT);
    }

    void applyRandomEvent(int seed) {
        Random random = new Random(seed);
        chooseFaults(random);
        String name = "proxy" + random.nextInt(5);
        switch (random.nextInt(11)) {
            case 0, 1 -> put(RandomProxies.proxy(name, random), random);
            case 2 -> remove(name);
            case 3, 4 -> replaceTargets(name, random);
            case 5 -> toggleRoute(name, random);
            case 6 -> toggleInterface(RandomProxies.INTERFACES.get(random.nextInt(RandomProxies.INTERFACES.size())));
            case 7 -> {
                fixture.flows.put(random.nextInt(1, 12), (long) random.nextInt(2));
                fixture.advance(random.nextInt(90_000));
            }
            case 8, 9 -> changeSniRoute(name, random);
            default -> {
                if (random.nextInt(4) == 0) {
                    restart();
                } else {
                    fixture.advance(random.nextInt(3_000));
                }
            }
        }
    }

    private void chooseFaults(Random random) {
        int kind = failWrites ? random.nextInt(4) : 0;
        fixture.dataplane.failsWrite = write -> kind == 1 && faultRandom.nextInt(6) == 0;
        fixture.dataplane.failsAfterWrite = write -> kind == 2 && faultRandom.nextInt(6) == 0;
        fixture.dataplane.unreadable = kind == 3 && faultRandom.nextInt(3) == 0;
    }

    /** Adds or replaces a proxy. A new proxy is added with either {@code Apply} or {@code AddProxy}, at random. */
    private void put(Proxy proxy, Random random) {
        Proxy before = desiredProxies.put(proxy.name(), proxy);
        allowConfiguredTargets();
        if (before == null && random.nextBoolean()) {
            submit(new Event.AddProxy(proxy), () -> desiredProxies.remove(proxy.name()));
        } else {
            submit(new Event.Apply(desired()), () -> restoreProxy(proxy.name(), before));
        }
    }

    private void restoreProxy(String name, Proxy before) {
        if (before == null) {
            desiredProxies.remove(name);
        } else {
            desiredProxies.put(name, before);
        }
    }

    private void remove(String name) {
        Proxy before = desiredProxies.remove(name);
        if (before != null) {
            submit(new Event.RemoveProxy(name), () -> desiredProxies.put(name, before));
        }
    }

    private void replaceTargets(String name, Random random) {
        Proxy before = desiredProxies.get(name);
        if (before != null) {
            Group group = RandomProxies.group(random);
            desiredProxies.put(name, before.withDefaultGroup(group));
            allowConfiguredTargets();
            submit(new Event.ReplaceTargets(name, Optional.empty(), group), () -> desiredProxies.put(name, before));
        }
    }

    private void toggleRoute(String name, Random random) {
        Proxy before = desiredProxies.get(name);
        if (before == null) {
            return;
        }
        Source source = new Source.Prefix(Cidr.parse("192.168." + random.nextInt(3) + ".0/24"));
        List<SourceRoute> routes = new ArrayList<>(before.sourceRoutes());
        boolean exists = routes.removeIf(route -> route.source().equals(source));
        SourceRoute route = new SourceRoute(source, RandomProxies.group(random), random.nextBoolean());
        if (!exists) {
            routes.add(route);
        }
        desiredProxies.put(name, before.withSourceRoutes(routes));
        allowConfiguredTargets();
        submit(
                exists ? new Event.RemoveRoute(name, source) : new Event.AddRoute(name, route),
                () -> desiredProxies.put(name, before));
    }

    private void changeSniRoute(String name, Random random) {
        Proxy before = desiredProxies.get(name);
        if (before == null) {
            return;
        }
        SniRoute route = RandomProxies.sniRoute(random);
        List<SniRoute> routes = new ArrayList<>(before.sniRoutes());
        boolean exists = routes.removeIf(other -> other.hostname().equals(route.hostname()));
        Event.Command command = new Event.RemoveSniRoute(name, route.hostname());
        if (!exists || random.nextBoolean()) {
            routes.add(route);
            command = exists ? new Event.ReplaceSniRoute(name, route) : new Event.AddSniRoute(name, route);
        }
        desiredProxies.put(name, before.withSniRoutes(routes));
        allowConfiguredTargets();
        submit(command, () -> desiredProxies.put(name, before));
    }

    /** Submits a command. Runs {@code undo} if the engine refuses the command or cannot read the data path. */
    private void submit(Event.Command command, Runnable undo) {
        boolean unreadable = fixture.dataplane.unreadable;
        long generation = fixture.engine.snapshot().generation();
        var result = fixture.submit(command);
        if (result.isCompletedExceptionally()
                && (result.exceptionNow() instanceof RefusedException
                        || (unreadable && result.exceptionNow().getMessage().startsWith("cannot read")))) {
            undo.run();
        }
        assertThat(fixture.engine.snapshot().generation()).isGreaterThan(generation);
        if (fixture.engine.snapshot().synchronised()) {
            allowedTargets.clear();
            allowConfiguredTargets();
        }
    }

    private void toggleInterface(String name) {
        if (!presentInterfaces.remove(name)) {
            presentInterfaces.add(name);
            ifindexes.remove(name);
        }
        reportLinks();
    }

    private void reportLinks() {
        Map<String, Event.Link> links = new HashMap<>();
        presentInterfaces.forEach(
                name -> links.put(name, new Event.Link(ifindexes.computeIfAbsent(name, key -> nextIfindex++))));
        allowConfiguredTargets();
        fixture.report(new Event.LinksChanged(links));
    }

    void settle() {
        fixture.dataplane.failsWrite = write -> false;
        fixture.dataplane.failsAfterWrite = write -> false;
        fixture.dataplane.unreadable = false;
        fixture.advance(11_000);
        // Some commands may have been refused, so apply the whole configuration again.
        fixture.submit(new Event.Apply(desired()));
    }

    void assertConverged() {
        assertThat(fixture.engine.snapshot().synchronised()).isTrue();
        assertThat(fixture.engine.snapshot().lastError()).isEmpty();
        Map<Object, Set<Endpoint>> expected = new HashMap<>();
        desiredProxies.values().forEach(proxy -> {
            keys(proxy).forEach(key -> expected.put(key, endpoints(proxy.defaultGroup())));
        });
        Map<Object, Set<Endpoint>> actual = new HashMap<>();
        fixture.dataplane.services.forEach(
                (key, service) -> actual.put(key, fixture.dataplane.reachableTargets(service.group())));
        assertThat(actual).isEqualTo(expected);
        desiredProxies.values().forEach(proxy -> keys(proxy).forEach(key -> assertSniRoutes(proxy, key)));
        assertThat(fixture.dataplane.routes)
                .hasSize(desiredProxies.values().stream()
                        .filter(proxy -> !keys(proxy).isEmpty())
                        .mapToInt(proxy ->
                                proxy.sourceRoutes().size() + proxy.sniRoutes().size())
                        .sum());
        fixture.dataplane
                .services
                .values()
                .forEach(service ->
                        assertThat(fixture.engine.snapshot().proxyNames()).containsKey(service.proxy()));
        assertThat(fixture.dataplane.hooks.keySet())
                .isEqualTo(fixture.engine.snapshot().hooks().stream()
                        .filter(hook -> hook.attached().isPresent())
                        .map(Snapshot.HookStatus::interfaceName)
                        .collect(java.util.stream.Collectors.toSet()));
    }

    private void assertSniRoutes(Proxy proxy, ServiceKey key) {
        Image.Service service = fixture.dataplane.services.get(key);
        assertThat(service.options().has(ServiceOptions.Flag.SNI))
                .isEqualTo(key.protocol() == Protocol.TCP && !proxy.sniRoutes().isEmpty());
        for (SniRoute route : proxy.sniRoutes()) {
            Image.Route installedRoute =
                    fixture.dataplane.routes.get(new Image.SniKey(service.proxy(), route.hostname()));
            assertThat(fixture.dataplane.reachableTargets(installedRoute.group()))
                    .isEqualTo(endpoints(route.group()));
            assertThat(installedRoute.persistent()).isEqualTo(route.sessionPersistence());
        }
    }

    private void allow(Proxy proxy, Object match, Group group) {
        for (ServiceKey key : keys(proxy)) {
            allowedTargets
                    .computeIfAbsent(List.of(ignoringProtocol(key), match), k -> new TreeSet<>())
                    .addAll(endpoints(group));
        }
    }

    private void allowConfiguredTargets() {
        desiredProxies.values().forEach(proxy -> {
            Set<Endpoint> targets = endpoints(proxy.defaultGroup());
            keys(proxy)
                    .forEach(key -> allowedTargets
                            .computeIfAbsent(key, k -> new TreeSet<>())
                            .addAll(targets));
            proxy.sourceRoutes().forEach(route -> allow(proxy, prefix(route), route.group()));
            proxy.sniRoutes().forEach(route -> allow(proxy, route.hostname(), route.group()));
        });
    }

    private void assertNoWrongTarget() {
        fixture.dataplane.services.forEach((key, service) -> {
            assertOnlyAllowedTargets(key, service.group());
            fixture.dataplane.routes.forEach(
                    (route, installedRoute) -> assertRoute(key, service, route, installedRoute));
        });
    }

    private void assertRoute(ServiceKey key, Image.Service service, Image.Match route, Image.Route installedRoute) {
        Object match = switch (route) {
            case RouteKey bySource -> bySource.source();
            case Image.SniKey byName -> byName.name();
        };
        ServiceOptions.Flag flag = route instanceof RouteKey ? ServiceOptions.Flag.ROUTES : ServiceOptions.Flag.SNI;
        if (route.proxy() == service.proxy() && service.options().has(flag)) {
            assertOnlyAllowedTargets(List.of(ignoringProtocol(key), match), installedRoute.group());
        }
    }

    /**
     * Fails if the target group can select a target that is not allowed for this listener or route. The check runs very
     * often, so it uses a plain {@code if} instead of the slower AssertJ.
     */
    private void assertOnlyAllowedTargets(Object listenerOrRoute, int group) {
        Set<Endpoint> targets = allowedTargets.getOrDefault(listenerOrRoute, Set.of());
        Set<Endpoint> reachable = fixture.dataplane.reachableTargets(group);
        if (!targets.containsAll(reachable)) {
            throw new AssertionError(listenerOrRoute + " leads to " + reachable + ", but may only use " + targets);
        }
    }

    /** Returns the same key for a TCP listener and a UDP listener on the same address and port. */
    private static ServiceKey ignoringProtocol(ServiceKey key) {
        // When a proxy changes from TCP to UDP, its TCP listener may briefly use the routes of the new UDP listener.
        // This is harmless, so the test treats the two listeners as one.
        return new ServiceKey(key.address(), key.interfaceIndex(), key.port(), 0, Protocol.TCP);
    }

    private static Cidr prefix(SourceRoute route) {
        return ((Source.Prefix) route.source()).cidr();
    }

    private Set<ServiceKey> keys(Proxy proxy) {
        Set<ServiceKey> keys = new HashSet<>();
        for (Protocol protocol : proxy.listen().protocols()) {
            int port = proxy.listen().port();
            if (proxy.listen().address().isPresent()) {
                keys.add(new ServiceKey(proxy.listen().address(), 0, port, 0, protocol));
            } else {
                proxy.listen().interfaces().stream()
                        .filter(presentInterfaces::contains)
                        .map(ifindexes::get)
                        .filter(java.util.Objects::nonNull)
                        .forEach(index -> keys.add(new ServiceKey(Optional.empty(), index, port, 0, protocol)));
            }
        }
        return keys;
    }

    private static Set<Endpoint> endpoints(Group group) {
        Set<Endpoint> endpoints = new TreeSet<>();
        group.targets().forEach(target -> endpoints.add(((Destination.Fixed) target.destination()).endpoint()));
        return endpoints;
    }
}
