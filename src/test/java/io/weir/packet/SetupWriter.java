package io.weir.packet;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.HelloAbi;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.ServiceAbi;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.HostTables;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.IpAddress.Family;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Writes a {@link Setup} into the maps. */
final class SetupWriter implements AutoCloseable {

    /** Maglev tables are padded to this size, so that tests cover the code for large tables. */
    private static final int MIN_SLOTS = 64;

    /**
     * The number of map entries reserved for each group. They hold the group's Maglev table and its list of targets.
     */
    private static final int ENTRIES_PER_GROUP = 1024;

    private final BpfObjects objects;
    private final PacketNamespace namespace;
    private final MappedArray slotTable;
    private final MappedArray members;
    private final Set<Integer> portWords = new TreeSet<>();
    private final List<Runnable> removals = new ArrayList<>();
    private final SettingsWriter settings;

    SetupWriter(BpfObjects objects, PacketNamespace namespace) {
        this.objects = objects;
        this.namespace = namespace;
        this.settings = new SettingsWriter(map(MapShape.SETTINGS), namespace);
        this.slotTable = map(MapShape.SLOTS).map();
        this.members = map(MapShape.MEMBERS).map();
        // These entries are the same for every setup, and neither the tests nor the BPF programs change them.
        try (Arena arena = Arena.ofConfined()) {
            writeLocalMacs(arena);
            writeLocalAddresses(arena);
            writeTargetAddresses(arena);
        }
    }

    void write(Setup setup) {
        try (Arena arena = Arena.ofConfined()) {
            settings.write(setup, arena);
            writeLinks(arena);
            HostTables.writeServerMacs(this::map, Map.of());
            writeTargets(arena);
            writeGroups(setup, arena);
            writeSourceRoutes(setup, arena);
            removals.forEach(Runnable::run);
            removals.clear();
            writeSniRoutes(setup, arena);
            writeListeners(setup, arena);
            writePortFlags(setup, arena);
        }
    }

    private void writeLinks(Arena arena) {
        map(MapShape.CLIENT_LINKS).update(intSegment(namespace.index(Side.CLIENTS), arena), intSegment(1, arena));
        MemorySegment link = NodeAbi.Link.LAYOUT.allocate(arena);
        for (Side side : Side.values()) {
            boolean acceptsXdpFrames = side != Side.UNLINKED && side != Side.LOOPBACK;
            NodeAbi.Link.FLAGS.set(
                    link,
                    (acceptsXdpFrames ? NodeAbi.LINK_REDIRECT | NodeAbi.LINK_SCATTERED : 0)
                            | (side == Side.UNLINKED ? NodeAbi.LINK_STACKED : 0)
                            | (side == Side.UNATTACHED ? 0 : NodeAbi.LINK_TRANSLATES));
            map(MapShape.LINKS).update(intSegment(namespace.index(side), arena), link);
        }
    }

    /**
     * Makes every interface accept frames for any of this host's MACs. Some tests deliver a frame to one interface, but
     * address it to another.
     */
    private void writeLocalMacs(Arena arena) {
        for (Side side : Side.values()) {
            addLocalMac(side.mac(), 0, arena);
            for (Side ingress : Side.values()) {
                addLocalMac(side.mac(), namespace.index(ingress), arena);
            }
        }
        addLocalMac(Mac.UNATTACHED, 0, arena);
    }

    private void addLocalMac(Mac mac, int interfaceIndex, Arena arena) {
        MemorySegment macKey = arena.allocateFrom(ValueLayout.JAVA_LONG, mac.localMacKey(interfaceIndex));
        map(MapShape.LOCAL_MACS).update(macKey, intSegment(1, arena));
    }

    private void writeLocalAddresses(Arena arena) {
        MemorySegment key = NodeAbi.OwnAddress.LAYOUT.allocate(arena);
        for (Family family : Family.values()) {
            Addresses.put(NodeAbi.OwnAddress.ADDRESS, key, Role.LOCAL_TARGET.address(family));
            NodeAbi.OwnAddress.FAMILY.set(key, Addresses.familyCode(family));
            map(MapShape.OWN_ADDRESSES).update(key, intSegment(1, arena));
        }
    }

    private void writeTargets(Arena arena) {
        MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
        for (Role role : Role.values()) {
            for (Family family : Family.values()) {
                if (role.isTarget()) {
                    target.fill((byte) 0);
                    Addresses.put(TargetAbi.Target.ADDRESS, target, role.address(family));
                    TargetAbi.Target.PORT.set(target, role.port());
                    TargetAbi.Target.FAMILY.set(target, Addresses.familyCode(family));
                    if (role.address(family).isLinkLocal()) {
                        TargetAbi.Target.INTERFACE.set(target, namespace.index(role.side()));
                    }
                    map(MapShape.TARGETS).update(intSegment(Setup.index(role, family), arena), target);
                }
            }
        }
    }

