// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.ServiceAbi;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.PortIndex;
import io.weir.dataplane.maps.SourceTable;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MapIds;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.IpAddress.Family;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The forwarding mode of all listeners in a test.
 *
 * @param flags the bits of {@code enum service_flag}
 * @param sources the NAT source addresses
 * @param portCount the number of NAT source ports
 * @param vips the VIPs that serve as source addresses after translation between IPv4 and IPv6
 */
public record Modes(
        int flags, List<Role> sources, int portCount, int shareIndex, int shareCount, int guePort, List<Role> vips) {

    public static final Modes NONE = new Modes(0, List.of(), 0, 0, 0, 0, List.of());
    public static final int FIRST_PORT = 61_000;

    /** The source address that this host uses to reach the targets. */
    public static final Role HOST = Role.LOCAL_TARGET;

    private static final int PORT_SET_COUNT = 2;

    /**
     * Returns forwarding settings with these flags and a single NAT source port, so that tests can predict the port.
     */
    public static Modes of(Flag... flags) {
        return new Modes(Flag.bits(Set.of(flags)), List.of(), 1, 0, 1, 0, List.of());
    }

    public Modes withPorts(int count) {
        return new Modes(flags, sources, count, shareIndex, shareCount, guePort, vips);
    }

    Modes withSources(Role... newSources) {
        return new Modes(flags, List.of(newSources), portCount, shareIndex, shareCount, guePort, vips);
    }

    Modes withShare(int index, int count) {
        return new Modes(flags, sources, portCount, index, count, guePort, vips);
    }

    Modes withGuePort(int port) {
        return new Modes(flags, sources, portCount, shareIndex, shareCount, port, vips);
    }

    Modes withVip(Role vip) {
        return new Modes(flags, sources, portCount, shareIndex, shareCount, guePort, List.of(vip));
    }

    void write(BpfObjects objects, PacketNamespace namespace) {
        PortIndex.create(objects, new Sizes(1));
        SourceTable sourceTable = new SourceTable(objects::map);
        try (Arena arena = Arena.ofConfined();
                MappedArray settings = objects.map(MapShape.SETTINGS).map()) {
            Map.of(
                            NodeAbi.Settings.PORT_SETS,
                            PORT_SET_COUNT,
                            NodeAbi.Settings.PORTS_FIRST,
                            FIRST_PORT,
                            NodeAbi.Settings.PORTS_COUNT,
                            portCount,
                            NodeAbi.Settings.PORT_SHARE,
                            shareIndex,
                            NodeAbi.Settings.PORT_SHARES,
                            shareCount,
                            NodeAbi.Settings.ROUTE_INTERFACE,
                            namespace.index(Side.LOW_MTU))
                    .forEach((field, value) -> settings.writeInt(0, field.offset(), value));
            // The data path normally skips packets that are not addressed to a VIP. Turn that filter off, because
            // targets send their replies to the NAT source addresses.
            for (int word = 0; word < NodeAbi.Settings.NO_VIPS.count(); word++) {
                settings.writeInt(0, NodeAbi.Settings.NO_VIPS.offset() + 4L * word, 0);
            }
            List.of(MapShape.SERVICES, MapShape.RANGES)
                    .forEach(name -> updateListeners(objects.map(name), sourceTable, arena));
            updateTargets(objects.map(MapShape.TARGETS), sourceTable, arena);
        }
    }

    private void updateListeners(BpfMap map, SourceTable sourceTable, Arena arena) {
        Map<MemorySegment, MemorySegment> entries = new HashMap<>();
        map.forEach((key, value) -> entries.put(
                arena.allocate(key.byteSize(), 8).copyFrom(key),
                arena.allocate(value.byteSize(), 8).copyFrom(value)));
        entries.forEach((key, service) -> {
            ServiceAbi.Service.FLAGS.set(service, ServiceAbi.Service.FLAGS.get(service) | flags);
            ServiceAbi.Service.GUE_PORT.set(service, guePort);
            for (Family family : Family.values()) {
                ServiceAbi.Service.SOURCE_COUNTS.set(service, family.ordinal(), sources.size());
                vips.forEach(vip -> ServiceAbi.Service.VIPS.set(
                        service, family.ordinal(), sourceTable.number(vip.address(family))));
                for (int i = 0; i < sources.size(); i++) {
                    ServiceAbi.Service.SOURCES.set(
                            service,
                            family.ordinal() * ServiceAbi.Service.SOURCES.count() / 2 + i,
                            sourceTable.number(sources.get(i).address(family)));
                }
            }
            map.update(key, service);
        });
    }

    private static void updateTargets(BpfMap map, SourceTable sourceTable, Arena arena) {
        MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
        for (Role role : Role.values()) {
            for (Family family : Family.values()) {
                if (role.isTarget() && role != Role.UNROUTED_TARGET) {
                    MemorySegment index = SetupWriter.intSegment(Setup.index(role, family), arena);
                    map.lookup(index, target);
                    TargetAbi.Target.SOURCE.set(target, sourceTable.number(HOST.address(family)));
                    TargetAbi.Target.NETWORK_BITS.set(target, family == Family.V4 ? 24 : 64);
                    map.update(index, target);
                }
            }
        }
    }

    /** Empties the source port index, including its TIME-WAIT entries. */
    static void clearPortIndex(BpfObjects objects) {
        clearPortSets(objects, PORT_SET_COUNT);
    }

    /** Empties and enlarges the source port index, which normally holds 30 ports. {@link #write} shrinks it again. */
    static void enlargePortIndex(BpfObjects objects, int sets) {
        clearPortSets(objects, sets);
        try (MappedArray settings = objects.map(MapShape.SETTINGS).map()) {
            settings.writeInt(0, NodeAbi.Settings.PORT_SETS.offset(), sets);
        }
    }

    private static void clearPortSets(BpfObjects objects, int sets) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment id = objects.map(MapShape.PORT_INDEX).firstValue(arena);
            try (BpfMap index = MapIds.open(id.get(JAVA_INT, 0))) {
                for (int set = 0; set < sets; set++) {
                    index.update(SetupWriter.intSegment(set, arena), arena.allocate(PortIndex.SET_BYTES, 8));
                }
            }
        }
    }
}
