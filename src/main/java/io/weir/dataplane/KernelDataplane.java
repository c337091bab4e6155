package io.weir.dataplane;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.abi.Tunnel;
import io.weir.dataplane.abi.VipFilter;
import io.weir.dataplane.attach.Attachments;
import io.weir.dataplane.attach.LostFrames;
import io.weir.dataplane.attach.PacketDelayLoop;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.FlowDeletion;
import io.weir.dataplane.flows.FlowEvents;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.flows.HalfOpenTargets;
import io.weir.dataplane.flows.KernelFailures;
import io.weir.dataplane.flows.KernelInspection;
import io.weir.dataplane.flows.KernelPersistence;
import io.weir.dataplane.flows.OwnFlowTable;
import io.weir.dataplane.flows.ProxyNames;
import io.weir.dataplane.flows.ShadowTable;
import io.weir.dataplane.flows.ShadowTargets;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.host.StackedDevices;
import io.weir.dataplane.host.Sysctls;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.CheckTable;
import io.weir.dataplane.maps.ConfigTables;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.DelayedBinding;
import io.weir.dataplane.maps.HostTables;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.dataplane.upgrade.Takeover;
import io.weir.engine.DataplaneException;
import io.weir.engine.Tally;
import io.weir.engine.image.ActiveFlows;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.image.Write;
import io.weir.flow.OwnFlows;
import io.weir.flow.persistence.PersistenceTable;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import io.weir.stats.Cursor;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.EventSource;
import io.weir.stats.IndexLookup;
import io.weir.stats.TargetLoads;
import io.weir.stats.TrackedFlows;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The data path in this host's kernel: maps, programs and hooks, pinned so that they outlive the process. Opening takes over the
 * pins of an earlier process. After closing, the data path goes on forwarding.
 */
public final class KernelDataplane implements Dataplane, ActiveFlows, TargetCounters, TrackedFlows {

    private static final Logger LOG = LoggerFactory.getLogger(KernelDataplane.class);

    private final LoadedPrograms loaded;
    private final ConfigTables tables;
    private final Attachments attachments;
    private final Sysctls sysctls;
    private final Settings settings;
    private final Counters counters;
    private final HalfOpenTargets halfOpen;
    private final FlowCommands commands;
    private final FlowDeletion ending;
    private final HostTables host;
    private final LostFrames lost;
    private final PacketDelayLoop fragmentLoop;
    private final PacketDelayLoop tickLoop;
    private final ShadowTargets shadowTargets;
    private final SourceNat sourceNat;
    private final List<String> hostChanges = new ArrayList<>();
    private boolean hasDelayedBinding;
    private volatile Optional<String> delayedBindingRefusal = Optional.empty();
    private final StackedDevices stacked;
    private boolean balancesIpv6;
    private boolean balancesLoopback;

    /** Whether any listener has been in another mode than NAT, and in NAT. Only a host with none but the first does not forward. */
    private boolean hasOtherMode;

    private boolean hasNat;

    private KernelDataplane(Settings settings, LoadedPrograms loaded, HostRecord record) {
        this.settings = settings;
        this.loaded = loaded;
        this.sysctls = new Sysctls(record);
        this.stacked = new StackedDevices(sysctls);
        this.tables = new ConfigTables(loaded.objects()::map, this::sourcesOfFlows);
        this.attachments = loaded.attachments();
        this.counters = new Counters(loaded.objects()::map);
        tables.begin(this::addVipsOfFlows);
        this.halfOpen = new HalfOpenTargets(loaded.objects().map(MapShape.FLOWS), counters);
        this.commands = new FlowCommands(loaded.objects());
        this.ending = new FlowDeletion(commands);
        tables.settings().writeReplicates(Sizes.of(settings).shadows() > 0);
        if (Sizes.of(settings).shadows() == 0) {
            ShadowTable.forgetAll(loaded.objects(), commands, loaded.jiffies());
        }
        this.host = new HostTables(loaded.objects()::map);
        this.lost = LostFrames.watch(loaded.objects()::map);
        this.fragmentLoop = new PacketDelayLoop(PacketDelayLoop.Use.FRAGMENTS, record, loaded.objects());
        fragmentLoop.open();
        this.tickLoop = new PacketDelayLoop(PacketDelayLoop.Use.TICK, record, loaded.objects());
        if (loaded.objects().maps().containsKey(MapShape.HELLOS)) {
            startDelayedBinding();
        }
        this.shadowTargets = new ShadowTargets(loaded.objects()::map, tables.targets(), System::nanoTime);
        this.sourceNat = new SourceNat(loaded.objects(), tables, Sizes.of(settings), record);
        if (!settings.control().cluster().enabled()) {
            shareSourcePorts(0, 1);
        }
        if (tables.settings().hasRouteInterface()) {
            tables.read(Map.of()).services().values().forEach(this::note);
            sourceNat.startRouting();
        }
        if (tables.settings().hasPortIndex()) {
            sourceNat.start();
        }
        networkChanged();
    }

