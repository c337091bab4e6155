package io.weir.admin.metrics;

import io.weir.engine.Conditions;
import io.weir.engine.HealthStatus;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.CircuitBreaker;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.model.SniRoute;
import io.weir.model.Target;
import io.weir.policy.Circuit;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.Weights;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Builds engine snapshots for tests. */
public final class Snapshots {

    /** An interface name with characters that need escaping: a quote, a backslash and a newline. */
    static final String NAME_NEEDING_ESCAPES = "e\"t\\h\n0";

    private final List<ProxyStatus> proxies = new ArrayList<>();
    private final Map<Integer, Endpoint> targets = new HashMap<>();
    private final Map<Integer, String> proxyNames = new HashMap<>();
    private Conditions conditions = conditions(Map.of(), Map.of(), Map.of());

    /** Adds a proxy whose targets get consecutive indices from {@code firstIndex}. */
    public Snapshots proxy(int number, String name, int firstIndex, Endpoint... targets) {
        List<Target> group = new ArrayList<>();
        List<TargetStatus> statuses = new ArrayList<>();
        for (int i = 0; i < targets.length; i++) {
            Target target = Target.of(targets[i], 1);
            group.add(target);
            statuses.add(status(target, Optional.of(targets[i]), firstIndex + i));
            this.targets.put(firstIndex + i, targets[i]);
        }
        add(number, name, new Group(group), statuses);
        return this;
    }

    Snapshots proxyWithHostname(int number, String name, String host) {
        Target target = new Target(new Destination.Named(host, 80, Duration.ofSeconds(30)), 100, Optional.empty());
        add(number, name, new Group(List.of(target)), List.of(status(target, Optional.empty(), 0)));
        return this;
    }

    /** Adds an SNI route to the most recently added proxy. The route uses the proxy's default targets. */
    Snapshots sniRoute(String hostname) {
        ProxyStatus last = proxies.removeLast();
        SniRoute route = new SniRoute(hostname, last.proxy().defaultGroup(), false);
        proxies.add(new ProxyStatus(
                last.proxy().withSniRoutes(List.of(route)),
                last.number(),
                last.targets(),
                last.routes(),
                List.of(new Snapshot.SniRouteStatus(route, last.targets()))));
        return this;
    }

    /** Switches the most recently added proxy to full NAT mode, with these source addresses. */
    Snapshots fullNat(String... sources) {
        ProxyStatus last = proxies.removeLast();
        Proxy proxy = last.proxy()
                .with(ProxyOption.MODE, Mode.FULL_NAT)
                .with(
                        ProxyOption.SOURCE_ADDRESSES,
                        Optional.of(Stream.of(sources).map(IpAddress::parse).toList()));
        proxies.add(new ProxyStatus(proxy, last.number(), last.targets(), last.routes()));
        return this;
    }

    private void add(int number, String name, Group group, List<TargetStatus> statuses) {
        Listen listen = new Listen(List.of("eth0"), 80, Optional.empty(), Set.of(Protocol.TCP));
        Proxy proxy = new Proxy(
                name, listen, group, List.of(), List.of(), false, Optional.of(breaker(name.equals("guarded"))));
        proxies.add(new ProxyStatus(proxy, number, statuses, List.of()));
        proxyNames.put(number, name);
    }

    private static CircuitBreaker breaker(boolean enabled) {
        CircuitBreaker defaults = CircuitBreaker.DEFAULT;
        return new CircuitBreaker(
                enabled,
                defaults.errorThreshold(),
                defaults.errorRateThreshold(),
                defaults.halfOpenRequests(),
                defaults.resetTimeout(),
                defaults.minRequests(),
                defaults.window());
    }

    private static TargetStatus status(Target target, Optional<Endpoint> endpoint, int index) {
        return new TargetStatus(target, endpoint, index, 1, new Weights.Reason.Configured());
    }

    /** Adds a target that was removed from its proxy but still has connections. */
    Snapshots removedTarget(int index, Endpoint target) {
        targets.put(index, target);
        return this;
    }

    Snapshots conditions(Map<ProxyTarget, Status> health, Map<ProxyTarget, Boolean> forced) {
        conditions = conditions(health, forced, conditions.circuits());
        return this;
    }

    Snapshots circuits(Map<ProxyTarget, Circuit> circuits) {
        conditions = conditions(Map.of(), Map.of(), circuits);
        return this;
    }

    private static Conditions conditions(
            Map<ProxyTarget, Status> health, Map<ProxyTarget, Boolean> forced, Map<ProxyTarget, Circuit> circuits) {
        Map<ProxyTarget, HealthStatus> statuses = new HashMap<>();
        health.forEach((target, status) -> statuses.put(target, new HealthStatus(status, "", 0)));
        return new Conditions(statuses, forced, circuits, Map.of(), Map.of(), Map.of(), Map.of());
    }

    public Snapshot build() {
        return new Snapshot(
                1,
                true,
                Optional.of(Settings.DEFAULT),
                proxies,
                List.of(
                        new HookStatus("eth0", Set.of(Purpose.LISTEN), 2, Optional.of(XdpMode.TC), ""),
                        new HookStatus(NAME_NEEDING_ESCAPES, Set.of(Purpose.REPLY), 3, Optional.empty(), "")),
                Map.copyOf(targets),
                proxyNames,
                conditions,
                Optional.empty(),
                0,
                0);
    }
}
