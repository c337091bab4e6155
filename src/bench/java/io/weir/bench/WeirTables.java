package io.weir.bench;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.ServiceAbi;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.abi.VipFilter;
import io.weir.dataplane.flows.FlowCommandCodec;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.dataplane.flows.OwnFlowTable;
import io.weir.dataplane.flows.ReplicaTables;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.LoadedObjects;
import io.weir.dataplane.maps.PortIndex;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.dataplane.maps.SourceTable;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.flow.OwnFlows;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.MapIds;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.stats.Reason;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The BPF data path with one listener and one target per address family. The benchmark fills the maps itself, with the
 * content that a running Weir node would write.
 */
final class WeirTables implements AutoCloseable {

    /** The size of the Maglev lookup table. Weir would choose this size for 500 targets of equal weight. */
    private static final int SLOTS = 65537;

    /** The BPF map {@code members} has one entry for every 16 Maglev slots. */
    private static final int SLOTS_PER_MEMBER = 16;

    static final int TCP = 6;
    static final int UDP = 17;
    private static final int DAY_SECONDS = 86_400;

    private final List<FlowCommands> replicaCommands = new ArrayList<>();
    private final BpfObjects objects;
    private final XdpCopies copies = new XdpCopies();
    private final Sizes sizes;
    private final Arena arena = Arena.ofShared();
    private final Topology topology;
    private final int protocol;
    private final List<FlowCommands> localCommands = new ArrayList<>();

    /** The interface indices and MAC addresses on both sides of the load balancer, and the kernel's HZ. */
    record Topology(
            int clientIfindex,
            int serverIfindex,
            byte[] clientMac,
            byte[] serverMac,
            byte[] clientSideMac,
            byte[] serverSideMac,
            int hz) {}

    WeirTables(int connections, Topology topology) {
        this(connections, topology, TCP);
    }

    WeirTables(int connections, Topology topology, int protocol) {
        this(new Sizes(connections), topology, protocol);
    }

    /** Creates tables with space for {@code connections} local flows, plus as many flows replicated from peers. */
    static WeirTables withPeers(int connections, Topology topology) {
        return new WeirTables(new Sizes(connections, false, connections), topology, TCP);
    }

    /** Creates tables with traffic counters and flow events enabled, as with {@code :stats-enabled}. */
    static WeirTables withStatistics(int connections, Topology topology) {
        return new WeirTables(new Sizes(connections, true, 0), topology, TCP);
    }

    private WeirTables(Sizes sizes, Topology topology, int protocol) {
        this.protocol = protocol;
        this.sizes = sizes;
        this.objects = LoadedObjects.load(ObjectFiles.bundled(), sizes, Map.of());
        this.topology = topology;
        writeSettings();
        writeLinks();
        writePorts();
        writeTarget(0, Addresses.V4, 0);
        writeTarget(1, Addresses.V6, SLOTS);
        prefaultFlowTable();
    }

    /** Touches every page of the flow table, to avoid page faults during the measurement. */
    private void prefaultFlowTable() {
        try (FlowTable table = new FlowTable(this::map)) {
            table.age(Addresses.V4);
        }
    }

    BpfProgram xdp() {
        return objects.program(BpfObjects.XDP);
    }

    List<BpfProgram> xdpCopies() {
        return copies.of(objects.maps(), sizes);
    }

    BpfMap map(String name) {
        return objects.map(name);
    }

    /** Returns a view of this node's own flows. {@code proxies} maps each proxy's number to its name. */
    OwnFlows ownFlows(Map<Integer, String> proxies) {
        FlowCommands commands = new FlowCommands(objects);
        localCommands.add(commands);
        return new OwnFlowTable(objects, new FlowCommandCodec(new Jiffies(topology.hz()), () -> proxies), commands);
    }

    /** Returns a view of the flows replicated from peers. {@code proxies} maps each proxy's number to its name. */
    KernelReplicaTable replicas(Map<Integer, String> proxies) {
        FlowCommands commands = new FlowCommands(objects);
        replicaCommands.add(commands);
        return ReplicaTables.of(objects, commands, topology.hz(), () -> proxies);
    }

    /** Adds established flows whose last packet was at time {@code jiffies}. */
    void installFlows(Addresses addresses, int count, long jiffies) {
        installFlows(addresses, count, jiffies, Optional.empty());
    }

