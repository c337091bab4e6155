package io.weir.engine.plan;

import io.weir.engine.image.Image;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Image.Slots;
import io.weir.engine.image.SharedMap;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress.Family;
import io.weir.model.PortRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * An immutable record of the ids allocated in the BPF maps. Times are in milliseconds.
 *
 * @param nextProxy the next proxy id; these are never reused
 */
public record Ids(
        Targets targets,
        Tables tables,
        Groups groups,
        Map<String, Integer> proxies,
        int nextProxy,
        SharedMap<PortRange, ListenerPort> listenerPorts) {

    /**
     * Maps targets to their indices and back.
     *
     * @param ports the number of targets per port
     * @param pool the reference count of each index
     */
    public record Targets(
            SharedMap<Endpoint, TargetId> ids,
            SharedMap<Integer, Endpoint> endpoints,
            SharedMap<Integer, PortUse> ports,
            NumberPool pool) {}

    /**
     * Tracks where each Maglev table is stored in the shared BPF array.
     *
     * @param byKey the tables, by targets and weights
     * @param bySlots the tables, by contents
     * @param freed when each old table was deleted. Packets in flight may still read these tables
     * @param space the array's allocator
     */
    public record Tables(
            SharedMap<TableKey, Slice> byKey,
            SharedMap<Slots, Slice> bySlots,
            SharedMap<Slice, TableUse> uses,
            Map<Slice, Long> freed,
            SliceSpace space) {}

    /**
     * The numeric ids of the target groups.
     *
     * @param numbers the id of each target group. Groups with the same Maglev tables share an id
     * @param pool the id allocator. It counts how many listeners and routes use each id
     * @param freed the recently freed ids, each with its release time. Packets in flight may still use them
     */
    public record Groups(SharedMap<GroupKind, Integer> numbers, NumberPool pool, Map<Integer, Long> freed) {}

    /** The first valid id. BPF maps start zeroed, so id 0 means that an entry is missing. */
    static final int FIRST = 1;

    /** The value of {@code idleSince} for a target or port that is still in use. */
    static final long IN_USE = Long.MAX_VALUE;

    /**
     * @param portBits all protocols that the target has ever served, as {@link PortBits}. The bits are never cleared,
     *     because flows may still exist after their protocol was removed from the configuration
     * @param idleSince when the target was removed from its last group, or {@link #IN_USE}
     */
    public record TargetId(int index, int portBits, long idleSince) {}

    /**
     * The input for building a Maglev table. A target with weight 0 gets no new flows, but its UDP flows continue.
     *
     * @param preferredSize the table's number of slots, unless a lack of space forces a smaller table
     */
    public record TableKey(List<Member> members, int preferredSize, TableOrder order) {}

    public record Member(Endpoint endpoint, int weight) {

        static int[] weights(List<Member> members) {
            int[] weights = new int[members.size()];
            Arrays.setAll(weights, i -> members.get(i).weight());
            return weights;
        }
    }

    /** A Maglev table and its reference count. Different inputs ({@code keys}) can produce the same table. */
    public record TableUse(Slots slots, List<TableKey> keys, int uses) {
        TableUse with(TableKey key) {
            List<TableKey> all = new ArrayList<>(keys);
            all.add(key);
            return new TableUse(slots, List.copyOf(all), uses);
        }

        TableUse plus(int delta) {
            return new TableUse(slots, keys, uses + delta);
        }
    }

    public record PortUse(int tcp, int udp) {
        static final PortUse NONE = new PortUse(0, 0);

        PortUse plus(int bits, int delta) {
            return new PortUse(
                    (bits & PortBits.TARGET_TCP) == 0 ? tcp : tcp + delta,
                    (bits & PortBits.TARGET_UDP) == 0 ? udp : udp + delta);
        }

        int bits() {
            return (tcp > 0 ? PortBits.TARGET_TCP : 0) | (udp > 0 ? PortBits.TARGET_UDP : 0);
        }
    }

    /** Identifies a target group by its IPv4 and IPv6 Maglev tables. A missing table is {@link Slice#EMPTY}. */
    public record GroupKind(Slice v4, Slice v6) {
        Slice slice(Family family) {
            return family == Family.V4 ? v4 : v6;
        }
    }

    /**
     * The port of a current or removed listener.
     *
     * @param bits the port's protocols, as {@link PortBits}
     * @param targets the indices of the targets that may have flows from this port
     * @param idleSince when the listener was removed, or {@link #IN_USE}
     */
    public record ListenerPort(int bits, Set<Integer> targets, long idleSince) {}

    /**
     * Recovers the ids from the BPF maps after a restart.
     *
     * @param highestProxy the highest proxy id in any existing flow. New proxies get higher ids, so that they do not
     *     inherit a removed proxy's connections
     */
    static Ids recovered(Image image, int highestProxy, long now) {
        // After a crash, the maps may still hold routes of a removed proxy. Do not reuse that proxy's id, because a new
        // proxy with this id would inherit the routes.
        int nextProxy = image.proxyIds().stream().reduce(highestProxy, Math::max) + 1;
        return new Ids(
                recoveredTargets(image, now),
                recoveredTables(image),
                recoveredGroups(image),
                Map.of(),
                nextProxy,
                ListenerPorts.recovered(image, now));
    }

    private static Targets recoveredTargets(Image image, long now) {
        var targets = SharedMap.<Endpoint, TargetId>empty().edit();
        var endpoints = SharedMap.<Integer, Endpoint>empty().edit();
        Map<Integer, PortUse> ports = new HashMap<>();
        NumberPool pool = new NumberPool();
        new TreeMap<>(image.targets()).forEach((index, endpoint) -> {
            if (targets.get(endpoint) == null) {
                int port = endpoint.port();
                int bits = image.ports().getOrDefault(port, 0) & PortBits.TARGET;
                targets.put(endpoint, new TargetId(index, bits, now));
                endpoints.put(index, endpoint);
                pool.taken.set(index);
                ports.put(port, ports.getOrDefault(port, PortUse.NONE).plus(bits, 1));
            }
        });
        return new Targets(targets.build(), endpoints.build(), SharedMap.copyOf(ports), pool);
    }

    private static Tables recoveredTables(Image image) {
        Map<Slots, Slice> bySlots = new HashMap<>();
        image.slots().forEach((slice, slots) -> bySlots.putIfAbsent(slots, slice));
        Map<Slice, TableUse> uses = new HashMap<>();
        bySlots.forEach((slots, slice) -> uses.put(slice, new TableUse(slots, List.of(), 0)));
        SliceSpace space = new SliceSpace();
        bySlots.values().forEach(space::take);
        return new Tables(SharedMap.empty(), SharedMap.copyOf(bySlots), SharedMap.copyOf(uses), Map.of(), space);
    }

    private static Groups recoveredGroups(Image image) {
        Map<GroupKind, Integer> groups = new HashMap<>();
        image.groupIds().forEach(group -> groups.merge(kind(image, group), group, Math::min));
        NumberPool pool = new NumberPool();
        groups.values().forEach(pool.taken::set);
        return new Groups(SharedMap.copyOf(groups), pool, Map.of());
    }

    private static GroupKind kind(Image image, int group) {
        return new GroupKind(
                image.groups().getOrDefault(new Image.GroupKey(group, Family.V4), Slice.EMPTY),
                image.groups().getOrDefault(new Image.GroupKey(group, Family.V6), Slice.EMPTY));
    }
}