    /**
     * Loads the programs, takes over or creates the maps under the pin path, and replaces the programs of attached hooks. Where
     * there is nothing to take over, the kernel may still verify programs afterwards: see {@link #awaitPrograms}.
     *
     * @param listening interfaces on which clients come in
     * @throws DataplaneException if the kernel, the pin path or the build do not allow it
     */
    public static KernelDataplane open(Settings settings, ObjectFiles files, Set<String> listening) {
        return open(
                settings,
                new LoadedPrograms.How(files, TcHook.Kind.ofKernel(), Set.copyOf(listening), Takeover.Steps.UNWATCHED));
    }

    static KernelDataplane open(Settings settings, LoadedPrograms.How how) {
        return KernelErrors.translate(() -> {
            HostRecord record = new HostRecord(settings.pinPath());
            LoadedPrograms loaded = LoadedPrograms.load(settings, record, how);
            try {
                LOG.info("{}", loaded.summary());
                return new KernelDataplane(settings, loaded, record);
            } catch (RuntimeException failed) {
                loaded.close();
                throw failed;
            }
        });
    }

    /**
     * Waits until the kernel has verified the programs that every host needs.
     *
     * @throws DataplaneException if it refuses one
     */
    public void awaitPrograms() {
        KernelErrors.translate(() -> {
            loaded.objects().awaitPrograms();
            return true;
        });
    }

    @Override
    public Image read() {
        return KernelErrors.translate(() -> {
            Image image = tables.read(attachments.read());
            image.targets().values().forEach(this::note);
            image.services().values().forEach(this::note);
            return image;
        });
    }

    @Override
    public void apply(Write write) {
        KernelErrors.translate(() -> {
            switch (write) {
                case Write.Attach attach -> attach(attach.interfaceName(), attach.hook());
                case Write.Detach detach -> detach(detach.interfaceName());
                case Write.PutTarget put -> {
                    tables.apply(put);
                    sourceNat.added(put.index(), put.endpoint());
                    if (note(put.endpoint())) {
                        prepareAll();
                    }
                }
                case Write.RemoveTarget remove -> {
                    tables.apply(remove);
                    sourceNat.removed(remove.index());
                }
                case Write.PutService put -> {
                    ServiceOptions options = put.service().options();
                    if (options.has(ServiceOptions.Flag.FULL_NAT) || options.has(ServiceOptions.Flag.HAIRPIN)) {
                        sourceNat.start();
                    } else if (options.has(ServiceOptions.Flag.DSR)) {
                        sourceNat.startRouting();
                    }
                    if (note(put.service())) {
                        prepareAll();
                    }
                    tables.apply(put);
                }
                case Write.PutSniRoute put -> {
                    startDelayedBinding();
                    tables.apply(put);
                }
                default -> tables.apply(write);
            }
            return true;
        });
    }

    @Override
    public void tidy() {
        KernelErrors.translate(() -> {
            tables.tidy();
            return true;
        });
    }

    @Override
    public Optional<String> loadDelayedBinding() {
        return KernelErrors.translate(() -> {
            startDelayedBinding();
            return delayedBindingRefusal;
        });
    }

    /** Why proxies with SNI routes accept no connection: the kernel has refused their program. For any thread. */
    public Optional<String> delayedBindingRefusal() {
        return delayedBindingRefusal;
    }

    /** Invalidates cached next hops. Without a node, the data path still renews them every second. */
    @Override
    public void networkChanged() {
        KernelErrors.translate(() -> {
            attachments.reattachChangedInterfaces(this::stopRedirects);
            fragmentLoop.repair();
            tickLoop.repair();
            sourceNat.networkChanged(this);
            refreshHost();
            return true;
        });
    }

    /** Looks again which ports the host leaves for source ports. For any thread. */
    public void reviewSourcePorts() {
        KernelErrors.translate(() -> {
            sourceNat.reviewPorts();
            return true;
        });
    }

    /** Sets the MAC addresses of the other servers of each VIP that has a server on this host. For any thread. */
    public void writeServerMacs(Map<IpAddress, List<byte[]>> macs) {
        KernelErrors.translate(() -> {
            HostTables.writeServerMacs(loaded.objects().map(MapShape.SERVER_MACS), macs);
            return true;
        });
    }