    /** @param splice the sequence number offset and window scaling of SNI-routed flows; empty for plain flows */
    void installFlows(Addresses addresses, int count, long jiffies, Optional<Flow.Splice> splice) {
        try (FlowTable table = new FlowTable(this::map)) {
            writeHop(table.clientHop());
            table.add(addresses, protocol, count, addresses.v4() ? 0 : 1, 0, jiffies, flow -> {
                splice.ifPresent(spliceState -> {
                    FlowAbi.Flow.ACKNOWLEDGMENT.set(flow, spliceState.offset());
                    FlowAbi.Flow.SCALES.set(flow, spliceState.scales());
                    FlowAbi.Flow.MODE.set(flow, FlowAbi.MODE_SPLICED);
                });
            });
        }
    }

    /** Adds established full NAT flows, with the translated source addresses of {@link Addresses#translated}. */
    void installTranslatedFlows(Addresses addresses, int count, long jiffies) {
        installTranslatedFlows(addresses, addresses, count, jiffies);
    }

    /** Adds established full NAT flows. The clients and the target may differ in address family. */
    void installTranslatedFlows(Addresses clients, Addresses servers, int count, long jiffies) {
        addSources(servers, Math.ceilDiv(count, 1 << Addresses.PORT_BITS));
        int mode = FlowAbi.MODE_FULL_NAT | (clients.v4() == servers.v4() ? 0 : FlowAbi.MODE_CROSS_FAMILY);
        try (FlowTable table = new FlowTable(this::map)) {
            writeHop(table.clientHop());
            table.add(
                    new Addresses(clients.family(), clients.client(), clients.vip(), servers.target()),
                    protocol,
                    count,
                    servers.v4() ? 0 : 1,
                    0,
                    jiffies,
                    flow -> FlowAbi.Flow.MODE.set(flow, mode));
        }
    }

    /** Prepares the tables for full NAT. Registers {@code count} source addresses, with IDs starting at 1. */
    void addSources(Addresses servers, int count) {
        PortIndex.create(objects, sizes);
        try (SettingsTable settings = new SettingsTable(map(MapShape.SETTINGS))) {
            settings.writeSourcePorts(Addresses.FIRST_CLIENT_PORT, 1 << Addresses.PORT_BITS);
        }
        SourceTable sources = new SourceTable(this::map);
        for (int source = 0; source < count; source++) {
            sources.number(IpAddress.ofBytes(servers.translated().clientOf(source << Addresses.PORT_BITS)));
        }
    }

    /** Adds established flows that use layer-2 direct server return. */
    void installDirectFlows(Addresses addresses, int count, long jiffies) {
        installDirectFlows(addresses, count, jiffies, 0);
    }

    /** Adds established flows that use direct server return through an IPIP tunnel. */
    void installTunneledFlows(Addresses addresses, int count, long jiffies) {
        MemorySegment tunnel = FlowAbi.Tunnel.LAYOUT.allocate(arena);
        IpAddress source = IpAddress.ofBytes(addresses.translated().clientOf(0));
        FlowAbi.Tunnel.FAMILY.set(tunnel, addresses.family());
        FlowAbi.Tunnel.SOURCE.set(tunnel, new SourceTable(this::map).number(source));
        installDirectFlows(addresses, count, jiffies, tunnel.get(JAVA_INT, 0));
    }

    private void installDirectFlows(Addresses addresses, int count, long jiffies, int tunnel) {
        try (FlowTable table = new FlowTable(this::map)) {
            table.add(addresses, protocol, count, addresses.v4() ? 0 : 1, 0, jiffies, flow -> {
                FlowAbi.Flow.MODE.set(flow, FlowAbi.MODE_DSR);
                FlowAbi.Flow.SOURCE.set(flow, FlowAbi.SOURCE_VIP);
                FlowAbi.Flow.CLIENT_HOP.set(flow, tunnel); // the two fields are a union
            });
        }
    }

    /** Returns the kernel memory of the index of NAT source ports and of its cache, in megabytes. */
    double portIndexMegabytes() throws IOException {
        return innerMapMegabytes(MapShape.PORT_INDEX) + innerMapMegabytes(MapShape.REPLY_CACHE);
    }

