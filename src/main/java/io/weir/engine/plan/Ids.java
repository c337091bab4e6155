package io.weir.engine.plan;

import io.weir.engine.image.Image;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Image.Slots;
import io.weir.engine.image.SharedMap;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress.Family;
import io.weir.model.PortRange;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The data path's numbers of targets, tables, groups and proxies, including freed numbers that must not be reused yet.
 * Times are milliseconds of the engine's clock. Never modified: each plan works on a copy.
 *
 * @param proxies the proxies' numbers, by name
 * @param nextProxy the next proxy number. These numbers are never reused
 * @param listenerPorts the listener ports whose bits must stay set
 */
public record Ids(
        Targets targets,
        Tables tables,
        Groups groups,
        Map<String, Integer> proxies,
        int nextProxy,
        SharedMap<PortRange, ListenerPort> listenerPorts) {

    /**
     * @param ids all targets, including removed ones that may still have flows
     * @param endpoints the same targets, by index
     * @param ports how many targets use each port
     * @param uses how many groups use each index
     * @param taken the indices in use
     */
    public record Targets(
            SharedMap<Endpoint, TargetId> ids,
            SharedMap<Integer, Endpoint> endpoints,
            SharedMap<Integer, PortUse> ports,
            UseCounts uses,
            BitSet taken) {}

    /**
     * @param byKey the slice of each set of targets and weights
     * @param bySlots the slice of each table's content
     * @param uses the content and the users of each slice
     * @param sizes how many tables have each size
     * @param orphans tables that were read back and have no user yet
     * @param freed slices that a packet in flight may still read, with the time when they were freed
     * @param space the slices in use
     */
    public record Tables(
            SharedMap<TableKey, Slice> byKey,
            SharedMap<Slots, Slice> bySlots,
            SharedMap<Slice, TableUse> uses,
            Map<Integer, Integer> sizes,
            Map<Slots, Slice> orphans,
            Map<Slice, Long> freed,
            SliceSpace space) {}

    /**
     * @param numbers each group's number, by its tables
     * @param uses how many listeners and routes use each number
     * @param freed numbers that a packet in flight may still use, with the time when they were freed
     * @param taken the numbers in use
     */
    public record Groups(
            SharedMap<GroupKind, Integer> numbers, UseCounts uses, Map<Integer, Long> freed, BitSet taken) {}

    /** The first valid number. The maps start zeroed, so zero means a missing entry. */
    static final int FIRST = 1;

    /** Marks a target or port that is in use. */
    static final long IN_USE = Long.MAX_VALUE;

    /**
     * @param portBits the TARGET bits of the target's port. They are never cleared, because flows of a removed protocol
     *     may still exist
     * @param idleSince when the target was removed from its last group, or {@link #IN_USE}
     */
    public record TargetId(int index, int portBits, long idleSince) {}

    /** @param members the sorted targets with relative weights. A target with weight zero only keeps its UDP flows */
    public record TableKey(List<Member> members, int size, TableOrder order) {}

    public record Member(Endpoint endpoint, int weight) {}

    /**
     * @param keys the sets of targets and weights that produce this table
     * @param uses the number of groups that use the table
     */
    public record TableUse(Slots slots, List<TableKey> keys, int uses) {
        TableUse with(TableKey key) {
            return new TableUse(
                    slots, Stream.concat(keys.stream(), Stream.of(key)).toList(), uses);
        }

        TableUse plus(int more) {
            return new TableUse(slots, keys, uses + more);
        }
    }

    /** How many targets have this port, for each protocol. */
    public record PortUse(int tcp, int udp) {
        static final PortUse NONE = new PortUse(0, 0);

        PortUse plus(int bits, int more) {
            return new PortUse(
                    (bits & PortBits.TARGET_TCP) == 0 ? tcp : tcp + more,
                    (bits & PortBits.TARGET_UDP) == 0 ? udp : udp + more);
        }

        int bits() {
            return (tcp > 0 ? PortBits.TARGET_TCP : 0) | (udp > 0 ? PortBits.TARGET_UDP : 0);
        }
    }

    /** Identifies a group by its two slices. A family without targets has {@link Slice#EMPTY}. */
    public record GroupKind(Slice v4, Slice v6) {
        Slice slice(Family family) {
            return family == Family.V4 ? v4 : v6;
        }
    }

    /**
     * @param bits the LISTENER bits, plus the TARGET bits if targets use the port that the client connected to
     * @param targets the indices of the targets that may have flows from this port
     * @param idleSince when the port's last listener was removed, or {@link #IN_USE}
     */
    public record ListenerPort(int bits, Set<Integer> targets, long idleSince) {}

    /**
     * The numbers that an earlier process left in the maps. Targets are found by endpoint, tables by content, groups by their
     * slices, proxies by their service keys.
     *
     * @param highestProxy the highest number of a proxy with connections. New proxies get higher ones, so that they do not inherit
     *     the connections of a removed proxy
     */
    static Ids recovered(Image image, int highestProxy, long now) {
        int nextProxy = highestProxy + FIRST;
        for (Image.Service service : image.services().values()) {
            nextProxy = Math.max(nextProxy, service.proxy() + 1);
        }
        // A process that died may have left routes without their listener. A new proxy must not inherit them.
        for (Image.Match route : image.routes().keySet()) {
            nextProxy = Math.max(nextProxy, route.proxy() + 1);
        }
        return new Ids(
                recoveredTargets(image, now),
                recoveredTables(image),
                recoveredGroups(image),
                Map.of(),
                nextProxy,
                ListenerPorts.recovered(image, now));
    }

    private static Targets recoveredTargets(Image image, long now) {
        Map<Endpoint, TargetId> targets = new HashMap<>();
        new TreeMap<>(image.targets())
                .forEach((index, endpoint) -> targets.putIfAbsent(
                        endpoint,
                        new TargetId(index, image.ports().getOrDefault(endpoint.port(), 0) & PortBits.TARGET, now)));
        Map<Integer, Endpoint> endpoints = new HashMap<>();
        Map<Integer, PortUse> ports = new HashMap<>();
        BitSet taken = new BitSet();
        targets.forEach((endpoint, target) -> {
            endpoints.put(target.index(), endpoint);
            taken.set(target.index());
            ports.merge(
                    endpoint.port(),
                    PortUse.NONE.plus(target.portBits(), 1),
                    (all, one) -> all.plus(target.portBits(), 1));
        });
        return new Targets(
                SharedMap.copyOf(targets),
                SharedMap.copyOf(endpoints),
                SharedMap.copyOf(ports),
                new UseCounts(),
                taken);
    }

    private static Tables recoveredTables(Image image) {
        Map<Slots, Slice> orphans = new HashMap<>();
        image.slots().forEach((slice, slots) -> orphans.putIfAbsent(slots, slice));
        Map<Integer, Integer> sizes = new HashMap<>();
        SliceSpace space = new SliceSpace();
        orphans.values().forEach(slice -> {
            sizes.merge(slice.size(), 1, Integer::sum);
            space.take(slice);
        });
        return new Tables(
                SharedMap.empty(), SharedMap.copyOf(orphans), SharedMap.empty(), sizes, orphans, Map.of(), space);
    }

    private static Groups recoveredGroups(Image image) {
        Map<GroupKind, Integer> groups = new HashMap<>();
        for (int group : image.usedGroups()) {
            groups.merge(kind(image, group), group, Math::min);
        }
        image.groups().keySet().forEach(key -> groups.merge(kind(image, key.group()), key.group(), Math::min));
        BitSet taken = new BitSet();
        groups.values().forEach(taken::set);
        return new Groups(SharedMap.copyOf(groups), new UseCounts(), Map.of(), taken);
    }

    private static GroupKind kind(Image image, int group) {
        return new GroupKind(
                image.groups().getOrDefault(new Image.GroupKey(group, Family.V4), Slice.EMPTY),
                image.groups().getOrDefault(new Image.GroupKey(group, Family.V6), Slice.EMPTY));
    }

    static <K, V> Map<K, V> frozen(Map<K, V> map) {
        return Collections.unmodifiableMap(map);
    }
}
