package io.weir.node;

import io.prometheus.client.Collector;
import io.weir.admin.RefusedCalls;
import io.weir.admin.metrics.Metrics;
import io.weir.admin.metrics.Metrics.Format;
import io.weir.admin.metrics.ReloadCounts;
import io.weir.api.Circuits;
import io.weir.api.Cluster;
import io.weir.api.Connections;
import io.weir.api.Dns;
import io.weir.api.Drains;
import io.weir.api.Health;
import io.weir.api.Interfaces;
import io.weir.api.Operations;
import io.weir.api.Persistence;
import io.weir.api.Proxies;
import io.weir.api.RateLimiting;
import io.weir.api.Routes;
import io.weir.api.SniRoutes;
import io.weir.api.Stats;
import io.weir.cluster.SharedFacts;
import io.weir.config.RunConditions;
import io.weir.dataplane.KernelDataplane;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.flows.KernelFailures;
import io.weir.dataplane.flows.KernelInspection;
import io.weir.engine.DataplaneException;
import io.weir.engine.Notice;
import io.weir.engine.NoticeLog;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.image.Image;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Outage;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.Settings.OnStop;
import io.weir.model.Subscription;
import io.weir.node.checks.TargetProbes;
import io.weir.node.host.DsrCheckRoutes;
import io.weir.node.host.EndpointProbes;
import io.weir.node.host.HostListeners;
import io.weir.node.host.HostView;
import io.weir.node.host.HostWatch;
import io.weir.node.host.InferredRoles;
import io.weir.node.host.NextHopWatch;
import io.weir.node.host.OpenResources;
import io.weir.node.host.PinOwnership;
import io.weir.node.host.ReadyFile;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.ServerMacs;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.NodeStats;
import io.weir.node.operations.SnapshotLookup;
import io.weir.node.operations.TrackedConnections;
import io.weir.node.peers.ClusterControl;
import io.weir.node.peers.ClusterReload;
import io.weir.node.peers.ClusterService;
import io.weir.node.peers.MembershipNotifier;
import io.weir.node.peers.PortShares;
import io.weir.node.peers.RevisionService;
import io.weir.node.peers.SharedConfiguration;
import io.weir.node.peers.StoredRevisions;
import io.weir.node.problems.ForwardingOff;
import io.weir.node.problems.OutageWatch;
import io.weir.node.problems.VipOwnerRecord;
import io.weir.node.state.StateStore;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts;
import io.weir.stats.FailureLog;
import io.weir.stats.FlowStatistics;
import io.weir.stats.diagnosis.Diagnosis;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A running node. It starts its parts in this order: the data path, the
 * engine that writes to it, the watch of the host's network, the health checks and name lookups of targets, and the
 * reader of flow events. With a cluster, the exchange with peers starts first and stops last.
 */
public final class Node implements Operations {

    /** The engine writes to the kernel in its turns, which may wait for a busy processor. */
    private static final long LONGEST_TURN_MS = 20_000;

    private final PinOwnership pins;
    private final OpenResources resources;
    private final Optional<ClusterService> clusterService;
    private final KernelDataplane dataplane;
    private final Engine engine;
    private final Scheduler scheduler = new Scheduler();
    private final StateStore keeper;
    private final TargetProbes probes;
    private final EngineOperations local;
    private volatile EngineOperations operations;
    private volatile Optional<SharedConfiguration> shared = Optional.empty();
    private final FlowStatistics statistics;
    private final Connections connections;
    private final DataPathCounts counts;
    private final Metrics metrics;
    private final VipWatch vips;
    private final PoolServices pools;
    private final Diagnosis diagnosis;
    private final OutageWatch outages = new OutageWatch(System::nanoTime);
    private final ForwardingOff forwarding = new ForwardingOff();
    private final RefusedCalls refusedCalls = new RefusedCalls();
    private final ReloadCounts reloads = new ReloadCounts(System.currentTimeMillis() / 1e3);
    private final AtomicBoolean closed = new AtomicBoolean();

