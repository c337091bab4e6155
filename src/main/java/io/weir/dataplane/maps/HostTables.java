package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.NodeAbi.Link;
import io.weir.dataplane.abi.NodeAbi.ServerMac;
import io.weir.dataplane.host.HostLinks;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.OwnAddresses;
import io.weir.model.IpAddress;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** The maps {@code links}, {@code local_macs} and {@code own_addresses}, which describe this host to the data path. */
public final class HostTables {

    private static final byte[] PRESENT = {1, 0, 0, 0};

    /** How long redirects to a NIC are suspended after it refused XDP frames. The time doubles with each refusal. */
    private static final Duration REFUSED = Duration.ofMinutes(1);

    private static final int MOST_DOUBLINGS = 10;

    private final Map<Integer, Integer> written = new HashMap<>();
    private final Map<Integer, Refusal> refusals = new HashMap<>();
    private final BpfMap links;
    private final BpfMap localMacs;
    private final BpfMap addresses;
    private final BpfMap settings;

    /** A NIC refused XDP frames, so redirects to it are suspended. {@code until} is a {@link System#nanoTime} value. */
    private record Refusal(long until, int times) {}

    public HostTables(Function<String, BpfMap> maps) {
        this.links = maps.apply(MapShape.LINKS);
        this.localMacs = maps.apply(MapShape.LOCAL_MACS);
        this.addresses = maps.apply(MapShape.OWN_ADDRESSES);
        this.settings = maps.apply(MapShape.SETTINGS);
    }

    /**
     * Updates the maps to match the current interfaces and addresses.
     *
     * @param attached the interfaces that the data path is attached to
     * @param ours the interfaces that run Weir's XDP program
     */
    public void refresh(Set<String> attached, Set<String> ours) {
        HostLinks host = HostLinks.read();
        written.keySet().retainAll(host.links().keySet());
        refusals.keySet().retainAll(host.links().keySet());
        writeLinks(host, attached, ours);
        writeLocalMacs(host, ours);
        writeAddresses();
    }

    public void stopRedirects(String name) {
        HostLinks host = HostLinks.read();
        host.named(name)
                .ifPresent(link ->
                        links.put(link.index(), linkValue(host, link, host.flags(link) & ~NodeAbi.LINK_REDIRECT)));
    }

    private void writeLinks(HostLinks host, Set<String> attached, Set<String> ours) {
        Map<ByteBuffer, byte[]> wanted = new HashMap<>();
        host.links().forEach((index, link) -> {
            int flags = host.flags(link)
                    | (isOurs(host, link, ours) ? NodeAbi.LINK_OURS : 0)
                    | (attached.contains(link.name()) ? NodeAbi.LINK_TRANSLATES : 0);
            flags = isRefusing(index) ? flags & ~NodeAbi.LINK_REDIRECT : flags;
            wanted.put(key(BpfMap.word(index)), bytes(linkValue(host, link, flags)));
        });
        replace(links, wanted);
    }

    /** Builds an interface's map value, and remembers its flags for {@link #isRefusing}. */
    private MemorySegment linkValue(HostLinks host, NetworkLink link, int flags) {
        MemorySegment value = Link.LAYOUT.allocate();
        written.put(link.index(), flags);
        Link.FLAGS.set(value, flags);
        Link.MASTER.set(value, host.bond(link));
        return value;
    }

    /**
     * Whether redirecting frames to this NIC with XDP is suspended. When the NIC refuses a redirected frame, the BPF
     * program {@code weir_lost} clears the NIC's LINK_REDIRECT flag. This method notices the cleared flag and starts
     * the suspension.
     */
    private boolean isRefusing(int index) {
        long now = System.nanoTime();
        boolean hadFlag = (written.getOrDefault(index, 0) & NodeAbi.LINK_REDIRECT) != 0;
        if (hadFlag && (Link.FLAGS.getInt(links.get(index)) & NodeAbi.LINK_REDIRECT) == 0) {
            int times =
                    Optional.ofNullable(refusals.get(index)).map(Refusal::times).orElse(0);
            long pause = REFUSED.toNanos() << Math.min(times, MOST_DOUBLINGS);
            refusals.put(index, new Refusal(now + pause, times + 1));
        }
        return refusals.containsKey(index) && now - refusals.get(index).until() < 0;
    }

