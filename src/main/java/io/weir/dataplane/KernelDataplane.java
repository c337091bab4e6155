package io.weir.dataplane;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.attach.LostFrames;
import io.weir.dataplane.attach.PacketDelayLoop;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.flows.FlowCommandCodec;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.FlowEvents;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.flows.HalfOpenTargets;
import io.weir.dataplane.flows.KernelFailures;
import io.weir.dataplane.flows.KernelInspection;
import io.weir.dataplane.flows.KernelPersistence;
import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.dataplane.flows.OwnFlowTable;
import io.weir.dataplane.flows.ReplicaTargetScan;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.CheckTable;
import io.weir.dataplane.maps.ConfigTables;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.HostTables;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.ActiveFlows;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.Image;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.image.Write;
import io.weir.flow.OwnFlows;
import io.weir.flow.persistence.PersistenceTable;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import io.weir.stats.Cursor;
import io.weir.stats.EventSource;
import io.weir.stats.IndexLookup;
import io.weir.stats.TargetLoads;
import io.weir.stats.TrackedFlows;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The data path in this host's kernel. Its maps, programs and hooks are pinned, so forwarding continues after this
 * object is closed or the process exits. {@link #open} reuses the pins of an earlier process.
 */
public final class KernelDataplane implements Dataplane, ActiveFlows, TargetCounters, TrackedFlows {

    private static final Logger LOG = LoggerFactory.getLogger(KernelDataplane.class);

    private final LoadedPrograms loaded;
    private final BpfObjects objects;
    private final ConfigTables tables;
    private final Counters counters;
    private final HalfOpenTargets halfOpen;
    private final FlowCommands commands;
    private final HostTables hostTables;
    private final HostSetup host;
    private final LostFrames lostFrames;
    private final PacketDelayLoop fragmentLoop;
    private final SniRouting sniRouting;
    private final ReplicaTargetScan replicaTargets;
    private final SourceNat sourceNat;

    private KernelDataplane(Settings settings, LoadedPrograms loaded) {
        HostRecord record = loaded.record();
        this.loaded = loaded;
        this.objects = loaded.objects();
        BpfMap flows = objects.map(MapShape.FLOWS);
        this.tables = new ConfigTables(objects, loaded.isFirstStart(), () -> FlowTable.sourceNumbers(flows));
        this.counters = new Counters(objects);
        tables.initialize(filter -> {
            if (counters.expiry().flows() > 0) {
                FlowTable.addVips(flows, filter);
            }
        });
        this.commands = new FlowCommands(objects);
        this.halfOpen = new HalfOpenTargets(objects, loaded.jiffies(), commands::now, System::nanoTime);
        tables.writeReplicates(Sizes.of(settings).maxReplicas() > 0);
        if (Sizes.of(settings).maxReplicas() == 0 && !loaded.isFirstStart()) {
            KernelReplicaTable.removeAllReplicas(objects, commands, loaded.jiffies());
        }
        this.hostTables = new HostTables(objects);
        this.host = new HostSetup(settings, loaded, tables.settings(), hostTables);
        this.lostFrames = new LostFrames(objects);
        this.fragmentLoop = new PacketDelayLoop(PacketDelayLoop.Use.FRAGMENTS, record, objects);
        fragmentLoop.open();
        this.sniRouting = new SniRouting(objects, record);
        this.replicaTargets = new ReplicaTargetScan(objects, tables.targets());
        this.sourceNat = new SourceNat(objects, tables, Sizes.of(settings), record);
        if (!settings.control().cluster().enabled()) {
            shareSourcePorts(0, 1);
        }
        if (tables.settings().hasRouteInterface()) {
            for (Image.Service adopted : tables.read(Map.of()).services().values()) {
                host.register(adopted);
                sourceNat.updateCrossFamily(adopted.options());
            }
            sourceNat.startRouting();
        }
        if (tables.settings().hasPortIndex()) {
            sourceNat.start();
        }
        networkChanged();
    }

    /**
     * Starts the data path, or takes over a running one and replaces its programs. Call {@link #awaitPrograms} to wait
     * until they are loaded.
     *
     * @throws DataplaneException if the programs cannot be loaded on this host
     */
    public static KernelDataplane open(Settings settings, ObjectFiles files, Set<String> listenInterfaces) {
        return open(settings, new LoadedPrograms.Options(files, TcHook.Kind.ofKernel(), listenInterfaces, _ -> {}));
    }

    static KernelDataplane open(Settings settings, LoadedPrograms.Options options) {
        return KernelErrors.translate(() -> {
            LoadedPrograms loaded = LoadedPrograms.load(settings, options);
            try {
                LOG.info("{}", loaded.summary());
                return new KernelDataplane(settings, loaded);
            } catch (RuntimeException e) {
                loaded.close();
                throw e;
            }
        });
    }

    /**
     * Waits until the kernel has verified the BPF programs, except those that are loaded on demand.
     *
     * @throws DataplaneException if the kernel refuses a program
     */
    public void awaitPrograms() {
        KernelErrors.run(objects::awaitPrograms);
    }

    @Override
    public Image read() {
        return KernelErrors.translate(() -> {
            Image image = tables.read(loaded.attachments().read());
            image.targets().values().forEach(host::register);
            image.services().values().forEach(host::register);
            return image;
        });
    }

    @Override
    public void apply(Write write) {
        KernelErrors.run(() -> {
            switch (write) {
                case Write.Attach attach -> {
                    // Enabling IPv6 forwarding drops learned routes permanently, so verify the TC programs first.
                    objects.awaitPrograms();
                    host.attach(attach.interfaceName(), attach.hook());
                }
                case Write.Detach detach -> host.detach(detach.interfaceName());
                case Write.PutTarget put -> {
                    tables.apply(put);
                    sourceNat.addTarget(put.index(), put.endpoint());
                    if (host.register(put.endpoint())) {
                        host.prepareAll();
                    }
                }
                case Write.RemoveTarget remove -> {
                    tables.apply(remove);
                    sourceNat.removeTarget(remove.index());
                }
                case Write.PutService put -> {
                    sourceNat.prepareFor(put.service().options());
                    if (host.register(put.service())) {
                        host.prepareAll();
                    }
                    tables.apply(put);
                }
                case Write.PutRoute(Image.SniKey _, var _) -> {
                    sniRouting.start();
                    tables.apply(write);
                }
                default -> tables.apply(write);
            }
        });
    }

    @Override
    public void removeUnused() {
        sourceNat.changeCompleted();
        KernelErrors.run(tables::cleanUp);
    }

    @Override
    public Optional<String> loadSniPrograms() {
        return KernelErrors.translate(() -> {
            sniRouting.start();
            return sniRouting.refusal();
        });
    }

    /** If the kernel rejected the BPF program for SNI routing, returns the reason. Thread-safe. */
    public Optional<String> delayedBindingRefusal() {
        return sniRouting.refusal();
    }

    /** Applies a change in the host's interfaces or routes immediately. */
    @Override
    public void networkChanged() {
        KernelErrors.run(() -> {
            loaded.attachments().reattachChangedInterfaces(host::stopRedirects);
            fragmentLoop.repair();
            sniRouting.networkChanged();
            sourceNat.networkChanged(this);
            host.refresh();
        });
    }

    /** Writes this host's IP addresses to the BPF map {@code own_addresses}. Thread-safe. */
    public void writeOwnAddresses() {
        KernelErrors.run(hostTables::writeAddresses);
    }

    /** Sets when an address hook finishes moving addresses to or from this node. Thread-safe. */
    public void writeAddressMoveEnd(Duration remaining) {
        tables.settings().writeAddressMoveEnd(Duration.ofNanos(System.nanoTime()), remaining);
    }

    /** See {@link FlowTable#sourcesInUse}. Thread-safe. */
    public Set<IpAddress> sourcesInUse(Set<IpAddress> ignoredVips) {
        return KernelErrors.translate(() -> flowTable().sourcesInUse(ignoredVips));
    }

    /**
     * Whether this source address was looked up since the given {@link System#nanoTime}, for example to store or remove
     * a replica. Needs no scan of the flow table. Thread-safe.
     */
    public boolean wasSourceRequested(IpAddress address, long sinceNanos) {
        return tables.sources().wasRequested(address, sinceNanos);
    }

    /** Adapts the NAT source ports to the current ip_local_port_range. Thread-safe. */
    public void refreshSourcePorts() {
        KernelErrors.run(sourceNat::refreshPorts);
    }

    /**
     * Stores the MAC addresses of the DSR backends. Packets from them are not balanced again, which prevents forwarding
     * loops when the backends also run Weir. Calls must not overlap.
     */
    public void writeServerMacs(Map<IpAddress, List<byte[]>> macs) {
        KernelErrors.run(() -> HostTables.writeServerMacs(objects, macs));
    }

    /** Sets which slice of the NAT port range this node may use. Thread-safe. */
    public void shareSourcePorts(int share, int shares) {
        tables.settings().writePortShare(share, shares);
    }

    @Override
    public Map<String, Attachment> attachments() {
        return loaded.attachments().statuses();
    }

    @Override
    public long flowsOn(int target) {
        return KernelErrors.translate(() -> {
            // Neither counter covers all connections: active() omits long-idle ones, and open() omits closing ones. Use
            // the larger count.
            long localFlows = halfOpen.count(target)
                    + Math.max(counters.active(target), counters.target(target).open());
            // Return at least 1 if a peer's flow uses the target, because this node may take over the flow.
            return localFlows <= 0 && replicaTargets.isUsed(target) ? 1 : localFlows;
        });
    }

    @Override
    public long flowsOn(int proxy, int target) {
        return KernelErrors.translate(() -> halfOpen.count(proxy, target) + counters.open(proxy, target));
    }

    @Override
    public Map<Integer, Long> flowsOfOtherProxies(Set<Integer> proxies) {
        return KernelErrors.translate(() -> counters.openOfOtherProxies(proxies));
    }

    @Override
    public long handovers() {
        return KernelErrors.translate(counters::handovers);
    }

    @Override
    public Map<Integer, Duration> oldestFlows() {
        return KernelErrors.translate(() -> flowTable().oldestFlows());
    }

    @Override
    public int highestProxy() {
        return KernelErrors.translate(counters::highestProxy);
    }

    @Override
    public Map<Integer, Reading> readCounters(Set<Integer> targets) {
        return KernelErrors.translate(() -> counters.tallies(targets));
    }

    /** Any thread may use the table until this object is closed. */
    public CheckTable checks() {
        return new CheckTable(objects.map(MapShape.CHECKS));
    }

    /** Returns the session persistence table. It is thread-safe, and valid until this object is closed. */
    public PersistenceTable persistence() {
        return new KernelPersistence(objects.map(MapShape.PERSISTENCE), loaded.jiffies(), commands::now);
    }

    public TargetLoads loads() {
        return tables.loads();
    }

    /** Any thread may read the counters until this object is closed. */
    public Counters counters() {
        return counters;
    }

    @Override
    public void walk(Predicate<TrackedFlow> visitor) {
        KernelErrors.run(() -> flowTable().walk(visitor));
    }

    @Override
    public void walk(Predicate<Cursor> filter, Consumer<TrackedFlow> visitor) {
        KernelErrors.run(() -> flowTable().walk(filter, visitor));
    }

    private FlowTable flowTable() {
        Optional<BpfMap> marks = Optional.ofNullable(objects.maps().get(MapShape.ROUTE_MARKS));
        return new FlowTable(objects, tables.settings(), marks);
    }

    @Override
    public List<TrackedFlow> find(List<Cursor> positions) {
        return KernelErrors.translate(() -> flowTable().find(positions, commands));
    }

    @Override
    public void end(List<Flow> flows) {
        KernelErrors.run(() -> commands.delete(flows));
    }

    /** Opens the stream of flow events. Only one stream may be open at a time; close it before closing this object. */
    public EventSource events() {
        return KernelErrors.translate(() -> new FlowEvents(objects.map(MapShape.EVENTS), loaded.jiffies()));
    }

    /** Opens the stream of connection failures, for a single reader. Close the stream before closing this object. */
    public KernelFailures failures(IndexLookup names) {
        return KernelErrors.translate(() -> new KernelFailures(objects, loaded.jiffies(), names));
    }

    /** Returns a thread-safe helper for {@code weir explain} and packet traces. Close it before this object. */
    public KernelInspection inspection(IndexLookup names) {
        return new KernelInspection(objects, commands, loaded.jiffies(), names);
    }

    /** Opens the table of flows that peers have replicated to this node. It is usable until {@link #close}. */
    public KernelReplicaTable replicas(Supplier<Map<Integer, String>> proxyNames) {
        FlowCommandCodec codec = new FlowCommandCodec(loaded.jiffies(), proxyNames);
        return KernelErrors.translate(
                () -> new KernelReplicaTable(objects, commands, codec, tables.sources(), sourceNat::createPortIndex));
    }

    public OwnFlows ownFlows(Supplier<Map<Integer, String>> proxyNames) {
        return new OwnFlowTable(objects, new FlowCommandCodec(loaded.jiffies(), proxyNames), commands);
    }

    @Override
    public void close() {
        lostFrames.close();
        replicaTargets.close();
        commands.close();
        tables.close();
        loaded.close();
    }
}