    /** From now on this node gives out only one of so many shares of the source ports, counted from 0. For any thread. */
    public void shareSourcePorts(int share, int shares) {
        tables.settings().writePortShare(share, shares);
    }

    @Override
    public Map<String, Attachment> attachments() {
        return attachments.reasons();
    }

    @Override
    public long flowsOn(int target) {
        return KernelErrors.translate(() -> {
            // active() includes closing flows but not silent connections, and open() the reverse.
            long own = halfOpen.on(target)
                    + Math.max(counters.active(target), counters.target(target).open());
            return own > 0 || !shadowTargets.has(target)
                    ? own
                    : 1; // this node may still take over a peer's flow to this target
        });
    }

    @Override
    public long flowsOn(int proxy, int target) {
        return KernelErrors.translate(() -> halfOpen.on(proxy, target) + counters.open(proxy, target));
    }

    @Override
    public Map<Integer, Long> flowsOfOtherProxies(Set<Integer> proxies) {
        return KernelErrors.translate(() -> counters.openOfOtherProxies(proxies));
    }

    @Override
    public Map<Integer, Duration> oldestFlows() {
        return KernelErrors.translate(() -> flowTable().oldestFlows());
    }

    @Override
    public int highestProxy() {
        return KernelErrors.translate(() -> counters.connections().keySet().stream()
                .mapToInt(Place::proxy)
                .max()
                .orElse(0));
    }

    @Override
    public Map<Integer, Tally> tallies(Set<Integer> targets) {
        return KernelErrors.translate(() -> {
            Map<Integer, Tally> tallies = new HashMap<>();
            counters.targetCounts(targets).forEach((target, counts) -> tallies.put(target, counts.tally()));
            return tallies;
        });
    }

    /** Changed kernel settings, one line each. */
    List<String> hostChanges() {
        return List.copyOf(hostChanges);
    }

    /** For any thread, until this closes. */
    public CheckTable checks() {
        return new CheckTable(loaded.objects().map(MapShape.CHECKS));
    }

    /** For any thread, until this closes. */
    public PersistenceTable persistence() {
        return new KernelPersistence(loaded.objects().map(MapShape.PERSISTENCE), loaded.jiffies(), commands::now);
    }

    public TargetLoads loads() {
        return tables.loads();
    }

    /** Counters of packets, targets and tables; readable from any thread until this closes. */
    public Counters counters() {
        return counters;
    }

    /** At most {@code limit} confirmed flows, in no order. */
    public List<Flow> flows(int limit) {
        return KernelErrors.translate(() -> flowTable().read(_ -> true, limit));
    }

    @Override
    public void walk(Predicate<TrackedFlow> visitor) {
        KernelErrors.translate(() -> {
            flowTable().walk(visitor);
            return true;
        });
    }

    private void addVipsOfFlows(VipFilter filter) {
        if (counters.expiry().flows() > 0) {
            FlowTable.walkRecords(loaded.objects().map(MapShape.FLOWS), stored -> {
                filter.add(Optional.of(stored.vip().address()));
                return true;
            });
        }
    }

    private Set<Integer> sourcesOfFlows() {
        Set<Integer> numbers = new HashSet<>();
        FlowTable.walkRecords(loaded.objects().map(MapShape.FLOWS), stored -> {
            numbers.add(stored.getInt(FlowAbi.Flow.SOURCE));
            numbers.add(Tunnel.source(stored.tunnel()));
            return true;
        });
        return numbers;
    }

    private FlowTable flowTable() {
        BpfObjects objects = loaded.objects();
        return new FlowTable(
                objects::map,
                tables.settings(),
                Optional.ofNullable(objects.maps().get(MapShape.ROUTE_MARKS)));
    }

    @Override
    public List<TrackedFlow> find(List<Cursor> positions) {
        return KernelErrors.translate(() -> flowTable().find(positions));
    }

    @Override
    public void end(List<Flow> flows) {
        KernelErrors.translate(() -> {
            ending.end(flows);
            return true;
        });
    }

    /** Events of flows that open and close. For one reader at a time, who closes it before this object. */
    public EventSource events() {
        return KernelErrors.translate(
                () -> new FlowEvents(loaded.objects().map(MapShape.EVENTS), loaded.jiffies(), counters));
    }

    /** For one reader, who closes it before this object. */
    public KernelFailures failures(IndexLookup names) {
        return KernelErrors.translate(() -> new KernelFailures(loaded.objects()::map, loaded.jiffies(), names));
    }