    private double innerMapMegabytes(String outerMap) throws IOException {
        MemorySegment id = intSegment(0);
        if (!map(outerMap).lookup(intSegment(0), id)) {
            return 0;
        }
        try (BpfMap index = MapIds.open(id.get(JAVA_INT, 0))) {
            return KernelMemory.megabytes(index);
        }
    }

    /** Fills in the interface, MAC addresses and MTU that a flow uses for packets to its client. */
    private void writeHop(MemorySegment hop) {
        TargetAbi.Hop.INTERFACE.set(hop, topology.clientIfindex());
        put(TargetAbi.Hop.DESTINATION_MAC.offset(), hop, topology.clientMac());
        put(TargetAbi.Hop.SOURCE_MAC.offset(), hop, topology.clientSideMac());
        TargetAbi.Hop.MTU.set(hop, 1500);
    }

    /**
     * Returns the packet count of each reason code that has occurred. A reason code says why a packet was forwarded,
     * passed or dropped.
     */
    private Map<Reason, Long> reasonCounts() {
        Map<Reason, Long> counts = new EnumMap<>(Reason.class);
        BpfMap verdicts = map(MapShape.VERDICTS);
        MemorySegment key = arena.allocate(JAVA_INT);
        MemorySegment value = arena.allocate(verdicts.valueSize(), 8);
        for (Reason reason : Reason.values()) {
            key.set(JAVA_INT, 0, reason.ordinal());
            verdicts.lookup(key, value);
            long sum = 0;
            for (long offset = 0; offset < value.byteSize(); offset += verdicts.cpuStride()) {
                sum += value.get(JAVA_LONG, offset);
            }
            if (sum > 0) {
                counts.put(reason, sum);
            }
        }
        return counts;
    }

    /**
     * Checks that the benchmark measured the intended code path. The data path counts packets by {@link Reason}. This
     * method fails if any reason outside {@code allowed} was counted.
     */
    void requireOnly(Reason... allowed) {
        Map<Reason, Long> reasons = reasonCounts();
        Stream.of(allowed).forEach(reasons::remove);
        if (!reasons.isEmpty()) {
            throw new IllegalStateException("packets did not take the code path under measurement: " + reasons);
        }
    }

    private void writeSettings() {
        MemorySegment settings = NodeAbi.Settings.LAYOUT.allocate(arena);
        NodeAbi.Settings.HZ.set(settings, topology.hz());
        NodeAbi.Settings.FLAGS.set(settings, sizes.totals() ? NodeAbi.SETTINGS_TOTALS | NodeAbi.SETTINGS_EVENTS : 0);
        NodeAbi.Settings.ESTABLISHED_TIMEOUT.set(settings, (long) DAY_SECONDS * topology.hz());
        NodeAbi.Settings.UDP_TIMEOUT.set(settings, 60L * topology.hz());
        NodeAbi.Settings.SYN_TIMEOUT.set(settings, 30L * topology.hz());
        NodeAbi.Settings.CLOSING_TIMEOUT.set(settings, 10L * topology.hz());
        NodeAbi.Settings.BUCKETS.set(settings, sizes.buckets());
        NodeAbi.Settings.TABLE_KEY.set(settings, 0x5eed5eed5eed5eedL);
        NodeAbi.Settings.HIGH_WATERMARK.set(settings, sizes.highWatermark());
        NodeAbi.Settings.MAX_FLOWS.set(settings, sizes.maxConnections());
        NodeAbi.Settings.REPLICATES.set(settings, sizes.maxReplicas() > 0 ? 1 : 0);
        VipFilter filter = VipFilter.of(Stream.of(Addresses.V4, Addresses.V6)
                .map(addresses -> Optional.of(IpAddress.ofBytes(addresses.vip())))
                .toList());
        for (int word = 0; word < NodeAbi.Settings.NO_VIPS.count(); word++) {
            NodeAbi.Settings.NO_VIPS.set(settings, word, filter.word(word));
        }
        writeLocalMac(settings, topology.clientIfindex(), topology.clientSideMac());
        writeLocalMac(settings, topology.serverIfindex(), topology.serverSideMac());
        map(MapShape.SETTINGS).update(intSegment(0), settings);
    }