    /**
     * @param resources collects everything that is opened, so that the caller can close it if this constructor fails
     * @param optionalHosts host names that may be unresolved at this start
     */
    private Node(
            PinOwnership pins,
            OpenResources resources,
            Desired desired,
            Optional<Path> file,
            Set<String> optionalHosts) {
        this.pins = pins;
        this.resources = resources;
        this.clusterService = ClusterService.of(desired.settings());
        clusterService.ifPresent(cluster -> resources.add(cluster, ClusterService::close));
        this.dataplane = resources.add(
                KernelDataplane.open(desired.settings(), ObjectFiles.shipped(), HostListeners.interfaces(desired)),
                KernelDataplane::close);
        Optional<SharedFacts> facts = clusterService.map(ClusterService::facts);
        Outbox peers = facts.<Outbox>map(shared -> shared).orElse(Outbox.NONE);
        this.engine = resources.add(new Engine(dataplane, dataplane, dataplane, peers), Engine::close);
        this.keeper = resources.add(
                new StateStore(desired.settings().pinPath(), file, pins.isAdopted(), engine, facts), StateStore::close);
        Optional<Image> inherited = keeper.isInherited() ? Optional.of(dataplane.read()) : Optional.empty();
        engine.start();
        resources.add(scheduler, Scheduler::close);
        NoticeLog.start(scheduler, engine.subscribe(NoticeLog.CAPACITY));
        NextHopWatch nextHops = resources
                .add(new NextHopWatch(desired.settings().pinPath()), NextHopWatch::close)
                .start();
        ServerMacs serverMacs = new ServerMacs(dataplane::writeServerMacs);
        Consumer<Set<Endpoint>> reported = targets -> {
            nextHops.changed(targets);
            dataplane.reviewSourcePorts();
            serverMacs.update(engine.snapshot());
            clusterService.ifPresent(ClusterService::networkChanged);
        };
        resources
                .add(new HostWatch(engine, HostView.ofKernel(), reported), HostWatch::close)
                .start(targets(desired));
        this.probes = resources.add(
                TargetProbes.over(engine, desired.settings().control(), new DsrCheckRoutes(dataplane.checks())::put),
                TargetProbes::close);
        this.local = new EngineOperations(engine, probes, keeper::flush);
        this.operations = local;
        SnapshotLookup names = new SnapshotLookup(engine::snapshot);
        clusterService.ifPresent(
                cluster -> cluster.replicate(dataplane, () -> engine.snapshot().proxyNames(), resources));
        FailureLog failures = resources.add(
                new FailureLog(resources.add(dataplane.failures(names), KernelFailures::close)), FailureLog::close);
        this.statistics = resources.add(
                clusterService
                        .flatMap(ClusterService::observer)
                        .map(observer -> new FlowStatistics(dataplane.events(), names, failures, observer))
                        .orElseGet(() -> new FlowStatistics(dataplane.events(), names, failures)),
                FlowStatistics::close);
        EndpointProbes.start(scheduler, statistics.stream());
        this.connections = new TrackedConnections(dataplane, names);
        this.counts = dataplane.counters();
        this.diagnosis = new Diagnosis(
                engine::snapshot,
                resources.add(dataplane.inspection(names), KernelInspection::close),
                failures,
                counts);
        this.pools = resources.add(new PoolServices(engine, dataplane, clusterService), PoolServices::close);
        this.vips = resources.add(
                new VipWatch(
                        RuntimeFile.ROLES.of(desired.settings().pinPath()),
                        new InferredRoles(),
                        (instance, role, why) -> engine.announce(new Notice.VipNotice(instance, role, why))),
                VipWatch::close);
        this.metrics = new Metrics(
                engine::snapshot,
                counts,
                probes.latencies(),
                statistics.latencies(),
                probes::isResolved,
                reloads,
                vips::roles,
                refusedCalls::counts,
                outages::all,
                () -> cluster().status(),
                Version.text());
        dataplane.awaitPrograms();
        local.allowUnresolved(optionalHosts);
        probes.start(desired, optionalHosts);
        keeper.restore(desired, inherited, probes::resolve);
    }

    /** Starts a node inside another program, and waits for the first health checks. */
    public static Node startEmbedded(Desired desired) {
        Node node = start(desired, Optional.empty());
        node.awaitFirstChecks();
        node.peers().ifPresent(peers -> peers.reportOutWhen(() -> false));
        return node;
    }

    /**
     * Does not wait for the first health checks.
     *
     * @param file that the configuration was read from
     */
    public static Node start(Desired own, Optional<Path> file) {
        RunConditions.require(own);
        PinOwnership pins = PinOwnership.acquire(own.settings().pinPath());
        OpenResources resources = new OpenResources();
        try {
            ReadyFile.removeUnlessAttached(own.settings().pinPath());
            if (!pins.isAdopted() || !own.settings().revisions()) {
                RuntimeFile.RUNNING_REVISION.of(own.settings().pinPath()).remove();
            }
            Optional<StoredRevisions> stored =
                    own.settings().revisions() ? Optional.of(StoredRevisions.of(own, file)) : Optional.empty();
            Desired desired = stored.map(StoredRevisions::desired).orElse(own);
            Node node = new Node(
                    pins,
                    resources,
                    desired,
                    file,
                    stored.map(StoredRevisions::optionalHosts).orElse(Set.of()));
            node.apply(desired);
            node.requireListening();
            node.statistics.start();
            node.share(own, stored);
            node.clusterService.ifPresent(node::join);
            node.keeper.start();
            node.pools.start(node.counts);
            node.watchOutages(desired.settings().pinPath());
            return node;
        } catch (RuntimeException failed) {
            try {
                undoStart(resources, pins);
            } catch (RuntimeException also) {
                failed.addSuppressed(also);
            }
            throw failed;
        }
    }

