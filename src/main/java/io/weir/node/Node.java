package io.weir.node;

import io.weir.admin.RefusedCalls;
import io.weir.admin.metrics.Metrics;
import io.weir.admin.metrics.NodeMetrics;
import io.weir.admin.metrics.ReloadCounts;
import io.weir.api.Cluster;
import io.weir.api.Connections;
import io.weir.api.Operations;
import io.weir.api.Persistence;
import io.weir.api.Stats;
import io.weir.cluster.SharedFacts;
import io.weir.config.RunConditions;
import io.weir.dataplane.KernelDataplane;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.flows.KernelFailures;
import io.weir.dataplane.flows.KernelInspection;
import io.weir.engine.NoticeLog;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.image.Image;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Settings.OnStop;
import io.weir.node.checks.TargetProbes;
import io.weir.node.discovery.Discovery;
import io.weir.node.host.DsrCheckRoutes;
import io.weir.node.host.EndpointProbes;
import io.weir.node.host.HostListeners;
import io.weir.node.host.HostView;
import io.weir.node.host.HostWatch;
import io.weir.node.host.InferredRoles;
import io.weir.node.host.NeighbourSolicitations;
import io.weir.node.host.NextHopWatch;
import io.weir.node.host.OpenResources;
import io.weir.node.host.PinLock;
import io.weir.node.host.ReadyFile;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.ServerMacs;
import io.weir.node.host.StateDirectory;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.NodeStats;
import io.weir.node.operations.StoredClients;
import io.weir.node.operations.TrackedConnections;
import io.weir.node.peers.ClusterControl;
import io.weir.node.peers.ClusterService;
import io.weir.node.peers.EarlyJoin;
import io.weir.node.peers.SharedConfiguration;
import io.weir.node.peers.StoredRevisions;
import io.weir.node.problems.ForwardingOff;
import io.weir.node.problems.OutageWatch;
import io.weir.node.state.StateStore;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole;
import io.weir.probe.DnsResolver;
import io.weir.stats.DataPathCounts;
import io.weir.stats.FailureLog;
import io.weir.stats.FlowStatistics;
import io.weir.stats.FlowStream;
import io.weir.stats.IndexLookup;
import io.weir.stats.diagnosis.Diagnosis;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** A running Weir instance. The constructor starts the components, and {@link #close} stops them in reverse order. */
public final class Node implements AutoCloseable {

    final Optional<ClusterService> clusterService;
    final KernelDataplane dataplane;
    final DataPathCounts counts;
    final Engine engine;
    final StateStore stateStore;
    final Discovery discovery;
    final TargetProbes probes;
    final FlowStatistics statistics;
    final Diagnosis diagnosis;
    final VipWatch vipWatch;
    final SharedConfiguration sharedConfig;
    final NodeOperations operations;
    final ForwardingOff forwarding = new ForwardingOff();
    final RefusedCalls refusedCalls = new RefusedCalls();
    final OutageWatch outages = new OutageWatch(System::nanoTime);

    private final PinLock pinLock;
    private final Optional<EarlyJoin> earlyJoin;
    private final OpenResources resources;
    private final Connections connections;
    private final Metrics metrics;
    private final ReloadCounts reloads = new ReloadCounts(System.currentTimeMillis() / 1e3);
    private final AtomicBoolean closed = new AtomicBoolean();

    public static Node startEmbedded(Desired desired) {
        Node node = start(desired, Optional.empty(), () -> {});
        node.confirmStart();
        node.probes.awaitFirstChecks();
        node.clusterService.ifPresent(peers -> peers.setOutOfService(() -> false));
        return node;
    }

    /**
     * Starts a node without waiting for the first health checks. A failed start leaves this host as it was.
     *
     * @param localConfig the local configuration. With {@code :revisions true}, the node takes its proxies from its
     *     stored copy of the cluster-wide configuration instead
     * @param file the file that the configuration was read from
     * @param precondition may refuse the start. It runs when no other node uses the pin path, before any change to the
     *     data path or the cluster
     */
    public static Node start(Desired localConfig, Optional<Path> file, Runnable precondition) {
        RunConditions.require(localConfig);
        PinLock pinLock = PinLock.acquire(localConfig.settings().pinPath());
        OpenResources resources = new OpenResources();
        try {
            precondition.run();
            return new Node(localConfig, file, pinLock, resources);
        } catch (RuntimeException e) {
            try {
                stop(resources, pinLock, !pinLock.isAdopted());
            } catch (RuntimeException suppressed) {
                e.addSuppressed(suppressed);
            }
            throw e;
        }
    }

    /** @param resources collects everything that is opened, so that the caller can close it if the start fails */
    private Node(Desired localConfig, Optional<Path> file, PinLock pinLock, OpenResources resources) {
        this.pinLock = pinLock;
        this.resources = resources;

        // 1. Remove stale runtime files, and choose the initial configuration.
        ReadyFile.removeUnlessAttached(localConfig.settings().pinPath());
        if (!pinLock.isAdopted() || !localConfig.settings().revisions()) {
            RuntimeFile.RUNNING_REVISION.of(localConfig.settings().pinPath()).remove();
        }
        Optional<StoredRevisions> stored = localConfig.settings().revisions()
                ? Optional.of(StoredRevisions.of(localConfig, file))
                : Optional.empty();
        Desired desired = stored.map(StoredRevisions::desired).orElse(localConfig);
        Set<String> optionalHosts = stored.map(StoredRevisions::optionalHosts).orElse(Set.of());
        Settings settings = desired.settings();
        Path pinPath = settings.pinPath();

        // 2. Open the cluster port and the data path, and start the engine that writes to the data path.
        this.clusterService = ClusterService.of(settings).map(cluster -> resources.add(cluster, ClusterService::close));
        this.dataplane = resources.add(
                KernelDataplane.open(settings, ObjectFiles.bundled(), HostListeners.interfaces(desired)),
                KernelDataplane::close);
        this.counts = dataplane.counters();
        Optional<SharedFacts> facts = clusterService.map(ClusterService::facts);
        Outbox peers = facts.map(Outbox.class::cast).orElse(Outbox.NONE);
        this.engine = resources.add(new Engine(dataplane, dataplane, dataplane, peers), Engine::close);
        this.stateStore =
                resources.add(new StateStore(pinPath, file, pinLock.isAdopted(), engine, facts), StateStore::close);
        Optional<Image> inherited = stateStore.isInherited() ? Optional.of(dataplane.read()) : Optional.empty();
        engine.start();
        Scheduler scheduler = resources.add(new Scheduler(), Scheduler::close);
        NoticeLog.start(scheduler, engine.subscribe(NoticeLog.CAPACITY));

        // 3. Connect the sources of events: the host's network, health checks, flows and keepalived.
        HostWatch network = watchNetwork(desired);
        DnsResolver resolver = new DnsResolver();
        Path cacheFile = StateDirectory.file("discovered", pinPath);
        this.discovery =
                new Discovery(this::onDiscovered, resolver, file, cacheFile, engine::now, Discovery.fileReader());
        DsrCheckRoutes dsrRoutes = new DsrCheckRoutes(dataplane.checks());
        this.probes = new TargetProbes(engine, resolver, settings.control().dnsCache(), discovery, dsrRoutes::put);
        resources.add(probes, TargetProbes::close);
        network.onRouteChange(probes::checkUnreachableTargets);
        SnapshotLookup lookup = new SnapshotLookup(engine);
        Optional<FlowStream.Observer> replication =
                clusterService.flatMap(cluster -> cluster.replicate(dataplane, engine, resources));
        FailureLog failures = resources.add(
                new FailureLog(resources.add(dataplane.failures(lookup), KernelFailures::close)), FailureLog::close);
        this.statistics = resources.add(
                new FlowStatistics(dataplane.events(), lookup, failures, replication), FlowStatistics::close);
        EndpointProbes.start(scheduler, statistics.stream(), this::listenersToProbe);
        this.connections = new TrackedConnections(dataplane, lookup);
        KernelInspection inspection = resources.add(dataplane.inspection(lookup), KernelInspection::close);
        this.diagnosis = new Diagnosis(engine::snapshot, inspection, failures, counts);
        PoolServices pools = resources.add(new PoolServices(engine, dataplane, clusterService), PoolServices::close);
        this.vipWatch = resources.add(
                new VipWatch(RuntimeFile.ROLES.of(pinPath), new InferredRoles(), engine::publish), VipWatch::close);
        this.metrics = new Metrics(
                engine::snapshot,
                counts,
                probes.latencies(),
                statistics.latencies(),
                () -> cluster().status(),
                new NodeMetrics(
                        Version.text(),
                        probes::isResolved,
                        reloads,
                        vipWatch::roles,
                        refusedCalls::counts,
                        outages::all));

        // 4. Resolve the host names, restore the state of the previous process, and apply the configuration.
        EngineOperations local = new EngineOperations(engine, probes, stateStore::flush, network::awaitInterfaces);
        local.allowUnresolved(optionalHosts);
        probes.start(desired, optionalHosts);
        stateStore.restore(desired, inherited, probes::resolve);
        InitialConfiguration initial = new InitialConfiguration(engine, local, probes, dataplane::awaitPrograms);
        this.earlyJoin = clusterService.map(cluster -> new EarlyJoin(cluster.membership(), pinPath));
        // A restart gains nothing from an early join, because it has waited for the verifier in step 2.
        if (earlyJoin.isPresent() && !pinLock.isAdopted()) {
            initial.apply(desired, () -> earlyJoin.get().runIfAllowed(() -> joinCluster(scheduler)));
        } else {
            initial.apply(desired);
        }
        applySettings(settings);
        statistics.start();

        // 5. Share the configuration, and join the cluster unless step 4 has done so.
        stored.ifPresent(revisions -> revisions.storeFirst(localConfig));
        this.sharedConfig = new SharedConfiguration(
                stored, clusterService, local, probes::unresolved, vipWatch::roles, discovery, counts, resources);
        this.operations = new NodeOperations(local, sharedConfig.revisions(), this::applySettings);
        joinCluster(scheduler);

        // 6. Start the tasks that need an active configuration.
        stateStore.start();
        pools.start();
        NodeOutages.register(this, pinPath, pinLock.isAdopted());
        // Resources close in reverse order. Add the outage poller last, so that it stops before the parts it watches.
        resources.add(new Scheduler(), Scheduler::close).every("outages", OutageWatch.INTERVAL, outages::poll);
    }

    private void joinCluster(Scheduler scheduler) {
        clusterService.ifPresent(cluster -> {
            cluster.start(engine, probes, dataplane, scheduler);
            // At shutdown, the cluster service must close before the engine that it uses. The resource added last is
            // closed first, so add the service again.
            resources.add(cluster, ClusterService::close);
        });
    }

    private HostWatch watchNetwork(Desired desired) {
        NextHopWatch nextHops = new NextHopWatch(desired.settings().pinPath());
        resources.add(nextHops, NextHopWatch::close);
        ServerMacs serverMacs = new ServerMacs(dataplane::writeServerMacs);
        Consumer<Set<Endpoint>> onChange = targets -> {
            nextHops.requestScan(targets);
            dataplane.refreshSourcePorts();
            serverMacs.update(engine.snapshot());
            clusterService.ifPresent(ClusterService::networkChanged);
        };
        Set<Endpoint> fixedTargets =
                desired.proxies().stream().flatMap(Proxy::fixedEndpoints).collect(Collectors.toUnmodifiableSet());
        return resources
                .add(new HostWatch(engine, new HostView(), onChange), HostWatch::close)
                .onAddressChange(dataplane::writeOwnAddresses)
                .onIpv6AddressChange(NeighbourSolicitations::repeatUnanswered)
                .start(fixedTargets);
    }

    private List<Flow.Peer> listenersToProbe(Flow.Peer target) {
        return clusterService
                .map(cluster -> cluster.listenersToProbe(target, engine.snapshot()))
                .orElse(List.of());
    }

    private void onDiscovered(Event.Discovered event) {
        engine.report(event);
        statistics.latencies().retainTargets(engine.snapshot().targets().values());
    }

    private void applySettings(Settings settings) {
        statistics.configureAccessLog(settings.control().accessLog());
        vipWatch.listen(settings.control().vrrpNotifyFifo());
    }

    public Operations operations() {
        return operations;
    }

    public Connections connections() {
        return connections;
    }

    public Persistence persistence() {
        return new StoredClients(dataplane.persistence(), engine::snapshot);
    }

    public Stats stats() {
        return new NodeStats(operations, statistics, connections, counts);
    }

    public Cluster cluster() {
        return clusterService
                .<Cluster>map(peers -> new ClusterControl(peers, engine, counts))
                .orElse(Cluster.NONE);
    }

    public Map<String, VipRole> vipRoles() {
        return vipWatch.roles();
    }

    public Metrics metrics() {
        return metrics;
    }

    public ReloadCounts reloads() {
        return reloads;
    }

    Snapshot status() {
        return engine.snapshot();
    }

    boolean detachesOnStop() {
        return status().settings().map(Settings::onStop).equals(Optional.of(OnStop.DETACH));
    }

    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            stop(resources, pinLock, detachesOnStop());
        }
    }

    /** Call this after {@link #start}, once {@link #undoStart} can no longer become necessary. */
    void confirmStart() {
        earlyJoin.ifPresent(EarlyJoin::onStarted);
    }

    void undoStart() {
        if (closed.compareAndSet(false, true)) {
            stop(resources, pinLock, !pinLock.isAdopted());
        }
    }

    private static void stop(OpenResources resources, PinLock pinLock, boolean detach) {
        // An interrupted thread would not wait for other threads to stop, and would close the shared lock file.
        boolean wasInterrupted = Thread.interrupted();
        try {
            try {
                resources.close();
            } finally {
                pinLock.release(detach);
            }
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private record SnapshotLookup(Engine engine) implements IndexLookup {

        @Override
        public Optional<String> proxy(int number) {
            return Optional.ofNullable(engine.snapshot().proxyNames().get(number));
        }

        @Override
        public Optional<Endpoint> target(int index) {
            return Optional.ofNullable(engine.snapshot().targets().get(index));
        }
    }
}
