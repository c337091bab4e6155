package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.NodeAbi.Settings;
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
import io.weir.model.Settings.Timeouts;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The single struct in the map {@code settings}, memory-mapped. Each field is written atomically, because the BPF
 * programs read it concurrently.
 */
public final class SettingsTable implements AutoCloseable {

    /** How long an idle TCP flow is kept if the flow table has room. See REQ-5 in RFC 5382. */
    private static final Duration TCP_RETENTION = Duration.ofMinutes(124);

    /** How long an idle UDP flow is kept if the flow table has room. See REQ-5 in RFC 4787. */
    private static final Duration UDP_RETENTION = Duration.ofMinutes(2);

    /** How much earlier than its report an address move is assumed to begin, because a busy node notices it late. */
    private static final Duration ADDRESS_MOVE_LEAD = Duration.ofSeconds(3);

    /**
     * Address moves that are this close count as one, because the data path knows only the latest move. A client may
     * still retransmit a SYN from the earlier one: Linux tries for about two minutes.
     */
    private static final Duration ADDRESS_MOVE_GAP = Duration.ofMinutes(2);

    private static final LimitFields SOURCE_LIMIT = new LimitFields(
            Settings.SOURCE_RATE,
            Settings.SOURCE_BURST,
            NodeAbi.SETTINGS_LIMIT_SOURCES,
            NodeAbi.SETTINGS_PROVEN_SOURCES);
    private static final LimitFields TARGET_LIMIT = new LimitFields(
            Settings.TARGET_RATE,
            Settings.TARGET_BURST,
            NodeAbi.SETTINGS_LIMIT_TARGETS,
            NodeAbi.SETTINGS_PROVEN_TARGETS);

    private final MappedArray memory;

    private record LimitFields(Field perSecond, Field burst, int enabledFlag, int handshakesFlag) {}

    public SettingsTable(BpfMap map) {
        this.memory = map.map();
    }

    /**
     * Writes the settings that the data path needs before its first packet.
     *
     * @param buckets the actual number of buckets in the flow table
     */
    public void initialize(Jiffies jiffies, Sizes sizes, int buckets) {
        write(Settings.HZ, jiffies.hz());
        // A reused flow table may not have the configured size. In that case, keep its existing flow limit.
        if (buckets == sizes.buckets() || maxFlows() == 0) {
            writeHighWatermark(sizes.highWatermark());
            write(Settings.MAX_FLOWS, sizes.maxConnections());
        }
        write(Settings.TCP_RETENTION, jiffies.of(TCP_RETENTION));
        write(Settings.UDP_RETENTION, jiffies.of(UDP_RETENTION));
        memory.writeLong(0, Settings.NAMESPACE.offset(), Libc.networkNamespaceCookie());
        if (memory.readLong(0, Settings.TABLE_KEY.offset()) == 0) {
            memory.writeLong(0, Settings.TABLE_KEY.offset(), new SecureRandom().nextLong() | 1);
        }
        write(Settings.BUCKETS, buckets);
    }

    public int maxFlows() {
        return (int) read(Settings.MAX_FLOWS);
    }

    public int highWatermark() {
        return (int) read(Settings.HIGH_WATERMARK);
    }

    /**
     * Sets the flow count at which the table is considered nearly full. The thresholds for early expiry, and for
     * limiting UDP and DSR flows, are derived from it.
     */
    public void writeHighWatermark(int flows) {
        write(Settings.HIGH_WATERMARK, flows);
    }

    /**
     * Pauses flow expiry for an upgrade, until {@link #resumeExpiry} or for {@link NodeAbi#EXPIRY_PAUSE_SECONDS}.
     * Meanwhile, the data path drops TCP packets whose flow may not be copied yet. {@code now} is in jiffies.
     */
    public void pauseExpiry(long now, Jiffies jiffies) {
        long until = now + (long) NodeAbi.EXPIRY_PAUSE_SECONDS * jiffies.hz() - 1;
        write(Settings.EXPIRY_PAUSED_UNTIL, until | 1); // "| 1" avoids the value 0, which means no pause
    }

    /** @param jiffies the time at which tracing stops, or 0 to stop it now */
    public void traceUntil(long jiffies) {
        write(Settings.TRACE_UNTIL, jiffies);
    }

