package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowBuckets;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.abi.VipFilter;
import io.weir.engine.image.Image;
import io.weir.linux.Libc;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.HashSeed.HashKey;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The single struct in the map {@code settings}, memory-mapped. Each field is written atomically, because the BPF
 * programs read it concurrently.
 */
public final class SettingsTable implements AutoCloseable {

    /** How long an idle flow is kept if the flow table has room. See REQ-5 in RFC 5382 (TCP) and RFC 4787 (UDP). */
    private static final Duration TCP_RETENTION = Duration.ofMinutes(124);

    private static final Duration UDP_RETENTION = Duration.ofMinutes(2);

    private final MappedArray memory;

    public SettingsTable(BpfMap map) {
        this.memory = map.map();
    }

    /**
     * Writes the settings that the data path needs before its first packet. The flow limits normally come from
     * {@code sizes}. But the existing flow table may have been created for a different :max-connections. In that case,
     * the old limits stay.
     *
     * @param buckets the number of buckets in the existing flow table
     */
    public void begin(Jiffies jiffies, Sizes sizes, int buckets) {
        write(NodeAbi.Settings.HZ, jiffies.hz());
        if (buckets == sizes.buckets() || maxFlows() == 0) {
            writeHighWatermark(sizes.highWatermark());
            write(NodeAbi.Settings.MAX_FLOWS, sizes.maxConnections());
        }
        write(NodeAbi.Settings.TCP_RETENTION, jiffies.of(TCP_RETENTION));
        write(NodeAbi.Settings.UDP_RETENTION, jiffies.of(UDP_RETENTION));
        memory.writeLong(0, NodeAbi.Settings.NAMESPACE.offset(), Libc.networkNamespaceCookie());
        if (places().key() == 0) {
            memory.writeLong(0, NodeAbi.Settings.TABLE_KEY.offset(), new SecureRandom().nextLong() | 1);
        }
        write(NodeAbi.Settings.BUCKETS, buckets);
    }

    public int maxFlows() {
        return (int) read(NodeAbi.Settings.MAX_FLOWS);
    }

    public int highWatermark() {
        return (int) read(NodeAbi.Settings.HIGH_WATERMARK);
    }

    /**
     * Sets the flow count at which the table is nearly full. Near this count, the data path saves room in two ways:
     *
     * <ul>
     * <li>Idle flows are removed as soon as they time out. Normally they are kept longer.
     * <li>New UDP flows are treated like half-open connections, so other flows may evict them.
     * </ul>
     */
    public void writeHighWatermark(int flows) {
        write(NodeAbi.Settings.HIGH_WATERMARK, flows);
    }

    FlowBuckets places() {
        return new FlowBuckets(
                (int) read(NodeAbi.Settings.BUCKETS), memory.readLong(0, NodeAbi.Settings.TABLE_KEY.offset()));
    }

    /**
     * Pauses the removal of expired flows until {@link #resumeExpiry} is called. The pause ends by itself after
     * {@link NodeAbi#EXPIRY_PAUSE_SECONDS}, which is the longest pause that the data path accepts.
     *
     * @param now the current time in jiffies
     */
    public void pauseExpiry(long now, Jiffies jiffies) {
        write(
                NodeAbi.Settings.EXPIRY_PAUSED_UNTIL,
                now + (long) NodeAbi.EXPIRY_PAUSE_SECONDS * jiffies.hz() - 1 | 1); // odd, because 0 means no pause
    }

    /** @param jiffies the time at which tracing stops, or 0 to stop it now */
    public void traceUntil(long jiffies) {
        write(NodeAbi.Settings.TRACE_UNTIL, jiffies);
    }

    /** Sets whether the data path reports the extra flow events that replication to peers needs. */
    public void writeReplicates(boolean replicates) {
        write(NodeAbi.Settings.REPLICATES, replicates ? 1 : 0);
    }

    public void resumeExpiry() {
        write(NodeAbi.Settings.EXPIRY_PAUSED_UNTIL, 0);
    }

    /** Returns the kernel's tick rate (HZ), which this or an earlier process has stored with {@link #begin}. */
    public Jiffies jiffies() {
        return new Jiffies((int) Math.max(1, read(NodeAbi.Settings.HZ)));
    }

    /** Invalidates all cached next hops. */
    public void raiseGeneration() {
        write(NodeAbi.Settings.GENERATION, read(NodeAbi.Settings.GENERATION) + 1);
    }

