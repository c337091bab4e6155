package io.weir.node.peers;

import io.weir.cluster.AdvertisedAddress;
import io.weir.cluster.Membership;
import io.weir.cluster.NodeIdFile;
import io.weir.cluster.NodeNames;
import io.weir.cluster.SharedFacts;
import io.weir.cluster.link.Identity.Readiness;
import io.weir.cluster.link.Keyring;
import io.weir.cluster.link.LinkSecurity;
import io.weir.cluster.link.PeerAddress;
import io.weir.dataplane.KernelDataplane;
import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.engine.Notice.MemberChange;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.loop.Engine;
import io.weir.flow.DisabledReplication;
import io.weir.flow.ReplicationStatus;
import io.weir.flow.ReplicationThread;
import io.weir.model.Change;
import io.weir.model.Cluster;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Plural;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.node.checks.TargetProbes;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.OpenResources;
import io.weir.node.host.ReadyFile;
import io.weir.node.host.StateDirectory;
import io.weir.stats.FlowStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** This node's part in a cluster: membership, shared target state (health, drains), and flow replication. */
public final class ClusterService implements AutoCloseable {

    private final Membership membership;
    private final SharedFacts facts;
    private volatile Cluster settings;
    private final AtomicBoolean started = new AtomicBoolean();
    private final AtomicBoolean closed = new AtomicBoolean();
    private volatile Optional<ReplicationThread> flows = Optional.empty();

    private volatile LongSupplier unreplicatedFlows = () -> 0;

    private volatile BooleanSupplier outOfService = () -> true;
    private final InitialSync initialSync;
    private Snapshot snapshot = Snapshot.NONE;
    private volatile Supplier<Optional<String>> revisionBlocker = Optional::empty;

    private final UnreplicatedConnections unreplicated = new UnreplicatedConnections();
    private final HostBoundConnections hostBound = new HostBoundConnections(this::hasPeerInService);
    private final OrphanWait orphans = new OrphanWait(this::queryOrphans);

    private ClusterService(NodeId self, Cluster settings, boolean resumed) {
        this.settings = settings;
        Keyring keys = keyring(settings);
        boolean isGenerated = settings.nodeId().isEmpty() && NodeIdFile.isGenerated(self);
        this.membership = new Membership(self, NodeNames.ofThisHost().filter(_ -> isGenerated), settings, keys);
        this.facts = new SharedFacts(self, settings);
        LongSupplier progress = () -> flows.map(ReplicationThread::progress).orElse(0L);
        this.initialSync = new InitialSync(resumed, System::nanoTime, this::exclusion, this::missingState, progress);
        membership.setReadinessSupplier(this::readiness);
    }

    /**
     * Opens the cluster port. Returns empty if the settings enable no cluster.
     *
     * @throws IllegalStateException if the port, the keyring or the node-id file cannot be used
     */
    public static Optional<ClusterService> of(Settings settings) {
        Cluster desired = settings.control().cluster();
        if (!desired.enabled()) {
            return Optional.empty();
        }
        Path pinPath = settings.pinPath();
        NodeId self = desired.nodeId()
                .map(NodeId::new)
                .orElseGet(() -> NodeIdFile.of(StateDirectory.file("node-id", pinPath)));
        return Optional.of(
                new ClusterService(self, AdvertisedAddress.resolveAuto(desired), ReadyFile.isReady(pinPath)));
    }

    private static Keyring keyring(Cluster settings) {
        return settings.keyringFile().map(Keyring::read).orElseGet(Keyring::none);
    }

    /** @throws IllegalStateException if the settings enable a cluster and its keyring cannot be read */
    public static void requireKeyring(Cluster settings) {
        if (settings.enabled()) {
            keyring(settings);
        }
    }

    /** Shortens the first handshake with a peer. Any thread may call this before the node starts. */
    public static void warmUp(Cluster settings) {
        if (settings.enabled() && settings.keyringFile().isPresent()) {
            Keyring.warmUpCryptography();
        }
    }

    public Membership membership() {
        return membership;
    }

    public SharedFacts facts() {
        return facts;
    }

    Cluster settings() {
        return settings;
    }

    /** Returns the keys that encrypt the connections to peers. An empty keyring means no encryption. */
    Keyring keys() {
        return membership.links().security().keyring();
    }

    public Optional<FlowStream.Observer> replicate(KernelDataplane dataplane, Engine engine, OpenResources resources) {
        if (settings.sharesFlows()) {
            Supplier<Map<Integer, String>> proxyNames = () -> engine.snapshot().proxyNames();
            KernelReplicaTable shadows = dataplane.replicas(proxyNames);
            ReplicaTargets targets = new ReplicaTargets(engine::report, shadows::usedTargets);
            shadows.onUnknownFlows(unknown -> targets.onReplicasStored(unknown, engine.snapshot()));
            Duration interval = settings.gossip().pushPull();
            ReplicationThread thread =
                    ReplicationThread.start(membership.self(), dataplane.ownFlows(proxyNames), shadows, interval);
            resources.add(thread, ReplicationThread::close);
            flows = Optional.of(thread);
            resources
                    .add(new Scheduler(), Scheduler::close)
                    .loop("clustering", () -> awaitConfiguration(engine, thread, targets));
            facts.setUnclaimedFlowsTest(peer -> thread.status().shadowsOf(peer) > 0);
            membership.replicateFlows(thread);
        } else {
            unreplicatedFlows = () -> dataplane.counters().expiry().flows();
            membership.replicateFlows(new DisabledReplication());
        }
        networkChanged();
        return flows.map(FlowEventAdapter::new);
    }