    /** Tells the data path whether this node replicates its flows to peers. */
    public void writeReplicates(boolean replicates) {
        write(Settings.REPLICATES, replicates ? 1 : 0);
    }

    /**
     * Sets when an address hook finishes moving addresses to or from this node. Begins a new move, or extends a recent one.
     *
     * @param now the time of {@link System#nanoTime}, which is the data path's CLOCK_MONOTONIC
     */
    public void writeAddressMoveEnd(Duration now, Duration remaining) {
        long previousEnd = read(Settings.ADDRESS_MOVE_END);
        if (previousEnd == 0 || previousEnd < now.minus(ADDRESS_MOVE_GAP).toSeconds()) {
            write(
                    Settings.ADDRESS_MOVE_START,
                    Math.max(0, now.minus(ADDRESS_MOVE_LEAD).toSeconds()));
        }
        // The data path rounds two times down to seconds. One more second covers its largest error.
        write(Settings.ADDRESS_MOVE_END, now.plus(remaining).toSeconds() + 1);
    }

    /** Sets the interfaces that have a listener without an address. Only the first ones fit. */
    void writeListenerInterfaces(List<Integer> interfaces) {
        for (int i = 0; i < NodeAbi.LISTENER_INTERFACES; i++) {
            memory.writeInt(0, Settings.LISTENER_INTERFACES.offset(i), i < interfaces.size() ? interfaces.get(i) : 0);
        }
    }

    public void resumeExpiry() {
        write(Settings.EXPIRY_PAUSED_UNTIL, 0);
    }

    public Jiffies jiffies() {
        return new Jiffies((int) Math.max(1, read(Settings.HZ)));
    }

    public void invalidateNextHops() {
        write(Settings.GENERATION, read(Settings.GENERATION) + 1);
    }

    void write(Image.Parameters parameters) {
        writeTimeouts(parameters.timeouts(), jiffies());
        memory.writeLong(0, Settings.RANGES.offset(), parameters.ranges());
        RateLimits limits = parameters.limits();
        HashKey key = parameters.hashKey();
        // Write the rate limits and the hash key before the flags that enable them.
        memory.writeLong(0, Settings.HASH_KEY.offset(0), key.first());
        memory.writeLong(0, Settings.HASH_KEY.offset(1), key.second());
        int flags = write(SOURCE_LIMIT, limits.perSource())
                | write(TARGET_LIMIT, limits.perTarget())
                | (parameters.events() ? NodeAbi.SETTINGS_EVENTS : 0)
                | (parameters.totals() ? NodeAbi.SETTINGS_TOTALS : 0)
                | (key.equals(HashKey.NONE) ? 0 : NodeAbi.SETTINGS_KEYED)
                | (parameters.guarded().isEmpty() ? 0 : NodeAbi.SETTINGS_PROTECT)
                | (parameters.onlyDsr() ? NodeAbi.SETTINGS_ONLY_DSR : 0)
                | (parameters.retiring().isEmpty() ? 0 : NodeAbi.SETTINGS_RETIRING)
                | (parameters.maxConnections().isEmpty() ? 0 : NodeAbi.SETTINGS_LIMIT_CONNECTIONS);
        write(Settings.FLAGS, flags);
        write(Settings.SEED, parameters.seed());
    }

    /** Reads the global settings. Per-interface and per-target fields stay empty, because other maps hold them. */
    public Image.Parameters parameters() {
        Jiffies jiffies = jiffies();
        long flags = read(Settings.FLAGS);
        return new Image.Parameters(
                new Timeouts(
                        jiffies.duration(read(Settings.ESTABLISHED_TIMEOUT)),
                        jiffies.duration(read(Settings.UDP_TIMEOUT)),
                        jiffies.duration(read(Settings.SYN_TIMEOUT)),
                        jiffies.duration(read(Settings.CLOSING_TIMEOUT))),
                (flags & NodeAbi.SETTINGS_EVENTS) != 0,
                (flags & NodeAbi.SETTINGS_TOTALS) != 0,
                (int) read(Settings.SEED),
                new RateLimits(read(SOURCE_LIMIT, flags), read(TARGET_LIMIT, flags)),
                memory.readLong(0, Settings.RANGES.offset()),
                new HashKey(
                        memory.readLong(0, Settings.HASH_KEY.offset(0)),
                        memory.readLong(0, Settings.HASH_KEY.offset(1))),
                (flags & NodeAbi.SETTINGS_ONLY_DSR) != 0,
                Set.of(),
                Map.of(),
                Map.of());
    }