    /** For any thread. Close it before this object. */
    public KernelInspection inspection(IndexLookup names) {
        return new KernelInspection(loaded.objects(), commands, loaded.jiffies(), names);
    }

    /**
     * The shadows of peers' flows, including those of an earlier process. Close it before this object.
     *
     * @param proxyNames names of proxies by number; a new map after each change
     */
    public ShadowTable shadows(Supplier<Map<Integer, String>> proxyNames) {
        return KernelErrors.translate(() -> new ShadowTable(
                loaded.objects(),
                commands,
                loaded.jiffies(),
                new ProxyNames(proxyNames),
                tables.sources(),
                sourceNat::createPortIndex,
                () -> {}));
    }

    /**
     * The flows of this node, in the form for peers.
     *
     * @param proxyNames names of proxies by number; a new map after each change
     */
    public OwnFlows ownFlows(Supplier<Map<Integer, String>> proxyNames) {
        return new OwnFlowTable(
                loaded.objects()::map, loaded.jiffies(), new ProxyNames(proxyNames), counters, commands);
    }

    /** What SNI routes need, before a listener has the first. */
    private void startDelayedBinding() {
        if (hasDelayedBinding) {
            return;
        }
        loaded.objects().preload(BpfObjects.TICK);
        delayedBindingRefusal = DelayedBinding.start(loaded.objects());
        new PinDirectory(settings.pinPath()).sets().add(loaded.objects().maps());
        tickLoop.open();
        hasDelayedBinding = true;
    }

    private void attach(String name, Image.Hook hook) {
        Attachments.requirePossible(name, hook);
        prepare(name);
        attachments.attach(name, hook);
        openLocalnet(name);
        refreshHost();
    }

    /** Many drivers accept redirected frames only while they run a program. So redirects stop before the program is removed. */
    private void detach(String name) {
        stopRedirects(name);
        tell(sysctls.closeLocalnet(Optional.of(name)));
        tell(stacked.closeLocalnet(name));
        attachments.detach(name);
        refreshHost();
    }

    private void stopRedirects(String name) {
        host.stopRedirects(name);
        tables.settings().raiseGeneration();
    }

    /** Attached programs change what interfaces can do, and next hops depend on that. */
    private void refreshHost() {
        host.refresh(attachments.names(), attachments.withXdp());
        tables.settings().raiseGeneration();
        prepareStacked();
    }

    private void prepareAll() {
        attachments.read().keySet().forEach(name -> {
            prepare(name);
            openLocalnet(name);
        });
        prepareStacked();
    }

    private boolean forwards() {
        return hasNat || !hasOtherMode;
    }

    private void prepareStacked() {
        tell(stacked.prepare(attachments.names(), forwards(), balancesIpv6, needsLocalnet()));
    }

    private boolean needsLocalnet() {
        return settings.routeLocalnet().orElse(balancesLoopback);
    }

    /** Changes the kernel settings that forwarding from this interface needs, before its first packet. */
    private void prepare(String name) {
        List<String> changes = new ArrayList<>(forwards() ? sysctls.forwardIpv4(name) : List.of());
        if (forwards() && balancesIpv6) {
            changes.addAll(sysctls.forwardIpv6(name));
        }
        if (name.equals(Sysctls.LOOPBACK)) {
            changes.addAll(sysctls.acceptLocal());
        }
        tell(changes);
    }

    /** After the data path is attached, because that keeps others from loopback addresses. */
    private void openLocalnet(String name) {
        if (needsLocalnet()) {
            tell(sysctls.routeLocalnet(name));
        }
    }

    private void tell(List<String> changes) {
        changes.forEach(change -> LOG.info("{}", change));
        hostChanges.addAll(changes);
    }

    /** @return whether the host has to forward from now on */
    private boolean note(Image.Service service) {
        boolean forwarded = forwards();
        boolean isNat = !service.options().has(ServiceOptions.Flag.FULL_NAT)
                && !service.options().has(ServiceOptions.Flag.DSR);
        hasOtherMode |= !isNat;
        hasNat |= isNat;
        return !forwarded && forwards();
    }

    /** @return whether the host has to be prepared for this target */
    private boolean note(Endpoint target) {
        boolean ipv6 = target.address().family() == IpAddress.Family.V6;
        boolean loopback = !ipv6 && target.address().isLoopback();
        boolean isNewKind = (ipv6 && !balancesIpv6) || (loopback && !balancesLoopback);
        balancesIpv6 |= ipv6;
        balancesLoopback |= loopback;
        return isNewKind;
    }

    @Override
    public void close() {
        lost.close();
        shadowTargets.close();
        commands.close();
        tables.close();
        loaded.close();
    }
}