    void write(Image.Parameters parameters, Jiffies jiffies) {
        writeTimeouts(parameters.timeouts(), jiffies);
        memory.writeLong(0, NodeAbi.Settings.RANGES.offset(), parameters.ranges());
        RateLimits limits = parameters.limits();
        // Write the rate limits and the hash key before the flags that enable them.
        memory.writeLong(0, hashKey(0), parameters.hashKey().first());
        memory.writeLong(0, hashKey(1), parameters.hashKey().second());
        write(NodeAbi.Settings.SOURCE_RATE, NodeAbi.Settings.SOURCE_BURST, limits.perSource());
        write(NodeAbi.Settings.TARGET_RATE, NodeAbi.Settings.TARGET_BURST, limits.perTarget());
        write(
                NodeAbi.Settings.FLAGS,
                (parameters.events() ? NodeAbi.SETTINGS_EVENTS : 0)
                        | (parameters.totals() ? NodeAbi.SETTINGS_TOTALS : 0)
                        | (limits.perSource().isPresent() ? NodeAbi.SETTINGS_LIMIT_SOURCES : 0)
                        | (limits.perTarget().isPresent() ? NodeAbi.SETTINGS_LIMIT_TARGETS : 0)
                        | (countsHandshakes(limits.perSource()) ? NodeAbi.SETTINGS_PROVEN_SOURCES : 0)
                        | (countsHandshakes(limits.perTarget()) ? NodeAbi.SETTINGS_PROVEN_TARGETS : 0)
                        | (parameters.hashKey().equals(HashKey.NONE) ? 0 : NodeAbi.SETTINGS_KEYED)
                        | (parameters.guarded().isEmpty() ? 0 : NodeAbi.SETTINGS_PROTECT)
                        | (parameters.onlyDsr() ? NodeAbi.SETTINGS_ONLY_DSR : 0)
                        | (parameters.retiring().isEmpty() ? 0 : NodeAbi.SETTINGS_RETIRING)
                        | (parameters.maxConnections().isEmpty() ? 0 : NodeAbi.SETTINGS_LIMIT_CONNECTIONS));
        write(NodeAbi.Settings.SEED, parameters.seed());
    }

    /**
     * Reads the data path's parameters from the map {@code settings}. The parameters for individual interfaces and
     * targets are stored in other maps, so they are empty in the result.
     */
    public Image.Parameters parameters(Jiffies jiffies) {
        long flags = read(NodeAbi.Settings.FLAGS);
        return new Image.Parameters(
                new Settings.Timeouts(
                        jiffies.duration(read(NodeAbi.Settings.ESTABLISHED_TIMEOUT)),
                        jiffies.duration(read(NodeAbi.Settings.UDP_TIMEOUT)),
                        jiffies.duration(read(NodeAbi.Settings.SYN_TIMEOUT)),
                        jiffies.duration(read(NodeAbi.Settings.CLOSING_TIMEOUT))),
                (flags & NodeAbi.SETTINGS_EVENTS) != 0,
                (flags & NodeAbi.SETTINGS_TOTALS) != 0,
                (int) read(NodeAbi.Settings.SEED),
                new RateLimits(
                        (flags & NodeAbi.SETTINGS_LIMIT_SOURCES) != 0
                                ? rate(
                                        NodeAbi.Settings.SOURCE_RATE,
                                        NodeAbi.Settings.SOURCE_BURST,
                                        (flags & NodeAbi.SETTINGS_PROVEN_SOURCES) != 0)
                                : Optional.empty(),
                        (flags & NodeAbi.SETTINGS_LIMIT_TARGETS) != 0
                                ? rate(
                                        NodeAbi.Settings.TARGET_RATE,
                                        NodeAbi.Settings.TARGET_BURST,
                                        (flags & NodeAbi.SETTINGS_PROVEN_TARGETS) != 0)
                                : Optional.empty()),
                memory.readLong(0, NodeAbi.Settings.RANGES.offset()),
                new HashKey(memory.readLong(0, hashKey(0)), memory.readLong(0, hashKey(1))),
                (flags & NodeAbi.SETTINGS_ONLY_DSR) != 0,
                Set.of(),
                Map.of(),
                Map.of());
    }

    private static int hashKey(int word) {
        return NodeAbi.Settings.HASH_KEY.offset() + word * NodeAbi.Settings.HASH_KEY.width();
    }

    private static boolean countsHandshakes(Optional<Rate> limit) {
        return limit.filter(rate -> rate.count() == Rate.Count.HANDSHAKES).isPresent();
    }