    /** Writes a rate limit, and returns the flags that enable it. */
    private int write(LimitFields limit, Optional<Rate> rate) {
        if (rate.isEmpty()) {
            return 0;
        }
        write(limit.perSecond(), rate.get().perSecond());
        write(limit.burst(), rate.get().burst());
        return limit.enabledFlag() | (rate.get().count() == Rate.Count.HANDSHAKES ? limit.handshakesFlag() : 0);
    }

    private Optional<Rate> read(LimitFields limit, long flags) {
        Rate.Count count = (flags & limit.handshakesFlag()) != 0 ? Rate.Count.HANDSHAKES : Rate.Count.ATTEMPTS;
        return (flags & limit.enabledFlag()) == 0
                ? Optional.empty()
                : Optional.of(new Rate((int) read(limit.perSecond()), (int) read(limit.burst()), count));
    }

    public void writeTimeouts(Timeouts timeouts, Jiffies jiffies) {
        write(Settings.ESTABLISHED_TIMEOUT, jiffies.of(timeouts.established()));
        write(Settings.UDP_TIMEOUT, jiffies.of(timeouts.udp()));
        write(Settings.SYN_TIMEOUT, jiffies.of(timeouts.syn()));
        write(Settings.CLOSING_TIMEOUT, jiffies.of(timeouts.closing()));
    }

    /**
     * Writes the interface settings.
     *
     * @param special has bit (ifindex % 32) set for each interface that is in a bond or strips VLAN tags
     * @param slots a cache of this host's MAC addresses, indexed by ifindex % 16
     */
    void writeLinks(int special, long[] slots) {
        write(Settings.SPECIAL_INTERFACES, special);
        for (int slot = 0; slot < slots.length; slot++) {
            memory.writeLong(0, Settings.LOCAL_MACS.offset(slot), slots[slot]);
        }
    }

    void writeHasProxyOptions(boolean hasAny) {
        write(Settings.PROXY_OPTIONS, hasAny ? 1 : 0);
    }

    void writeHasServerMacs(boolean hasAny) {
        write(Settings.NO_SERVER_MACS, hasAny ? 0 : 1);
    }

    void writePortBuckets(int buckets) {
        write(Settings.PORT_SETS, buckets);
    }

    public boolean hasRouteInterface() {
        return read(Settings.ROUTE_INTERFACE) != 0;
    }

    public boolean hasPortIndex() {
        return read(Settings.PORT_SETS) != 0;
    }

    /** Sets the source ports for NAT: {@code count} ports from {@code first}, wrapping from 65535 to 1024. */
    public void writeSourcePorts(int first, int count) {
        write(Settings.PORTS_FIRST, first);
        write(Settings.PORTS_COUNT, count);
    }

    /** Restricts this node to the source ports for which {@code port % shares == share}. */
    public void writePortShare(int share, int shares) {
        write(Settings.PORT_SHARE, share);
        write(Settings.PORT_SHARES, shares);
    }

    /** Returns how many source ports this node can allocate for each pair of source address and target. */
    int ownSourcePorts() {
        return (int) (read(Settings.PORTS_COUNT) / Math.max(1, read(Settings.PORT_SHARES)));
    }

    public void writeRouteInterface(int interfaceIndex) {
        write(Settings.ROUTE_INTERFACE, interfaceIndex);
    }

    /** Adds an address to the VIP filter. Addresses are never removed, because flows can outlive their listener. */
    void addToVipFilter(Optional<IpAddress> address) {
        // Lock the class, not this object, because the replication thread writes through its own SettingsTable.
        synchronized (SettingsTable.class) {
            VipFilter filter = vipFilter();
            filter.add(address);
            write(filter);
        }
    }

    VipFilter vipFilter() {
        return new VipFilter(IntStream.range(0, Settings.NO_VIPS.count())
                .map(word -> memory.readInt(0, Settings.NO_VIPS.offset(word)))
                .toArray());
    }

    void write(VipFilter filter) {
        for (int word = 0; word < Settings.NO_VIPS.count(); word++) {
            memory.writeInt(0, Settings.NO_VIPS.offset(word), filter.word(word));
        }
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