    private static void undoStart(OpenResources resources, PinOwnership pins) {
        try {
            resources.close();
        } finally {
            pins.undoStart();
        }
    }

    private void share(Desired own, Optional<StoredRevisions> stored) {
        shared = Optional.of(resources.add(
                new SharedConfiguration(own, stored, clusterService, local, probes::unresolved, counts),
                SharedConfiguration::close));
        revisions().ifPresent(revisions -> operations = local.revisedBy(revisions::change));
    }

    EngineOperations operations() {
        return operations;
    }

    SharedConfiguration shared() {
        return shared.orElseThrow();
    }

    Optional<RevisionService> revisions() {
        return shared.flatMap(SharedConfiguration::revisions);
    }

    @Override
    public void apply(Desired desired) {
        revisions().ifPresentOrElse(revisions -> revise(revisions, desired), () -> local.apply(desired));
        follow(desired.settings());
    }

    @Override
    public void replace(Desired desired) {
        revisions().ifPresentOrElse(revisions -> revise(revisions, desired), () -> local.replace(desired));
        follow(desired.settings());
    }

    private void revise(RevisionService revisions, Desired desired) {
        revisions.change(_ -> local.trial(desired));
        if (!status().settings().equals(Optional.of(desired.settings()))) {
            revisions.replaceOwn(desired);
        }
    }

    /** For a node with revisions, whose file has been read again. */
    void replaceOwn(Desired desired) {
        revisions().orElseThrow().replaceOwn(desired);
        follow(desired.settings());
    }

    private void follow(Settings settings) {
        statistics.accessLog(settings.control().accessLog());
        vips.listen(settings.control().vrrpNotifyFifo());
    }

    /**
     * Joins the cluster. Its resources are added again at the end, so that {@link #close} first tells the peers that
     * this node leaves.
     */
    private void join(ClusterService cluster) {
        Consumer<Notice.MemberNotice> shares = new PortShares(cluster.membership(), dataplane)::changed;
        MembershipNotifier.start(scheduler, cluster.membership(), shares.andThen(engine::announce));
        cluster.start(engine, probes);
        resources.add(cluster, ClusterService::close);
    }

    private void watchOutages(Path pinPath) {
        NodeOutages.connect(
                outages,
                this,
                vips,
                counts,
                forwarding,
                new VipOwnerRecord(RuntimeFile.HELD_VIPS.of(pinPath), pins.isAdopted()));
        resources.add(outages, OutageWatch::close).start();
    }

    Optional<ClusterService> peers() {
        return clusterService;
    }

    OutageWatch outages() {
        return outages;
    }

    /** Why this host should take no VIP although its data path is attached. */
    Optional<String> standstill() {
        return forwarding.standstill().or(() -> revisions().flatMap(RevisionService::yields));
    }

    /**
     * Reads the keys of the cluster again. The result switches to them.
     *
     * @throws IllegalStateException if they cannot be used
     */
    ClusterReload rereadKeys(io.weir.model.Cluster settings) {
        return clusterService.map(peers -> peers.reload(settings)).orElse(ClusterReload.NONE);
    }

    /** What this node still waits for after its start: its peers' state, or the first health checks. Once empty, it stays so. */
    Optional<String> starting() {
        return clusterService.flatMap(ClusterService::behind).or(this::firstChecks);
    }

    Optional<String> firstChecks() {
        return probes.firstChecks();
    }

    void awaitFirstChecks() {
        probes.awaitFirstChecks();
    }

    Optional<String> delayedBindingRefusal() {
        return dataplane.delayedBindingRefusal();
    }

    /** Why a restart would forget something, or why the last one has. */
    Optional<String> stateTrouble() {
        return keeper.trouble().or(() -> revisions().flatMap(RevisionService::storageError));
    }

    /** The targets whose checks have other results on peers than here. */
    List<Outage> disagreements() {
        return clusterService.map(cluster -> cluster.facts().disagreements()).orElse(List.of());
    }

    /** Whether the engine still handles events. It does so each second, however little happens. */
    boolean works() {
        return engine.now() - engine.lastTurn() < LONGEST_TURN_MS;
    }

    Set<ProxyTarget> localFaults() {
        return engine.state().checks().localFaults();
    }

