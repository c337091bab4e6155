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
 * The forwarding settings for all listeners of a test, such as full NAT. They override the settings that {@link
 * Installation} wrote to the BPF maps.
 *
 * @param flags the bits of {@code enum service_flag}
 * @param sources the NAT source addresses
 * @param ports the number of NAT source ports, starting at {@link #FIRST_PORT}
 * @param vips the VIP to use as the NAT source address when translating between IPv4 and IPv6; may be empty
 */
public record Modes(int flags, List<Role> sources, int ports, int share, int shares, int guePort, List<Role> vips) {

    public static final Modes NONE = new Modes(0, List.of(), 0, 0, 0, 0, List.of());
    public static final int FIRST_PORT = 61_000;

    /** This host's address on the routes to the targets. */
    public static final Role HOST = Role.OWN_TARGET;

    private static final int SETS = 2;

    /**
     * Returns forwarding settings with these flags and a single NAT source port, so that tests can predict the port.
     */
    public static Modes of(Flag... flags) {
        return new Modes(Flag.bits(Set.of(flags)), List.of(), 1, 0, 1, 0, List.of());
    }

    public Modes withPorts(int count) {
        return new Modes(flags, sources, count, share, shares, guePort, vips);
    }

    Modes withSources(Role... listed) {
        return new Modes(flags, List.of(listed), ports, share, shares, guePort, vips);
    }

    Modes withShare(int mine, int all) {
        return new Modes(flags, sources, ports, mine, all, guePort, vips);
    }

    Modes withGuePort(int port) {
        return new Modes(flags, sources, ports, share, shares, port, vips);
    }

    Modes withVip(Role vip) {
        return new Modes(flags, sources, ports, share, shares, guePort, List.of(vip));
    }

    void write(BpfObjects objects, Surroundings surroundings) {
        PortIndex.create(objects, new Sizes(1));
        SourceTable numbers = new SourceTable(objects::map);
        try (Arena arena = Arena.ofConfined();
                MappedArray settings = objects.map(MapShape.SETTINGS).map()) {
            Map.of(
                            NodeAbi.Settings.PORT_SETS,
                            SETS,
                            NodeAbi.Settings.PORTS_FIRST,
                            FIRST_PORT,
                            NodeAbi.Settings.PORTS_COUNT,
                            ports,
                            NodeAbi.Settings.PORT_SHARE,
                            share,
                            NodeAbi.Settings.PORT_SHARES,
                            shares,
                            NodeAbi.Settings.ROUTE_INTERFACE,
                            surroundings.index(Side.NARROW))
                    .forEach((field, value) -> settings.writeInt(0, field.offset(), value));
            // NO_VIPS is a filter that lets the data path skip packets that are not addressed to a VIP. It would also
            // skip the replies to this test's NAT source addresses. Disable the filter by clearing all its bits.
            for (int word = 0; word < NodeAbi.Settings.NO_VIPS.count(); word++) {
                settings.writeInt(0, NodeAbi.Settings.NO_VIPS.offset() + 4L * word, 0);
            }
            List.of(MapShape.SERVICES, MapShape.RANGES).forEach(name -> listeners(objects.map(name), numbers, arena));
            targets(objects.map(MapShape.TARGETS), numbers, arena);
        }
    }

    private void listeners(BpfMap map, SourceTable numbers, Arena arena) {
        Map<MemorySegment, MemorySegment> all = new HashMap<>();
        map.forEach((key, value) -> all.put(
                arena.allocate(key.byteSize(), 8).copyFrom(key),
                arena.allocate(value.byteSize(), 8).copyFrom(value)));
        all.forEach((key, service) -> {
            ServiceAbi.Service.FLAGS.set(service, ServiceAbi.Service.FLAGS.get(service) | flags);
            ServiceAbi.Service.GUE_PORT.set(service, guePort);
            for (Family family : Family.values()) {
                ServiceAbi.Service.SOURCE_COUNTS.set(service, family.ordinal(), sources.size());
                vips.forEach(vip ->
                        ServiceAbi.Service.VIPS.set(service, family.ordinal(), numbers.number(vip.address(family))));
                for (int i = 0; i < sources.size(); i++) {
                    ServiceAbi.Service.SOURCES.set(
                            service,
                            family.ordinal() * ServiceAbi.Service.SOURCES.count() / 2 + i,
                            numbers.number(sources.get(i).address(family)));
                }
            }
            map.update(key, service);
        });
    }

    private static void targets(BpfMap map, SourceTable numbers, Arena arena) {
        MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
        for (Role role : Role.values()) {
            for (Family family : Family.values()) {
                if (role.isTarget() && role != Role.UNROUTED_TARGET) {
                    MemorySegment index = Installation.number(Setup.index(role, family), arena);
                    map.lookup(index, target);
                    TargetAbi.Target.SOURCE.set(target, numbers.number(HOST.address(family)));
                    TargetAbi.Target.NETWORK_BITS.set(target, family == Family.V4 ? 24 : 64);
                    map.update(index, target);
                }
            }
        }
    }

    /** Empties the source port index, including its TIME-WAIT entries. */
    static void forgetPorts(BpfObjects objects) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment id = objects.map(MapShape.PORT_INDEX).element(arena);
            try (BpfMap index = MapIds.open(id.get(JAVA_INT, 0))) {
                for (int set = 0; set < SETS; set++) {
                    index.update(Installation.number(set, arena), arena.allocate(PortIndex.SET_BYTES, 8));
                }
            }
        }
    }
}
