package io.weir.node.checks;

import io.weir.admin.metrics.CheckLatencies;
import io.weir.cluster.facts.LocalChecks;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.CheckResults;
import io.weir.engine.loop.Engine;
import io.weir.model.Desired;
import io.weir.model.HealthCheck;
import io.weir.model.Interrupts;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.model.TargetSource;
import io.weir.node.discovery.Discovery;
import io.weir.node.operations.Probes;
import io.weir.probe.CheckResult;
import io.weir.probe.DsrCheckRouter;
import io.weir.probe.HealthProber;
import io.weir.probe.NameResolver;
import io.weir.probe.NameStatus;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a node's health checks and DNS lookups. A background task updates both when the configuration changes. */
public final class TargetProbes implements Probes, LocalChecks, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(TargetProbes.class);
    private static final Duration MAX_WAIT = Duration.ofSeconds(1);

    private final Engine engine;
    private final TargetChecks checks;
    private final NameLookups names;
    private final Scheduler scheduler = new Scheduler();
    private Snapshot lastSnapshot = Snapshot.NONE;
    private CheckResults lastResults;

    /** Guarded by {@code this}. */
    private boolean isPaused;

    private volatile CheckResults appliedResults;
    private volatile boolean hasFirstResults;

    private volatile Map<ProxyTarget, Set<NodeId>> checkedByPeers = Map.of();

    /**
     * The targets discovered at startup. The node is not ready until it has checked their health. It does not wait for
     * targets discovered later, or it might never become ready.
     */
    private volatile Optional<Set<ProxyTarget>> initialTargets = Optional.empty();

    public TargetProbes(
            Engine engine,
            NameResolver resolver,
            Optional<Path> dnsCache,
            Discovery discovery,
            DsrCheckRouter dsrRouter) {
        this.engine = engine;
        this.appliedResults = engine.state().checks();
        this.lastResults = appliedResults;
        this.checks = new TargetChecks(engine, dsrRouter);
        this.names = new NameLookups(engine, resolver, dnsCache, discovery);
    }

    public TargetProbes start(Desired desired, Set<String> optionalHosts) {
        names.start(desired, optionalHosts);
        checks.prober.start();
        scheduler.loop("probing", this::awaitAndUpdate);
        return this;
    }

    /** Ignores the engine's snapshots until {@link #resumeUpdates}, so that no new health check or periodic DNS lookup starts. */
    public synchronized void pauseUpdates() {
        isPaused = true;
    }

    public synchronized void resumeUpdates() {
        isPaused = false;
        update();
    }

    private void awaitAndUpdate() throws InterruptedException {
        Snapshot next = engine.awaitAfter(lastSnapshot.generation(), MAX_WAIT);
        CheckResults before = lastResults;
        lastResults = engine.state().checks();
        if (!next.hasProxiesOf(lastSnapshot.proxies())
                || !next.settings().equals(lastSnapshot.settings())
                || lastResults != before) {
            update();
        }
        names.resolveIfHostsFileChanged();
        lastSnapshot = next;
    }

    /** Synchronized, so that an old snapshot cannot override a new one. */
    private synchronized void update() {
        CheckResults results = engine.state().checks();
        Snapshot snapshot = engine.snapshot();
        if (isPaused || snapshot.settings().isEmpty()) {
            return; // the programs are not attached yet, or the engine has no configuration
        }
        try {
            names.update(snapshot);
            checks.update(snapshot, names.recentTargets(snapshot.proxies()), checkedByPeers.keySet());
            appliedResults = results;
        } catch (RuntimeException e) {
            LOG.error("cannot update the health checks and name lookups; the previous ones continue", e);
        }
    }

    public Optional<String> startupBlocker() {
        if (hasFirstResults) {
            return Optional.empty();
        }
        CheckResults results = engine.state().checks();
        List<ProxyStatus> proxies = engine.snapshot().proxies();
        Set<ProxyTarget> initial = initialTargets.orElseGet(() -> proxies.stream()
                .filter(status -> TargetSource.isUsedBy(status.proxy()))
                .flatMap(ProxyStatus::proxyTargets)
                .collect(Collectors.toSet()));
        initialTargets = Optional.of(initial);
        hasFirstResults = proxies.stream()
                .flatMap(status -> TargetSource.isUsedBy(status.proxy())
                        ? status.proxyTargets().filter(initial::contains)
                        : status.proxyTargets())
                .noneMatch(results::awaitsFirstCheck);
        return hasFirstResults ? Optional.empty() : Optional.of("the first health checks have no results yet");
    }

    /** Waits for the first check results, but at most a minute, so that slow targets cannot block startup. */
    public void awaitFirstChecks() {
        Interrupts.await(() -> {
            long deadline = engine.now() + Duration.ofMinutes(1).toMillis();
            Snapshot latest = engine.snapshot();
            while (startupBlocker().isPresent() && !engine.isClosed() && engine.now() < deadline) {
                latest = engine.awaitAfter(latest.generation(), MAX_WAIT);
            }
        });
    }

    /**
     * Passes the targets' health check settings to the listener, now and after each change. The cluster uses them to
     * divide the checks among its nodes.
     */
    public void onChecksChange(Consumer<Map<ProxyTarget, HealthCheck>> listener) {
        checks.setListener(listener);
    }

    /**
     * Stops checking these targets on this node, because peers check them. The targets keep their status. If a later
     * call omits a target, this node immediately starts checking that target again.
     */
    @Override
    public void setRemoteCheckers(Map<ProxyTarget, Set<NodeId>> targets) {
        checkedByPeers = Map.copyOf(targets);
        // Update on another thread, because the caller holds a lock that update() may wait for.
        Thread.ofVirtual().name("weir-check-shares").start(this::update);
    }

    @Override
    public void recheck(Set<ProxyTarget> targets) {
        checks.prober.resetAndCheck(targets);
    }

    @Override
    public Map<ProxyTarget, HealthProber.Standing> standings() {
        if (engine.state().checks() != appliedResults) {
            update(); // update first, so that the result includes targets that were just added
        }
        return checks.prober.standings();
    }

    @Override
    public Set<NodeId> checkedBy(ProxyTarget target) {
        return checkedByPeers.getOrDefault(target, Set.of());
    }

    @Override
    public Optional<CompletionStage<CheckResult>> checkNow(ProxyTarget target) {
        return retryAfterUpdate(() -> checks.checkNow(target));
    }

    public void checkUnreachableTargets() {
        checks.prober.checkUnreachableTargets();
    }

    public CheckLatencies latencies() {
        return checks.reporter.latencies;
    }

    @Override
    public List<IpAddress> resolve(String host) {
        return names.resolve(host);
    }

    /** Returns the given host names that still have no address after a new DNS lookup. */
    public Set<String> unresolved(Set<String> hosts) {
        return names.unresolved(hosts);
    }

    /** Whether the last lookup of a name found addresses; empty if no target uses the name. */
    public Optional<Boolean> isResolved(String host) {
        return names.watch.status(host).map(status -> status.consecutiveFailures() == 0 && !status.isUnresolved());
    }

    @Override
    public Collection<NameStatus> names() {
        return names.watch.statuses().values();
    }

    @Override
    public Optional<CompletionStage<NameStatus>> resolveNow(String host) {
        return retryAfterUpdate(() -> names.watch.resolveNow(host));
    }

    @Override
    public Subscription<NameStatus> subscribe(int capacity) {
        return names.results.subscribe(capacity);
    }

    /** Runs the query. If it finds nothing, refreshes the possibly stale target list and runs the query again. */
    private <T> Optional<T> retryAfterUpdate(Supplier<Optional<T>> query) {
        return query.get().or(() -> {
            update();
            return query.get();
        });
    }

    @Override
    public void close() {
        scheduler.close();
        checks.close();
        names.close();
    }
}