    private void writeTargetAddresses(Arena arena) {
        MemorySegment key = TargetAbi.TargetKey.LAYOUT.allocate(arena);
        MemorySegment host = NodeAbi.OwnAddress.LAYOUT.allocate(arena);
        for (Role role : Role.values()) {
            for (Family family : Family.values()) {
                if (role.isTarget()) {
                    host.fill((byte) 0);
                    Addresses.put(NodeAbi.OwnAddress.ADDRESS, host, role.address(family));
                    NodeAbi.OwnAddress.FAMILY.set(host, Addresses.familyCode(family));
                    map(MapShape.TARGET_HOSTS).update(host, intSegment(1, arena));
                    key.fill((byte) 0);
                    Addresses.put(TargetAbi.TargetKey.ADDRESS, key, role.address(family));
                    TargetAbi.TargetKey.PORT.set(key, role.port());
                    TargetAbi.TargetKey.FAMILY.set(key, Addresses.familyCode(family));
                    map(MapShape.TARGET_INDICES).update(key, intSegment(Setup.index(role, family), arena));
                }
            }
        }
    }

    private void writeGroups(Setup setup, Arena arena) {
        int offset = 1;
        MemorySegment entry = Layout.of("group").allocate(arena);
        for (int group = 0; group < Setup.GROUPS; group++) {
            for (Family family : Family.values()) {
                Slice groupKey = new Slice(group, family);
                List<Integer> slots = setup.slots().getOrDefault(groupKey, List.of());
                // Enlarge the Maglev table by repeating each slot, so that tests cover the code for large tables.
                int repeats = slots.isEmpty() ? 0 : Math.ceilDiv(MIN_SLOTS, slots.size());
                Layout.of("group").field("offset").set(entry, offset);
                Layout.of("group").field("size").set(entry, slots.size() * repeats);
                List<Integer> active = groupKey.members(setup, true);
                List<Integer> draining = groupKey.members(setup, false);
                List<Integer> memberList = new ArrayList<>(List.of(active.size(), draining.size()));
                memberList.addAll(active);
                memberList.addAll(draining);
                List<Integer> weights = active.stream()
                        .map(target -> Collections.frequency(slots, target))
                        .toList();
                memberList.addAll(
                        weights.stream().distinct().count() == 1 ? Collections.nCopies(active.size(), 0) : weights);
                for (int i = 0; i < memberList.size(); i++) {
                    members.writeShorts(
                            Math.ceilDiv(offset, 16) + i, memberList.get(i).shortValue());
                }
                int nextOffset = offset + ENTRIES_PER_GROUP;
                for (int target : slots) {
                    short[] repeated = new short[repeats];
                    Arrays.fill(repeated, (short) target);
                    slotTable.writeShorts(offset, repeated);
                    offset += repeats;
                }
                offset = nextOffset;
                map(MapShape.GROUPS).update(intSegment(2 * group + family.ordinal(), arena), entry);
            }
        }
    }

    private void writeSourceRoutes(Setup setup, Arena arena) {
        DataPathTables.deleteAll(map(MapShape.ROUTES));
        MemorySegment key = ServiceAbi.RouteKey.LAYOUT.allocate(arena);
        MemorySegment route = ServiceAbi.Route.LAYOUT.allocate(arena);
        for (Setup.SourceRoute sourceRoute : setup.routes()) {
            key.fill((byte) 0);
            ServiceAbi.RouteKey.PREFIX_LENGTH.set(key, 32 + sourceRoute.prefixLength());
            ServiceAbi.RouteKey.SCOPE.set(
                    key,
                    2L * sourceRoute.proxy() + sourceRoute.network().family().ordinal());
            Addresses.put(ServiceAbi.RouteKey.SOURCE, key, sourceRoute.network());
            ServiceAbi.Route.GROUP.set(route, sourceRoute.group());
            ServiceAbi.Route.FLAGS.set(route, sourceRoute.persistent() ? Flag.PERSISTENT.bit() : 0);
            map(MapShape.ROUTES).update(key, route);
        }
    }

    private void writeSniRoutes(Setup setup, Arena arena) {
        MemorySegment route = ServiceAbi.Route.LAYOUT.allocate(arena);
        for (Setup.SniRoute sniRoute : setup.sniRoutes()) {
            MemorySegment key = HelloAbi.SniKey.LAYOUT.allocate(arena);
            HelloAbi.SniKey.PROXY.set(key, sniRoute.proxy());
            key.setString(HelloAbi.SniKey.NAME.offset(), sniRoute.name());
            ServiceAbi.Route.GROUP.set(route, sniRoute.group());
            ServiceAbi.Route.FLAGS.set(route, sniRoute.persistent() ? Flag.PERSISTENT.bit() : 0);
            putUntilNextWrite(map(MapShape.SNI_ROUTES), key, route);
        }
    }