    /** Whether Weir's XDP program runs on the interface, either directly or through the interface's bond. */
    private static boolean isOurs(HostLinks host, NetworkLink link, Set<String> ours) {
        NetworkLink owner = host.links().getOrDefault(host.bond(link), link);
        return ours.contains(owner.name());
    }

    /**
     * Writes the host's MAC addresses to {@code local_macs}, and to a small cache that is indexed by interface. If two
     * interfaces map to the same cache slot, the one that runs Weir's XDP program gets the slot.
     */
    private void writeLocalMacs(HostLinks host, Set<String> ours) {
        Map<ByteBuffer, byte[]> wanted = new HashMap<>();
        long[] slots = new long[NodeAbi.Settings.LOCAL_MACS.count()];
        int special = 0;
        for (long macKey : host.localMacs()) {
            wanted.put(key(MemorySegment.ofArray(new long[] {macKey})), PRESENT);
        }
        for (NetworkLink link : host.links().values()) {
            int slot = NodeAbi.localMacSlot(link.index());
            if (slots[slot] == 0 || isOurs(host, link, ours)) {
                slots[slot] = NodeAbi.localMacKey(link.index(), link.mac());
            }
            boolean isSpecial = host.bond(link) != 0 || (host.flags(link) & NodeAbi.LINK_UNTAGS) != 0;
            special |= isSpecial ? 1 << link.index() : 0; // sets bit (index % 32): an int shift wraps at 32
        }
        replace(localMacs, wanted);
        try (SettingsTable table = new SettingsTable(settings)) {
            table.writeLinks(special, slots);
        }
    }

    public synchronized void writeAddresses() {
        Map<ByteBuffer, byte[]> wanted = new HashMap<>();
        // Read the list twice: a long netlink dump can skip an address if another one is removed during the dump, and
        // listeners would then refuse connections to the skipped address.
        List<byte[]> listed = new ArrayList<>(OwnAddresses.all());
        listed.addAll(OwnAddresses.all());
        for (byte[] address : listed) {
            wanted.put(key(NodeAbi.OwnAddress.encode(IpAddress.ofBytes(address))), PRESENT);
        }
        replace(addresses, wanted);
    }

    /**
     * Writes the map {@code server_macs}, see {@code bpf/endpoint.h}. Thread-safe.
     *
     * @param macs for each VIP, the six-byte MAC addresses of its servers on other hosts
     */
    public static void writeServerMacs(BpfMap map, Map<IpAddress, List<byte[]>> macs) {
        Map<ByteBuffer, byte[]> wanted = new HashMap<>();
        MemorySegment struct = ServerMac.LAYOUT.allocate();
        macs.forEach((vip, servers) -> servers.forEach(mac -> {
            struct.fill((byte) 0);
            Addresses.write(struct, ServerMac.VIP, ServerMac.FAMILY, vip);
            struct.asSlice(ServerMac.MAC.offset()).copyFrom(MemorySegment.ofArray(mac));
            wanted.put(key(struct), PRESENT);
        }));
        replace(map, wanted);
    }

    /** Replaces a map's content. Writes the new entries before deleting old ones, so that no lookup fails. */
    private static void replace(BpfMap map, Map<ByteBuffer, byte[]> wanted) {
        List<ByteBuffer> gone = new ArrayList<>();
        map.forEach((key, _) -> {
            ByteBuffer known = key(key);
            if (!wanted.containsKey(known)) {
                gone.add(known);
            }
        });
        wanted.forEach((key, value) -> map.put(MemorySegment.ofArray(key.array()), MemorySegment.ofArray(value)));
        gone.forEach(key -> map.remove(MemorySegment.ofArray(key.array())));
    }

    private static ByteBuffer key(MemorySegment memory) {
        return ByteBuffer.wrap(bytes(memory));
    }

    private static byte[] bytes(MemorySegment memory) {
        return memory.toArray(java.lang.foreign.ValueLayout.JAVA_BYTE);
    }
}