    /**
     * Passes this host's addresses to the replication thread. If a VIP has moved here, that thread takes over the VIP's
     * idle connections. Active connections need no help, because their next packet triggers the takeover.
     */
    public synchronized void networkChanged() {
        Set<IpAddress> addresses = HostAddresses.read().ethernet().keySet().stream()
                .filter(address -> !address.isLinkLocal())
                .collect(Collectors.toUnmodifiableSet());
        hostBound.updateAddresses(addresses, System.nanoTime());
        flows.ifPresent(thread -> {
            thread.addresses(addresses);
            unreplicated.updateAddresses(addresses, System.nanoTime());
        });
    }

    /** See {@link UnreplicatedConnections#listenersOf}. */
    public List<Flow.Peer> listenersToProbe(Flow.Peer target, Snapshot current) {
        return unreplicated.listenersOf(target, current.proxies(), System.nanoTime());
    }

    /** Call this when the {@code :address-hook} script has moved addresses to this host. Notifies flow replication. */
    public void addressesRouted(Set<IpAddress> moved) {
        flows.ifPresent(thread -> thread.routed(moved));
    }

    ReplicationStatus replication() {
        return flows.map(ReplicationThread::status)
                .orElseGet(() -> ReplicationStatus.unshared(unreplicatedFlows.getAsLong()));
    }

    /** Starts comparing our flows with the peers' copies, in the background. */
    CompletableFuture<Void> compareFlows() {
        return flows.map(ReplicationThread::compareNow).orElseGet(() -> CompletableFuture.completedFuture(null));
    }

    public boolean hasPeerInService() {
        return !queryPeers().inService().isEmpty();
    }

    public Optional<String> takeoverBlocker() {
        PeerReadiness peers = queryPeers();
        return peers.inService().stream()
                .flatMap(peer -> takeoverBlocker(peer).stream())
                .findFirst()
                .or(() -> peers.peerMissingFlows(membership.self())
                        .map(peer -> membership.nameOf(peer)
                                + " lacks some of this node's connections: it needs the same proxies and targets, and room in :max-connections."
                                + " If you have removed a proxy, wait until its connections have ended"));
    }

    private PeerReadiness queryPeers() {
        return PeerReadiness.query(membership, settings.bindAddress());
    }

    /** Sets the callback that reports whether this node is unable to take a VIP. The callback must not block. */
    public void setOutOfService(BooleanSupplier isOut) {
        outOfService = isOut;
    }

    boolean isOutOfService() {
        return outOfService.getAsBoolean();
    }

    private Readiness readiness() {
        boolean isOut = isOutOfService();
        List<Integer> owners = new ArrayList<>();
        List<Integer> incomplete = new ArrayList<>();
        flows.ifPresent(thread -> {
            ReplicationStatus status = thread.status();
            status.peers().keySet().stream()
                    .filter(peer -> status.shadowsOf(peer) > 0)
                    .forEach(peer -> owners.add(Readiness.nameHash(peer)));
            thread.incomplete().forEach(peer -> incomplete.add(Readiness.nameHash(peer)));
        });
        return new Readiness(isOut, owners, incomplete);
    }

    private Optional<String> takeoverBlocker(NodeId peer) {
        Optional<Long> unsupported = flows.flatMap(thread -> thread.unsupportedFlows(peer)
                .completeOnTimeout(Optional.empty(), 1, TimeUnit.SECONDS)
                .join());
        if (unsupported.isEmpty()) {
            return Optional.of(membership.nameOf(peer)
                    + " does not hold this node's connections: both need :sync-conntrack, see 'weir cluster'");
        }
        return unsupported
                .filter(count -> count > 0)
                .map(count -> membership.nameOf(peer) + " cannot hold " + Plural.of(count, "connection")
                        + " of this node: upgrade it, or give full NAT :source-addresses");
    }

    /** Keeps a starting node from taking a VIP until it has fetched the cluster's configuration revisions. */
    void awaitRevisions(Supplier<Optional<String>> blocker) {
        revisionBlocker = blocker;
    }

    /** Joins the cluster. Further calls do nothing. */
    public void start(Engine engine, TargetProbes probes, KernelDataplane dataplane, Scheduler scheduler) {
        if (started.getAndSet(true)) {
            return;
        }
        scheduler.consume("members", membership.subscribe(1024), event -> {
            if (event.change() == MemberChange.JOIN || event.change() == MemberChange.RESTART) {
                divideSourcePorts(event.node(), dataplane);
            }
            engine.publish(event.notice());
        });
        scheduler.every("host-bound", Duration.ofSeconds(1), () -> {
            Stream<Proxy> proxies = engine.snapshot().proxies().stream().map(ProxyStatus::proxy);
            hostBound.resetIfDue(dataplane, proxies, System.nanoTime());
        });
        facts.start(membership, engine, probes);
        probes.onChecksChange(facts::setChecks);
        membership.start();
    }