    private void writeListeners(Setup setup, Arena arena) {
        DataPathTables.deleteAll(map(MapShape.RANGES));
        MemorySegment key = ServiceAbi.ServiceKey.LAYOUT.allocate(arena);
        MemorySegment service = ServiceAbi.Service.LAYOUT.allocate(arena);
        for (Listener listener : setup.listeners()) {
            for (Protocol protocol : listener.protocols()) {
                key.fill((byte) 0);
                listener.address()
                        .ifPresentOrElse(
                                address -> {
                                    Addresses.put(ServiceAbi.ServiceKey.ADDRESS, key, address);
                                    ServiceAbi.ServiceKey.FAMILY.set(key, Addresses.familyCode(address.family()));
                                },
                                () -> ServiceAbi.ServiceKey.INTERFACE.set(key, namespace.index(listener.side())));
                ServiceAbi.ServiceKey.PORT.set(key, listener.port());
                ServiceAbi.ServiceKey.PROTOCOL.set(key, protocol.number());
                ServiceAbi.Service.PROXY.set(service, listener.proxy());
                ServiceAbi.Service.GROUP.set(service, listener.group());
                ServiceAbi.Service.FLAGS.set(
                        service,
                        (setup.hasRoutes(listener.proxy()) ? Flag.ROUTES.bit() : 0)
                                | (listener.persistent() ? Flag.PERSISTENT.bit() : 0)
                                | (protocol == Protocol.TCP && setup.hasSniRoutes(listener.proxy())
                                        ? Flag.SNI.bit()
                                        : 0)
                                | (listener.acceptsMidStream() ? Flag.HAS_VIP.bit() : 0)
                                | (listener.rejects() ? Flag.REJECT.bit() : 0)
                                | (listener.ports().isOnePort() ? 0 : Flag.SAME_PORT.bit()));
                if (listener.ports().isOnePort()) {
                    putUntilNextWrite(map(MapShape.SERVICES), key, service);
                } else {
                    writePortRange(listener.ports(), key, service, arena);
                }
            }
        }
    }

    /** Writes the map entries for a port range: one prefix entry for each aligned, power-of-two block of ports. */
    private void writePortRange(PortRange ports, MemorySegment listener, MemorySegment service, Arena arena) {
        MemorySegment key = ServiceAbi.RangeKey.LAYOUT.allocate(arena);
        for (PortRange block : ports.blocks()) {
            int wildcardBits = Integer.numberOfTrailingZeros(block.last() - block.first() + 1);
            ServiceAbi.ServiceKey.PORT.set(listener, block.first());
            ServiceAbi.RangeKey.PREFIX_LENGTH.set(key, 8L * listener.byteSize() - wildcardBits);
            ServiceAbi.RangeKey.LISTENER.slice(key, 0).copyFrom(listener);
            map(MapShape.RANGES).update(key, service);
        }
    }

    /** Writes the flags ({@code enum port_bit}) that show which ports are used by listeners or targets. */
    private void writePortFlags(Setup setup, Arena arena) {
        Map<Integer, Integer> bits = new HashMap<>();
        for (Listener listener : setup.listeners()) {
            for (Protocol protocol : listener.protocols()) {
                int listenerBit = protocol == Protocol.TCP ? 1 : 2;
                // A listener with a port range may forward to the same ports on its targets. So also flag each port as
                // a target port, with "listenerBit << 2".
                int portBits = listener.ports().isOnePort() ? listenerBit : listenerBit | listenerBit << 2;
                for (int port = listener.port(); port <= listener.lastPort(); port++) {
                    bits.merge(port, portBits, (a, b) -> a | b);
                }
            }
        }
        for (Role role : Role.values()) {
            if (role.isTarget()) {
                bits.merge(role.port(), 4 | 8, (a, b) -> a | b);
            }
        }
        Map<Integer, Long> values = new HashMap<>();
        bits.forEach((port, flags) -> values.merge(
                port / Abi.PORTS_PER_WORD,
                (long) flags << Abi.PORT_BITS * (port % Abi.PORTS_PER_WORD),
                (a, b) -> a | b));
        portWords.addAll(values.keySet());
        MemorySegment word = arena.allocate(8, 8);
        for (int index : portWords) {
            word.set(ValueLayout.JAVA_LONG, 0, values.getOrDefault(index, 0L));
            map(MapShape.PORTS).update(intSegment(index, arena), word);
        }
    }

    /**
     * Adds a map entry that will be deleted when the next configuration is written. Remembering the key now is faster
     * than scanning the BPF hash map for old entries later.
     */
    private void putUntilNextWrite(BpfMap map, MemorySegment key, MemorySegment value) {
        map.update(key, value);
        MemorySegment copy = Arena.ofAuto().allocate(key.byteSize(), 8).copyFrom(key);
        removals.add(() -> map.delete(copy));
    }

    private BpfMap map(String name) {
        return objects.map(name);
    }

    static MemorySegment intSegment(int value, Arena arena) {
        return arena.allocateFrom(ValueLayout.JAVA_INT, value);
    }

    @Override
    public void close() {
        slotTable.close();
        members.close();
    }
}
