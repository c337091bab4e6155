package io.weir.node.checks;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.CheckResults;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Observed;
import io.weir.engine.loop.Engine;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.policy.HealthTrack;
import io.weir.policy.SharedFact;
import io.weir.probe.CheckResult;
import io.weir.probe.DsrCheckRouter;
import io.weir.probe.HealthChecks;
import io.weir.probe.HealthProber;
import io.weir.probe.Probe;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs this node's share of the health checks, and reports the results to the engine. */
final class TargetChecks implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(TargetChecks.class);

    private final Engine engine;
    private final HealthChecks checks;
    final EngineReporter reporter;
    final HealthProber prober;

    /** The checks of all configured targets, including those that peers run. */
    private volatile Map<ProxyTarget, Probe> configured = Map.of();

    /** Targets whose address is no longer in the DNS answer for their host name. Guarded by {@code this}. */
    private Set<ProxyTarget> formerTargets = Set.of();

    /** Guarded by {@code this}. */
    private Snapshot lastSnapshot = Snapshot.NONE;

    /** The checks that this node runs. Guarded by {@code this}. */
    private Map<ProxyTarget, Probe> localProbes = Map.of();

    /** The failures that peers have reported and that this node has started to verify. Guarded by {@code this}. */
    private Map<ProxyTarget, SharedFact.Health> peerReports = Map.of();

    /** Receives the configured checks after each change. Guarded by {@code this}. */
    private Consumer<Map<ProxyTarget, HealthCheck>> listener = _ -> {};

    TargetChecks(Engine engine, DsrCheckRouter dsrRouter) {
        this.engine = engine;
        this.checks = new HealthChecks(
                dsrRouter,
                () -> engine.snapshot().settings().map(Settings::commands).orElse(Map.of()));
        this.reporter = new EngineReporter(engine);
        this.prober = new HealthProber(reporter, checks);
    }

    /**
     * @param recent targets that were recently in DNS. They keep their health status in case they return
     * @param peerChecked targets whose health checks are run by peers instead of this node
     */
    synchronized void update(Snapshot snapshot, Set<ProxyTarget> recent, Set<ProxyTarget> peerChecked) {
        Settings settings = snapshot.settings().orElseThrow();
        reporter.updateProxiesWithBreaker(snapshot.proxies().stream().map(ProxyStatus::proxy), settings);
        // Rebuild the health checks only if they may have changed. Most updates change only a target's health.
        Map<ProxyTarget, Probe> probes = hasSameChecks(snapshot, settings)
                ? configured
                : probes(snapshot.proxies(), settings, engine.state().observed());
        probes = probes.equals(configured) ? configured : probes; // equals() is faster on the same instance
        Set<ProxyTarget> absent = new HashSet<>(recent);
        if (!absent.isEmpty() && !settings.control().health().enabled()) {
            Set<String> checked =
                    probes.keySet().stream().map(ProxyTarget::proxy).collect(Collectors.toSet());
            absent.removeIf(target -> !checked.contains(target.proxy()));
        }
        absent.removeIf(probes::containsKey);
        CheckResults results = engine.state().checks();
        // Skip targets that a peer checks for us, unless their health is in doubt.
        Map<ProxyTarget, Probe> remaining = peerChecked.isEmpty() ? probes : new LinkedHashMap<>(probes);
        peerChecked.stream().filter(results::isUndisputed).forEach(remaining::remove);
        if (!remaining.equals(localProbes) || !absent.equals(formerTargets)) {
            localProbes = remaining;
            prober.setTargets(remaining, absent, results::status);
        }
        if (!probes.equals(configured) || !absent.equals(formerTargets)) {
            updateConfigured(probes, absent, snapshot.proxies());
        }
        lastSnapshot = snapshot;
        // Resend any health status that the engine has forgotten, for example because the target was removed and added
        // again.
        prober.reportAgain(localProbes.keySet().stream()
                .filter(target -> results.status(target) == HealthTrack.Status.UNKNOWN)
                .collect(Collectors.toSet()));
        verifyNewPeerReports(results);
    }

    private boolean hasSameChecks(Snapshot snapshot, Settings settings) {
        List<ProxyStatus> before = lastSnapshot.proxies();
        List<ProxyStatus> after = snapshot.proxies();
        return snapshot.settings().equals(lastSnapshot.settings())
                && before.size() == after.size()
                && IntStream.range(0, after.size()).allMatch(i -> hasSameChecks(before.get(i), after.get(i), settings));
    }

    /** Whether the proxy's health checks are unchanged. Returns false if in doubt, as with DNS targets. */
    private static boolean hasSameChecks(ProxyStatus before, ProxyStatus after, Settings settings) {
        Proxy old = before.proxy();
        Proxy proxy = after.proxy();
        if (before == after || !old.isChecked(settings) && !proxy.isChecked(settings)) {
            return true;
        }
        return proxy.names().findAny().isEmpty() && (old == proxy || isReweighted(old, proxy));
    }

    /** Whether only weights, target options or route conditions changed. These do not affect health checks. */
    static boolean isReweighted(Proxy before, Proxy after) {
        List<Target> oldTargets = before.targets().toList();
        List<Target> newTargets = after.targets().toList();
        boolean isSame = oldTargets.size() == newTargets.size();
        for (int i = 0; isSame && i < newTargets.size(); i++) {
            isSame = oldTargets.get(i).destination().equals(newTargets.get(i).destination())
                    && oldTargets.get(i).healthCheck().equals(newTargets.get(i).healthCheck());
        }
        return isSame
                && before.withDefaultGroup(after.defaultGroup())
                        .withSourceRoutes(after.sourceRoutes())
                        .withSniRoutes(after.sniRoutes())
                        .equals(after);
    }

    /** Builds one health check per proxy and target. If a target is listed twice, the first entry wins. */
    private static Map<ProxyTarget, Probe> probes(List<ProxyStatus> proxies, Settings settings, Observed observed) {
        // Keep the insertion order, so that the targets of one group are checked at about the same time.
        Map<ProxyTarget, Probe> probes = new LinkedHashMap<>();
        for (ProxyStatus status : proxies) {
            Proxy proxy = status.proxy();
            if (!proxy.isChecked(settings)) {
                continue;
            }
            HealthCheck defaults = proxy.healthDefaults(settings);
            status.allTargets().filter(target -> target.endpoint().isPresent()).forEach(target -> {
                Endpoint endpoint = target.endpoint().orElseThrow();
                Probe probe = Probe.of(target.target(), endpoint, defaults).behind(proxy);
                probes.putIfAbsent(new ProxyTarget(proxy.name(), endpoint), probe);
            });
            proxy.names()
                    .flatMap(source -> observed.listing(source).members().stream())
                    .filter(member -> member.host().isPresent())
                    .forEach(member -> probes.computeIfPresent(
                            new ProxyTarget(proxy.name(), member.endpoint()),
                            (_, probe) -> probe.orName(member.host().orElseThrow())));
        }
        return probes;
    }

    private void updateConfigured(Map<ProxyTarget, Probe> probes, Set<ProxyTarget> absent, List<ProxyStatus> proxies) {
        OwnListeners listeners = new OwnListeners(proxies);
        probes.forEach((target, probe) -> {
            if (!probe.equals(configured.get(target))) {
                listeners.warning(target, probe).ifPresent(LOG::warn);
            }
        });
        Set<ProxyTarget> dropped = new HashSet<>(configured.keySet());
        dropped.addAll(formerTargets);
        dropped.removeAll(probes.keySet());
        dropped.removeAll(absent);
        configured = probes;
        formerTargets = Set.copyOf(absent);
        if (!dropped.isEmpty()) {
            Set<ProxyTarget> known = new HashSet<>(probes.keySet());
            known.addAll(absent);
            reporter.retainTargets(known);
            engine.report(new Event.HealthChanged(
                    dropped.stream().collect(Collectors.toMap(target -> target, _ -> Optional.empty()))));
        }
        listener.accept(enabledChecks(probes));
    }

    private void verifyNewPeerReports(CheckResults results) {
        Map<ProxyTarget, SharedFact.Health> failures = results.awaitingCheck();
        Set<ProxyTarget> newReports = new HashSet<>(failures.keySet());
        newReports.removeIf(target -> Objects.equals(failures.get(target), peerReports.get(target)));
        peerReports = failures;
        prober.resetAndCheck(newReports);
    }

    private static Map<ProxyTarget, HealthCheck> enabledChecks(Map<ProxyTarget, Probe> probes) {
        return probes.entrySet().stream()
                .filter(entry -> entry.getValue().check().type() != HealthCheck.Type.NONE)
                .collect(Collectors.toUnmodifiableMap(
                        Map.Entry::getKey, entry -> entry.getValue().check()));
    }

    synchronized void setListener(Consumer<Map<ProxyTarget, HealthCheck>> onChange) {
        listener = onChange;
        onChange.accept(enabledChecks(configured));
    }

    /** Checks a target now. The result updates the target's health only if this node normally checks the target. */
    Optional<CompletionStage<CheckResult>> checkNow(ProxyTarget target) {
        return prober.checkNow(target)
                .or(() -> Optional.ofNullable(configured.get(target))
                        .map(checks::start)
                        .map(CompletableFuture::minimalCompletionStage));
    }

    @Override
    public void close() {
        prober.close();
        checks.close();
    }

    /**
     * Detects health checks aimed at this node's own VIPs. They cannot work, because local traffic is not
     * load-balanced.
     */
    static final class OwnListeners {

        private final Map<IpAddress, List<Proxy>> proxies = new HashMap<>();

        OwnListeners(List<ProxyStatus> statuses) {
            for (ProxyStatus status : statuses) {
                Proxy proxy = status.proxy();
                if (proxy.listen().protocols().contains(Protocol.TCP)) {
                    for (IpAddress vip : proxy.listen().addresses()) {
                        proxies.computeIfAbsent(vip, _ -> new ArrayList<>()).add(proxy);
                    }
                }
            }
        }

        Optional<String> warning(ProxyTarget target, Probe probe) {
            Endpoint endpoint = probe.place();
            return proxies.getOrDefault(endpoint.address(), List.of()).stream()
                    .filter(proxy -> proxy.listen().ports().stream().anyMatch(ports -> ports.contains(endpoint.port())))
                    .filter(_ -> probe.check().needsPort() && endpoint.zone().isEmpty())
                    .findFirst()
                    .map(proxy -> target + ": its checks go to " + endpoint + ", where proxy " + proxy.name()
                            + " of this node listens: they bypass the data path and reach this host itself or nothing;"
                            + " set another target, another :port of its :health-check, or :type :none");
        }
    }
}