    /** The results of reloads. */
    public ReloadCounts reloads() {
        return reloads;
    }

    /** The requests that the admin API refused because of their caller. */
    RefusedCalls refusedCalls() {
        return refusedCalls;
    }

    /** Those of some host names that have no known address. */
    Set<String> unresolved(Set<String> hosts) {
        return probes.unresolved(hosts);
    }

    @Override
    public Proxies proxies() {
        return operations.proxies();
    }

    @Override
    public Routes routes(String proxy) {
        return operations.routes(proxy);
    }

    @Override
    public SniRoutes sniRoutes(String proxy) {
        return operations.sniRoutes(proxy);
    }

    @Override
    public Interfaces interfaces() {
        return operations.interfaces();
    }

    @Override
    public Health health() {
        return operations.health();
    }

    @Override
    public Drains drains() {
        return operations.drains();
    }

    @Override
    public Circuits circuits() {
        return operations.circuits();
    }

    @Override
    public Dns dns() {
        return operations.dns();
    }

    @Override
    public RateLimiting rateLimits() {
        return operations.rateLimits();
    }

    @Override
    public void enableStatistics(boolean enabled) {
        operations.enableStatistics(enabled);
    }

    @Override
    public void rebalance() {
        operations.rebalance();
    }

    @Override
    public Snapshot status() {
        return operations.status();
    }

    Subscription<Notice> notices(int capacity) {
        return engine.subscribe(capacity);
    }

    /** Lists, counts and ends connections. */
    public Connections connections() {
        return connections;
    }

    /** Lists and clears the clients that stored persistence keeps with their servers. */
    public Persistence persistence() {
        return pools.persistence();
    }

    Diagnosis diagnosis() {
        return diagnosis;
    }

    PoolServices pools() {
        return pools;
    }

    /** Statistics and events of connections. */
    public Stats stats() {
        return new NodeStats(operations, statistics, connections, counts);
    }

    /** The node's peers. */
    public Cluster cluster() {
        return clusterService
                .<Cluster>map(peers -> new ClusterControl(peers, engine, counts))
                .orElse(Cluster.NONE);
    }

    FlowStatistics statistics() {
        return statistics;
    }

    /** The VRRP role of this node for each VRRP instance, as keepalived reports it; empty until it reports one. */
    public Map<String, VipRole> vipRoles() {
        return vips.roles();
    }

    /** All metrics in the text format of Prometheus, as the metrics listener serves them. */
    public String metrics() {
        return metrics.text(Format.PROMETHEUS);
    }

    /**
     * The same for a {@link io.prometheus.client.CollectorRegistry} of the program. Unregister it before the load balancer is
     * closed: after that it can read nothing, and a scrape of the registry fails.
     */
    public Collector collector() {
        return metrics.collector();
    }

    /** The metrics for the metrics listener. */
    Metrics allMetrics() {
        return metrics;
    }

    private void requireListening() {
        // Interfaces that the operator has detached are no failure.
        Map<String, Boolean> overrides = engine.state().overrides();
        List<HookStatus> hooks = listeningHooks(status())
                .filter(hook -> overrides.getOrDefault(hook.interfaceName(), true))
                .toList();
        if (!hooks.isEmpty() && hooks.stream().allMatch(hook -> hook.attached().isEmpty())) {
            HookStatus first = hooks.getFirst();
            throw new DataplaneException("cannot listen on " + first.interfaceName() + ": " + first.why(), 0);
        }
    }

    static Stream<HookStatus> listeningHooks(Snapshot snapshot) {
        return snapshot.hooks().stream().filter(hook -> hook.purposes().contains(Purpose.LISTEN));
    }

    private static Set<Endpoint> targets(Desired desired) {
        return desired.proxies().stream()
                .flatMap(Proxy::groups)
                .flatMap(group -> group.targets().stream())
                .flatMap(target -> target.destination() instanceof Destination.Fixed fixed
                        ? Stream.of(fixed.endpoint())
                        : Stream.of())
                .collect(Collectors.toUnmodifiableSet());
    }

    boolean detachesOnStop() {
        return status().settings()
                .filter(settings -> settings.onStop() == OnStop.DETACH)
                .isPresent();
    }

    /** Stops the load balancer. The data path keeps forwarding, unless the settings have {@code :on-stop :detach}. */
    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            boolean detach = detachesOnStop();
            try {
                resources.close();
            } finally {
                pins.release(detach);
            }
        }
    }

    /** Stops the load balancer after a failed start, and leaves this host as it was before. */
    void undoStart() {
        if (closed.compareAndSet(false, true)) {
            undoStart(resources, pins);
        }
    }
}