    private void write(Field perSecond, Field burst, Optional<Rate> limit) {
        limit.ifPresent(rate -> {
            write(perSecond, rate.perSecond());
            write(burst, rate.burst());
        });
    }

    private Optional<Rate> rate(Field perSecond, Field burst, boolean handshakes) {
        return Optional.of(new Rate(
                (int) read(perSecond), (int) read(burst), handshakes ? Rate.Count.HANDSHAKES : Rate.Count.ATTEMPTS));
    }

    public void writeTimeouts(Settings.Timeouts timeouts, Jiffies jiffies) {
        write(NodeAbi.Settings.ESTABLISHED_TIMEOUT, jiffies.of(timeouts.established()));
        write(NodeAbi.Settings.UDP_TIMEOUT, jiffies.of(timeouts.udp()));
        write(NodeAbi.Settings.SYN_TIMEOUT, jiffies.of(timeouts.syn()));
        write(NodeAbi.Settings.CLOSING_TIMEOUT, jiffies.of(timeouts.closing()));
    }

    /**
     * Writes the settings that describe this host's interfaces.
     *
     * @param special a bit mask of the interfaces that strip VLAN tags or belong to a bond. The map {@code links} has
     *     the details
     * @param slots a small cache of this host's MAC addresses, copied from the map {@code local_macs}.
     *     {@link NodeAbi#localMacSlot} computes the array index of each entry
     */
    void writeLinks(int special, long[] slots) {
        write(NodeAbi.Settings.SPECIAL_INTERFACES, special);
        for (int slot = 0; slot < slots.length; slot++) {
            memory.writeLong(
                    0,
                    NodeAbi.Settings.LOCAL_MACS.offset() + (long) slot * NodeAbi.Settings.LOCAL_MACS.width(),
                    slots[slot]);
        }
    }

    void writeHasProxyOptions(boolean has) {
        write(NodeAbi.Settings.PROXY_OPTIONS, has ? 1 : 0);
    }

    void writePortSets(int sets) {
        write(NodeAbi.Settings.PORT_SETS, sets);
    }

    public boolean hasRouteInterface() {
        return read(NodeAbi.Settings.ROUTE_INTERFACE) != 0;
    }

    public boolean hasPortIndex() {
        return read(NodeAbi.Settings.PORT_SETS) != 0;
    }

    /** Sets the source ports for NAT: {@code count} ports from {@code first}, wrapping from 65535 to 1024. */
    public void writeSourcePorts(int first, int count) {
        write(NodeAbi.Settings.PORTS_FIRST, first);
        write(NodeAbi.Settings.PORTS_COUNT, count);
    }

    /** Restricts this node to the source ports for which {@code port % shares == share}. */
    public void writePortShare(int share, int shares) {
        write(NodeAbi.Settings.PORT_SHARE, share);
        write(NodeAbi.Settings.PORT_SHARES, shares);
    }

    /** Returns how many source ports this node can allocate for each pair of source address and target. */
    int ownSourcePorts() {
        return (int) (read(NodeAbi.Settings.PORTS_COUNT) / Math.max(1, read(NodeAbi.Settings.PORT_SHARES)));
    }

    public void writeRouteInterface(int interfaceIndex) {
        write(NodeAbi.Settings.ROUTE_INTERFACE, interfaceIndex);
    }

    /** Adds a VIP to the {@link VipFilter}. VIPs are never removed, because flows can outlive their listener. */
    void addToVipFilter(Optional<IpAddress> address) {
        // Lock the class, not this object, because the replication thread writes through its own SettingsTable.
        synchronized (SettingsTable.class) {
            VipFilter filter = vipFilter();
            filter.add(address);
            write(filter);
        }
    }

    VipFilter vipFilter() {
        return VipFilter.ofWords(IntStream.range(0, NodeAbi.Settings.NO_VIPS.count())
                .map(word -> memory.readInt(0, noVips(word)))
                .toArray());
    }

    void write(VipFilter filter) {
        for (int word = 0; word < filter.words(); word++) {
            memory.writeInt(0, noVips(word), filter.word(word));
        }
    }

    private static int noVips(int word) {
        return NodeAbi.Settings.NO_VIPS.offset() + word * NodeAbi.Settings.NO_VIPS.width();
    }

    private long read(Field field) {
        return memory.readInt(0, field.offset()) & 0xffffffffL;
    }

    private void write(Field field, long value) {
        memory.writeInt(0, field.offset(), (int) value);
    }

    @Override
    public void close() {
        memory.close();
    }
}