    private void writeLocalMac(MemorySegment settings, int interfaceIndex, byte[] mac) {
        long bits = ByteBuffer.allocate(Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(mac)
                .getLong(0);
        long macKey = Abi.localMacKey(interfaceIndex, bits);
        NodeAbi.Settings.LOCAL_MACS.set(settings, Abi.localMacSlot(interfaceIndex), macKey);
        map(MapShape.LOCAL_MACS).update(arena.allocateFrom(ValueLayout.JAVA_LONG, macKey), intSegment(1));
    }

    private void writeLinks() {
        MemorySegment link = NodeAbi.Link.LAYOUT.allocate(arena);
        NodeAbi.Link.FLAGS.set(link, NodeAbi.LINK_REDIRECT);
        map(MapShape.LINKS).update(intSegment(topology.clientIfindex()), link);
        map(MapShape.LINKS).update(intSegment(topology.serverIfindex()), link);
    }

    private void writePorts() {
        try (MappedArray ports = map(MapShape.PORTS).map()) {
            writePort(ports, Addresses.VIP_PORT, 3);
            writePort(ports, Addresses.TARGET_PORT, 12);
        }
    }

    private static void writePort(MappedArray ports, int port, long bits) {
        int word = port / Abi.PORTS_PER_WORD;
        ports.writeLong(word, 0, ports.readLong(word, 0) | bits << Abi.PORT_BITS * (port % Abi.PORTS_PER_WORD));
    }

    void writeEndpoint(int index, Addresses addresses, int port) {
        MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
        put(TargetAbi.Target.ADDRESS.offset(), target, addresses.target());
        TargetAbi.Target.PORT.set(target, port);
        TargetAbi.Target.FAMILY.set(target, addresses.family());
        map(MapShape.TARGETS).update(intSegment(index), target);
        MemorySegment key = TargetAbi.TargetKey.LAYOUT.allocate(arena);
        put(TargetAbi.TargetKey.ADDRESS.offset(), key, addresses.target());
        TargetAbi.TargetKey.PORT.set(key, port);
        TargetAbi.TargetKey.FAMILY.set(key, addresses.family());
        map(MapShape.TARGET_INDICES).update(key, intSegment(index));
    }

    private void writeTarget(int index, Addresses addresses, int offset) {
        writeEndpoint(index, addresses, Addresses.TARGET_PORT);
        try (MappedArray slots = map(MapShape.SLOTS).map();
                MappedArray groups = map(MapShape.GROUPS).map()) {
            for (int slot = 0; slot < SLOTS; slot++) {
                slots.writeShorts(offset + slot, (short) index);
            }
            groups.writeLong(addresses.v4() ? 0 : 1, 0, (long) SLOTS << 32 | offset);
        }
        // Write a list with one target, as three values: the number of active targets (1), the number of draining
        // targets (0), and the target's index.
        try (MappedArray members = map(MapShape.MEMBERS).map()) {
            members.writeShorts(Math.ceilDiv(offset, SLOTS_PER_MEMBER), (short) 1, (short) 0, (short) index);
        }
        MemorySegment service = ServiceAbi.Service.LAYOUT.allocate(arena);
        ServiceAbi.Service.FLAGS.set(service, Flag.HAS_VIP.bit());
        writeService(addresses, TCP, service);
        writeService(addresses, UDP, service);
    }

    void writeService(Addresses addresses, int protocol, MemorySegment service) {
        MemorySegment key = ServiceAbi.ServiceKey.LAYOUT.allocate(arena);
        put(ServiceAbi.ServiceKey.ADDRESS.offset(), key, addresses.vip());
        ServiceAbi.ServiceKey.PORT.set(key, Addresses.VIP_PORT);
        ServiceAbi.ServiceKey.PROTOCOL.set(key, protocol);
        ServiceAbi.ServiceKey.FAMILY.set(key, addresses.family());
        map(MapShape.SERVICES).update(key, service);
    }

    private MemorySegment intSegment(int value) {
        return arena.allocateFrom(JAVA_INT, value);
    }

    private static void put(int offset, MemorySegment struct, byte[] bytes) {
        MemorySegment.copy(bytes, 0, struct, ValueLayout.JAVA_BYTE, offset, bytes.length);
    }

    @Override
    public void close() {
        replicaCommands.forEach(FlowCommands::close);
        localCommands.forEach(FlowCommands::close);
        copies.close();
        objects.close();
        arena.close();
    }
}
