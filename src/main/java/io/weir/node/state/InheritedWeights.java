package io.weir.node.state;

import io.weir.engine.HealthStatus;
import io.weir.engine.facts.Observed;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Target;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack;
import io.weir.probe.CheckResult;
import io.weir.probe.HealthChecks;
import io.weir.probe.Probe;
import java.time.Duration;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers the targets' states after an upgrade from a Weir version that had no state file. The states are inferred
 * from the old Maglev tables. For example, if a healthy target is missing from the tables, it was probably drained.
 */
record InheritedWeights(Image image, Desired desired, StoredState state, long now) {

    private static final Logger LOG = LoggerFactory.getLogger(InheritedWeights.class);

    void inferState(Function<String, List<IpAddress>> addresses) {
        Set<String> checked = State.checkedProxies(desired);
        CompletableFuture<CheckResult> unchecked =
                CompletableFuture.completedFuture(new CheckResult.Passed(Duration.ZERO, "not checked"));
        Map<ProxyTarget, CompletableFuture<CheckResult>> results = new TreeMap<>();
        try (HealthChecks checks = new HealthChecks()) {
            targetsWithoutSlots(addresses)
                    .forEach((target, probe) ->
                            results.put(target, checked.contains(target.proxy()) ? checks.start(probe) : unchecked));
            results.forEach((target, result) -> {
                switch (result.join()) {
                    case CheckResult.Failed failed -> {
                        LOG.warn(
                                "target {} fails its check, and gets connections when it recovers. If the earlier version had drained it, run 'weir drain {}' again",
                                target,
                                target.endpoint());
                        state.health()
                                .put(target, new HealthStatus(HealthTrack.Status.UNHEALTHY, failed.message(), now));
                    }
                    case CheckResult.Passed _ -> {
                        state.inherited().add(target);
                        Duration timeout = desired.settings().control().drains().timeout();
                        state.drains().put(target, Drain.start(new Drain.Event.Start(timeout, 0), now));
                        LOG.warn(
                                "target {} got no connections from the earlier version, which did not record the reason. It stays drained on this node: 'weir undrain {}' restores its weight",
                                target,
                                target.endpoint());
                    }
                    case CheckResult.NotMade _ -> {} // no result; treat the target like a new, unchecked target
                }
            });
        }
    }

    /**
     * Finds the targets that are missing from the inherited Maglev tables, although no saved state explains it. Returns
     * a health check for each, to tell failed targets from drained ones.
     */
    private Map<ProxyTarget, Probe> targetsWithoutSlots(Function<String, List<IpAddress>> addresses) {
        Observed names = Observed.EMPTY.withNames(desired.proxies().stream()
                .flatMap(Proxy::hosts)
                .distinct()
                .collect(Collectors.toMap(host -> host, addresses)));
        Set<Endpoint> known = Set.copyOf(image.targets().values());
        // Proxies may share a Maglev table, so cache each table's target indices.
        Map<Image.Slice, BitSet> indices = new HashMap<>();
        Map<ProxyTarget, Probe> probes = new HashMap<>();
        for (Proxy proxy : desired.proxies()) {
            Optional<Set<Endpoint>> withSlots = targetsWithSlots(proxy, indices);
            if (withSlots.isEmpty()) {
                continue;
            }
            HealthCheck defaults = proxy.healthDefaults(desired.settings());
            proxy.groups().flatMap(InheritedWeights::primaries).forEach(target -> {
                for (Endpoint endpoint : names.endpoints(target)) {
                    ProxyTarget key = new ProxyTarget(proxy.name(), endpoint);
                    if (withSlots.get().contains(endpoint)) {
                        // The previous version was sending traffic to this target, so assume that it is healthy.
                        state.health().put(key, new HealthStatus(HealthTrack.Status.HEALTHY, "", now));
                    } else if (known.contains(endpoint) && !state.explainsExclusion(key)) {
                        probes.putIfAbsent(
                                key, Probe.of(target, endpoint, defaults).behind(proxy));
                    }
                }
            });
        }
        return probes;
    }

    private static Stream<Target> primaries(Group group) {
        return group.targets().stream()
                .filter(target -> target.weight() > 0 && !group.options(target).backup());
    }

    /**
     * Finds the targets that currently get this proxy's new connections, according to the BPF maps. Empty for an
     * unknown proxy.
     */
    private Optional<Set<Endpoint>> targetsWithSlots(Proxy proxy, Map<Image.Slice, BitSet> indices) {
        Set<Integer> proxyNumbers = new HashSet<>();
        Set<Integer> groups = new HashSet<>();
        image.services().forEach((key, service) -> {
            if (isListener(key, proxy.listen())) {
                proxyNumbers.add(service.proxy());
                groups.add(service.group());
            }
        });
        image.routes().forEach((key, route) -> {
            if (proxyNumbers.contains(key.proxy())) {
                groups.add(route.group());
            }
        });
        Set<Endpoint> withSlots = groups.stream()
                .flatMap(group -> Stream.of(IpAddress.Family.values())
                        .map(family -> image.groups().get(new Image.GroupKey(group, family))))
                .filter(Objects::nonNull)
                .flatMap(slice ->
                        indices.computeIfAbsent(slice, this::indices).stream().mapToObj(image.targets()::get))
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
        return proxyNumbers.isEmpty() ? Optional.empty() : Optional.of(withSlots);
    }

    private boolean isListener(Image.ServiceKey key, Listen listen) {
        return key.address().equals(listen.address())
                && key.port() == listen.ports().getFirst().first()
                && listen.protocols().contains(key.protocol())
                && (key.address().isPresent()
                        || listen.interfaces().stream()
                                .map(image.hooks()::get)
                                .anyMatch(hook -> hook != null && hook.interfaceIndex() == key.interfaceIndex()));
    }

    private BitSet indices(Image.Slice slice) {
        BitSet indices = new BitSet();
        IntStream.of(image.slots().getOrDefault(slice, Image.Slots.of()).toArray())
                .forEach(indices::set);
        return indices;
    }
}
