package io.weir.dataplane.maps;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.NodeAbi.Link;
import io.weir.dataplane.abi.NodeAbi.ServerMac;
import io.weir.dataplane.host.HostLinks;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.net.InterfaceAddresses;
import io.weir.linux.net.NetworkLink;
import io.weir.model.IpAddress;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The maps {@code links}, {@code local_macs} and {@code own_addresses}, which describe this host to the data path. */
public final class HostTables {

    /** How long redirects to a NIC are suspended after it refused XDP frames. The time doubles with each refusal. */
    private static final Duration FIRST_SUSPENSION = Duration.ofMinutes(1);

    private static final int MAX_DOUBLINGS = 10;

    private final Map<Integer, Integer> writtenFlags = new HashMap<>();
    private final Map<Integer, Suspension> suspensions = new HashMap<>();
    private final BpfMaps maps;
    private final BpfMap links;

    /** Records that XDP must avoid a failing NIC until the given {@link System#nanoTime}. */
    private record Suspension(long untilNanos, int count) {}

    public HostTables(BpfMaps maps) {
        this.links = maps.map(MapShape.LINKS);
        this.maps = maps;
    }

    public void refresh(Set<String> attached, Set<String> withXdp) {
        HostLinks host = HostLinks.read();
        writtenFlags.keySet().retainAll(host.links().keySet());
        suspensions.keySet().retainAll(host.links().keySet());
        writeLinks(host, attached, withXdp);
        writeLocalMacs(host, withXdp);
        writeAddresses();
    }

    public void stopRedirects(String name) {
        HostLinks host = HostLinks.read();
        host.named(name)
                .ifPresent(link ->
                        links.put(link.index(), linkValue(host, link, host.flags(link) & ~NodeAbi.LINK_REDIRECT)));
    }

    private void writeLinks(HostLinks host, Set<String> attached, Set<String> withXdp) {
        Map<Integer, MemorySegment> entries = new HashMap<>();
        host.links().forEach((index, link) -> {
            int flags = host.flags(link)
                    | (runsXdp(host, link, withXdp) ? NodeAbi.LINK_OURS : 0)
                    | (attached.contains(link.name()) ? NodeAbi.LINK_TRANSLATES : 0);
            flags = isSuspended(index) ? flags & ~NodeAbi.LINK_REDIRECT : flags;
            entries.put(index, linkValue(host, link, flags));
        });
        entries.forEach(links::put);
        links.removeIf((key, _) -> !entries.containsKey(key.get(JAVA_INT, 0)));
    }

    private MemorySegment linkValue(HostLinks host, NetworkLink link, int flags) {
        MemorySegment value = Link.LAYOUT.allocate();
        writtenFlags.put(link.index(), flags);
        Link.FLAGS.set(value, flags);
        Link.MASTER.set(value, host.bond(link));
        return value;
    }

    /**
     * Whether to avoid XDP redirects to this NIC, because it recently refused a frame. The data path signals a refusal
     * by clearing LINK_REDIRECT.
     */
    private boolean isSuspended(int index) {
        long now = System.nanoTime();
        boolean hadFlag = (writtenFlags.getOrDefault(index, 0) & NodeAbi.LINK_REDIRECT) != 0;
        if (hadFlag && (Link.FLAGS.getInt(links.get(index)) & NodeAbi.LINK_REDIRECT) == 0) {
            int count = suspensions.containsKey(index) ? suspensions.get(index).count() : 0;
            long pauseNanos = FIRST_SUSPENSION.toNanos() << Math.min(count, MAX_DOUBLINGS);
            suspensions.put(index, new Suspension(now + pauseNanos, count + 1));
        }
        return suspensions.containsKey(index) && now - suspensions.get(index).untilNanos() < 0;
    }

    private static boolean runsXdp(HostLinks host, NetworkLink link, Set<String> withXdp) {
        NetworkLink owner = host.links().getOrDefault(host.bond(link), link);
        return withXdp.contains(owner.name());
    }

    /**
     * Writes this host's MAC addresses to a BPF map, and to a small cache of that map. If two interfaces hash to the
     * same cache slot, the interface that runs XDP gets the slot.
     */
    private void writeLocalMacs(HostLinks host, Set<String> withXdp) {
        long[] slots = new long[NodeAbi.Settings.LOCAL_MACS.count()];
        int special = 0;
        for (NetworkLink link : host.links().values()) {
            int slot = Abi.localMacSlot(link.index());
            if (slots[slot] == 0 || runsXdp(host, link, withXdp)) {
                slots[slot] = Abi.localMacKey(link.index(), link.mac());
            }
            boolean isSpecial = host.bond(link) != 0 || (host.flags(link) & NodeAbi.LINK_UNTAGS) != 0;
            special |= isSpecial ? 1 << link.index() : 0; // sets bit (index % 32): an int shift wraps at 32
        }
        maps.map(MapShape.LOCAL_MACS).replaceKeys(host.localMacs(), key -> MemorySegment.ofArray(new long[] {key}));
        try (SettingsTable table = new SettingsTable(maps.map(MapShape.SETTINGS))) {
            table.writeLinks(special, slots);
        }
    }

    public synchronized void writeAddresses() {
        // Read the addresses twice, because a netlink dump can skip one if the list changes meanwhile. Listeners would
        // refuse connections to a skipped address.
        Set<IpAddress> addresses = Stream.concat(InterfaceAddresses.all().stream(), InterfaceAddresses.all().stream())
                .map(IpAddress::ofBytes)
                .collect(Collectors.toSet());
        maps.map(MapShape.OWN_ADDRESSES).replaceKeys(addresses, Addresses::ownAddress);
    }

    /** For each VIP, stores the MACs of the remote DSR servers. See {@code bpf/endpoint.h}. Thread-safe. */
    public static void writeServerMacs(BpfMaps maps, Map<IpAddress, List<byte[]>> macs) {
        List<MemorySegment> entries = new ArrayList<>();
        macs.forEach((vip, servers) -> servers.forEach(mac -> {
            MemorySegment struct = ServerMac.LAYOUT.allocate();
            Addresses.write(struct, ServerMac.VIP, ServerMac.FAMILY, vip);
            struct.asSlice(ServerMac.MAC.offset()).copyFrom(MemorySegment.ofArray(mac));
            entries.add(struct);
        }));
        try (SettingsTable settings = new SettingsTable(maps.map(MapShape.SETTINGS))) {
            settings.writeHasServerMacs(!entries.isEmpty());
        }
        maps.map(MapShape.SERVER_MACS).replaceKeys(entries, Function.identity());
    }
}
