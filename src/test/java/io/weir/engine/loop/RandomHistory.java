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
    final Rig rig = new Rig();
    private final boolean failing;
    private final Map<String, Proxy> wanted = new HashMap<>();
    private final Set<String> present = new HashSet<>(RandomProxies.INTERFACES);
    private final Random failures = new Random(1);
    private int nextIndex = 2;
    private final Map<String, Integer> indices = new HashMap<>();
    /**
     * The valid targets of each listener and route. A removed target remains valid until the BPF maps are fully
     * updated.
     */
    private final Map<Object, Set<Endpoint>> allowed = new HashMap<>();

    RandomHistory(boolean failing) {
        this.failing = failing;
        rig.dataplane.afterWrite = this::assertNoWrongTarget;
        restart();
    }

    void restart() {
        rig.restart();
        tellLinks();
        rig.tell(new Event.PathsChanged(Map.of()));
        rig.submit(new Event.Apply(desired()));
    }

    private Desired desired() {
        List<Proxy> proxies = wanted.keySet().stream().sorted().map(wanted::get).toList();
        return new Desired(proxies, Settings.DEFAULT);
    }

    void happen(int number) {
        Random random = new Random(number);
        failNow(random);
        String name = "proxy" + random.nextInt(5);
        switch (random.nextInt(11)) {
            case 0, 1 -> put(RandomProxies.proxy(name, random), random);
            case 2 -> remove(name);
            case 3, 4 -> regroup(name, random);
            case 5 -> addRoute(name, random);
            case 6 -> flip(RandomProxies.INTERFACES.get(random.nextInt(RandomProxies.INTERFACES.size())));
            case 7 -> {
                rig.flows.put(random.nextInt(1, 12), (long) random.nextInt(2));
                rig.pass(random.nextInt(90_000));
            }
            case 8, 9 -> changeSniRoute(name, random);
            default -> {
                if (random.nextInt(4) == 0) {
                    restart();
                } else {
                    rig.pass(random.nextInt(3_000));
                }
            }
        }
    }

    private void failNow(Random random) {
        int kind = failing ? random.nextInt(4) : 0;
        rig.dataplane.refuses = write -> kind == 1 && failures.nextInt(6) == 0;
        rig.dataplane.lies = write -> kind == 2 && failures.nextInt(6) == 0;
        rig.dataplane.unreadable = kind == 3 && failures.nextInt(3) == 0;
    }

    /** Adds or replaces a proxy. A new proxy is added with either {@code Apply} or {@code AddProxy}, at random. */
    private void put(Proxy proxy, Random random) {
        Proxy before = wanted.put(proxy.name(), proxy);
        allowAll();
        if (before == null && random.nextBoolean()) {
            submit(new Event.AddProxy(proxy), () -> wanted.remove(proxy.name()));
        } else {
            submit(new Event.Apply(desired()), () -> restoreTo(proxy.name(), before));
        }
    }

    private void restoreTo(String name, Proxy before) {
        if (before == null) {
            wanted.remove(name);
        } else {
            wanted.put(name, before);
        }
    }

    private void remove(String name) {
        Proxy before = wanted.remove(name);
        if (before != null) {
            submit(new Event.RemoveProxy(name), () -> wanted.put(name, before));
        }
    }

    private void regroup(String name, Random random) {
        Proxy before = wanted.get(name);
        if (before != null) {
            Group group = RandomProxies.group(random);
            wanted.put(name, before.withDefaultGroup(group));
            allowAll();
            submit(new Event.ReplaceTargets(name, Optional.empty(), group), () -> wanted.put(name, before));
        }
    }

    private void addRoute(String name, Random random) {
        Proxy before = wanted.get(name);
        if (before == null) {
            return;
        }
        Source source = new Source.Prefix(Cidr.parse("192.168." + random.nextInt(3) + ".0/24"));
        List<SourceRoute> routes = new ArrayList<>(before.sourceRoutes());
        boolean there = routes.removeIf(route -> route.source().equals(source));
        SourceRoute route = new SourceRoute(source, RandomProxies.group(random), random.nextBoolean());
        if (!there) {
            routes.add(route);
        }
        wanted.put(name, before.withSourceRoutes(routes));
        allowAll();
        submit(
                there ? new Event.RemoveRoute(name, source) : new Event.AddRoute(name, route),
                () -> wanted.put(name, before));
    }

    private void changeSniRoute(String name, Random random) {
        Proxy before = wanted.get(name);
        if (before == null) {
            return;
        }
        SniRoute route = RandomProxies.sniRoute(random);
        List<SniRoute> routes = new ArrayList<>(before.sniRoutes());
        boolean there = routes.removeIf(other -> other.hostname().equals(route.hostname()));
        Event.Command command = new Event.RemoveSniRoute(name, route.hostname());
        if (!there || random.nextBoolean()) {
            routes.add(route);
            command = there ? new Event.ReplaceSniRoute(name, route) : new Event.AddSniRoute(name, route);
        }
        wanted.put(name, before.withSniRoutes(routes));
        allowAll();
        submit(command, () -> wanted.put(name, before));
    }

    /** Submits a command. Runs {@code undo} if the engine refuses the command or cannot read the data path. */
    private void submit(Event.Command command, Runnable undo) {
        boolean unreadable = rig.dataplane.unreadable;
        long generation = rig.engine.snapshot().generation();
        var answer = rig.submit(command);
        if (answer.isCompletedExceptionally()
                && (answer.exceptionNow() instanceof RefusedException
                        || (unreadable && answer.exceptionNow().getMessage().startsWith("cannot read")))) {
            undo.run();
        }
        assertThat(rig.engine.snapshot().generation()).isGreaterThan(generation);
        if (rig.engine.snapshot().synchronised()) {
            allowed.clear();
            allowAll();
        }
    }

    private void flip(String name) {
        if (!present.remove(name)) {
            present.add(name);
            indices.remove(name);
        }
        tellLinks();
    }

    private void tellLinks() {
        Map<String, Event.Link> links = new HashMap<>();
        present.forEach(name -> links.put(name, new Event.Link(indices.computeIfAbsent(name, key -> nextIndex++))));
        allowAll();
        rig.tell(new Event.LinksChanged(links));
    }

    void settle() {
        rig.dataplane.refuses = write -> false;
        rig.dataplane.lies = write -> false;
        rig.dataplane.unreadable = false;
        rig.pass(11_000);
        // Some commands may have been refused, so apply the whole configuration again.
        rig.submit(new Event.Apply(desired()));
    }

    void assertAllIsAsWanted() {
        assertThat(rig.engine.snapshot().synchronised()).isTrue();
        assertThat(rig.engine.snapshot().lastError()).isEmpty();
        Map<Object, Set<Endpoint>> leads = new HashMap<>();
        wanted.values().forEach(proxy -> {
            keys(proxy).forEach(key -> leads.put(key, endpoints(proxy.defaultGroup())));
        });
        Map<Object, Set<Endpoint>> really = new HashMap<>();
        rig.dataplane.services.forEach((key, service) -> really.put(key, rig.dataplane.reachable(service.group())));
        assertThat(really).isEqualTo(leads);
        wanted.values().forEach(proxy -> keys(proxy).forEach(key -> assertSniRoutes(proxy, key)));
        assertThat(rig.dataplane.routes)
                .hasSize(wanted.values().stream()
                        .filter(proxy -> !keys(proxy).isEmpty())
                        .mapToInt(proxy ->
                                proxy.sourceRoutes().size() + proxy.sniRoutes().size())
                        .sum());
        rig.dataplane
                .services
                .values()
                .forEach(service ->
                        assertThat(rig.engine.snapshot().proxyNames()).containsKey(service.proxy()));
        assertThat(rig.dataplane.hooks.keySet())
                .isEqualTo(rig.engine.snapshot().hooks().stream()
                        .filter(hook -> hook.attached().isPresent())
                        .map(Snapshot.HookStatus::interfaceName)
                        .collect(java.util.stream.Collectors.toSet()));
    }

    private void assertSniRoutes(Proxy proxy, ServiceKey key) {
        Image.Service service = rig.dataplane.services.get(key);
        assertThat(service.options().has(ServiceOptions.Flag.SNI))
                .isEqualTo(key.protocol() == Protocol.TCP && !proxy.sniRoutes().isEmpty());
        for (SniRoute route : proxy.sniRoutes()) {
            Image.Route to = rig.dataplane.routes.get(new Image.SniKey(service.proxy(), route.hostname()));
            assertThat(rig.dataplane.reachable(to.group())).isEqualTo(endpoints(route.group()));
            assertThat(to.persistent()).isEqualTo(route.sessionPersistence());
        }
    }

    private void allow(Proxy proxy, Object match, Group group) {
        for (ServiceKey key : keys(proxy)) {
            allowed.computeIfAbsent(List.of(place(key), match), k -> new TreeSet<>())
                    .addAll(endpoints(group));
        }
    }

    private void allowAll() {
        wanted.values().forEach(proxy -> {
            Set<Endpoint> targets = endpoints(proxy.defaultGroup());
            keys(proxy)
                    .forEach(key ->
                            allowed.computeIfAbsent(key, k -> new TreeSet<>()).addAll(targets));
            proxy.sourceRoutes().forEach(route -> allow(proxy, prefix(route), route.group()));
            proxy.sniRoutes().forEach(route -> allow(proxy, route.hostname(), route.group()));
        });
    }

    private void assertNoWrongTarget() {
        rig.dataplane.services.forEach((key, service) -> {
            assertOnlyAllowedTargets(key, service.group());
            rig.dataplane.routes.forEach((route, to) -> assertRoute(key, service, route, to));
        });
    }

    private void assertRoute(ServiceKey key, Image.Service service, Image.Match route, Image.Route to) {
        Object match = switch (route) {
            case RouteKey bySource -> bySource.source();
            case Image.SniKey byName -> byName.name();
        };
        ServiceOptions.Flag flag = route instanceof RouteKey ? ServiceOptions.Flag.ROUTES : ServiceOptions.Flag.SNI;
        if (route.proxy() == service.proxy() && service.options().has(flag)) {
            assertOnlyAllowedTargets(List.of(place(key), match), to.group());
        }
    }

    /**
     * Fails if the target group can select a target that is not allowed for this listener or route. The check runs very
     * often, so it uses a plain {@code if} instead of the slower AssertJ.
     */
    private void assertOnlyAllowedTargets(Object listenerOrRoute, int group) {
        Set<Endpoint> targets = allowed.getOrDefault(listenerOrRoute, Set.of());
        Set<Endpoint> reachable = rig.dataplane.reachable(group);
        if (!targets.containsAll(reachable)) {
            throw new AssertionError(listenerOrRoute + " leads to " + reachable + ", but may only use " + targets);
        }
    }

    /**
     * Returns the listener's key with the protocol set to TCP, so that the test treats TCP and UDP on one port as the
     * same listener. Otherwise the test would fail on a harmless case: while a proxy switches from TCP to UDP, the old
     * TCP listener may briefly use the UDP listener's routes.
     */
    private static ServiceKey place(ServiceKey key) {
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
                        .filter(present::contains)
                        .map(indices::get)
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