    /**
     * Waits until the proxies or targets change, then fetches the peers' flows again. This node may have discarded some
     * of those flows earlier, because their proxy or target was not configured yet.
     */
    private void awaitConfiguration(Engine engine, ReplicationThread replication, ReplicaTargets targets)
            throws InterruptedException {
        Snapshot before = snapshot;
        snapshot = engine.awaitAfter(before.generation(), Duration.ofSeconds(1));
        if (!snapshot.targets().equals(before.targets())
                || !snapshot.proxyNames().equals(before.proxyNames())) {
            replication.configured();
            targets.onTargetsChanged(before, snapshot);
        }
    }

    /** Describes what this starting node still needs from its peers. Empty once the sync has finished or timed out. */
    public Optional<String> syncBlocker() {
        return initialSync.blocker();
    }

    /** See {@link ReplicationThread#waitIfSyncing}. */
    public boolean waitIfCopyingFlows(Duration limit) throws InterruptedException {
        return flows.isPresent() && flows.get().waitIfSyncing(limit);
    }

    Optional<String> exclusion() {
        return membership
                .olderDuplicate()
                .map(address -> "the node at " + address + " has the same name as this node and started first");
    }

    private Optional<String> missingState() {
        // Read the joining nodes first, then the members. The reverse order would miss a node that joins in between.
        List<PeerAddress> joining = membership.joining();
        if (facts.isReady() && !joining.isEmpty()) {
            return Optional.of("the node at " + joining.getFirst() + " has not joined yet");
        }
        if (!facts.isReady() || !membership.peers().stream().allMatch(facts::isInSync)) {
            return Optional.of("the target state of the peers is not synchronised yet");
        }
        Optional<String> blocker = revisionBlocker.get();
        if (blocker.isPresent() || flows.isEmpty()) {
            return blocker;
        }
        if (membership.peers().isEmpty()) {
            return Optional.empty();
        }
        // Wait in three steps:
        // 1. This node receives its peers' connections.
        // 2. The peers take over the connections of any dead nodes.
        // 3. This node receives those connections too.
        return missingConnections().or(orphans::blocker).or(this::missingConnections);
    }

    private Optional<String> missingConnections() {
        Map<NodeId, ReplicationStatus.Peer> links = replication().peers();
        for (NodeId peer : membership.peers()) {
            ReplicationStatus.Peer link = links.get(peer);
            if (link == null || !link.linked() || !link.inSync()) {
                return Optional.of("the connections of " + membership.nameOf(peer) + " are not synchronised yet");
            }
        }
        return Optional.empty();
    }

    private Optional<String> queryOrphans() {
        Optional<NodeId> holder = queryPeers().holderOfOrphans(membership.self(), replication());
        if (holder.isPresent()) {
            initialSync.extendForOrphans();
        } else {
            // A peer may have just taken over a dead node's connections. Sync again to get copies of them.
            flows.ifPresent(thread -> thread.compareNow().join());
        }
        return holder.map(peer ->
                membership.nameOf(peer) + " holds connections of an absent node, which no node has taken over yet");
    }

    /**
     * Rereads the keyring, and prepares the change of keys, seed nodes and sync settings.
     *
     * @throws IllegalStateException if the keyring cannot be used; nothing is changed in that case
     */
    public ClusterReload reload(Cluster desired) {
        Keyring reloaded = keyring(desired);
        Change names = new Change("settings.cluster.keyring", keys().ids(), reloaded.ids(), false);
        Optional<Change> change = names.before().equals(names.after()) ? Optional.empty() : Optional.of(names);
        return new ClusterReload(change, () -> {
            membership.links().setSecurity(new LinkSecurity(reloaded, desired.requireForwardSecrecy()));
            membership.seeds(desired.seeds());
            facts.setSharing(desired.sync());
            settings = desired.withBindAddress(Optional.of(settings.bindAddress()));
        });
    }

    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            facts.close();
            membership.close();
        }
    }

    /**
     * Divides the NAT source ports among the live nodes. Called when a node joins, but not when one fails: the failed
     * node's connections may still be using its ports.
     */
    private void divideSourcePorts(NodeId joined, KernelDataplane dataplane) {
        SortedSet<NodeId> nodes = new TreeSet<>(membership.liveNodes());
        nodes.add(joined);
        dataplane.shareSourcePorts(nodes.headSet(membership.self()).size(), nodes.size());
    }

    /**
     * A prepared reload of the cluster settings.
     *
     * @param change the old and new key names; empty if the keyring and its order are unchanged
     */
    public record ClusterReload(Optional<Change> change, Runnable apply) {

        public static final ClusterReload NONE = new ClusterReload(Optional.empty(), () -> {});
    }
}
