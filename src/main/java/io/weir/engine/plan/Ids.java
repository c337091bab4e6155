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
 * The ids that targets, Maglev tables, groups and proxies have in the BPF maps, including freed ids that must not be
 * reused yet. Times are milliseconds of the engine's clock. Instances are never modified; each update works on a copy.
 *
 * @param proxies the proxies' ids, by name
 * @param nextProxy the id for the next new proxy. Proxy ids are never reused
 * @param listenerPorts the current and former listener ports, which must be flagged in the BPF port map
 */
public record Ids(
        Targets targets,
        Tables tables,
        Groups groups,
        Map<String, Integer> proxies,
        int nextProxy,
        SharedMap<PortRange, ListenerPort> listenerPorts) {

    /**
     * @param ids the map index of each target, including removed targets that may still have flows
     * @param ports how many targets use each port
     * @param pool the map indices, and how many target groups refer to each
     */
    public record Targets(
            SharedMap<Endpoint, TargetId> ids,
            SharedMap<Integer, Endpoint> endpoints,
            SharedMap<Integer, PortUse> ports,
            NumberPool pool) {}

    /**
     * The allocation of Maglev tables. Each table occupies a slice of one large BPF array.
     *
     * @param byKey finds a table by its targets and weights
     * @param bySlots finds a table by its contents
     * @param freed the time at which each slice was freed. A packet in flight may still read these slices
     * @param space the parts of the array that are in use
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

    /** The input for building a Maglev table. A target with weight 0 gets no new flows, but its UDP flows continue. */
    public record TableKey(List<Member> members, int size, TableOrder order) {}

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
     * A port that a listener uses or has used.
     *
     * @param bits the {@link PortBits} flags, which mark a listener port or a target port for each protocol
     * @param targets the indices of the targets that may still have flows from this port
     * @param idleSince when the port's last listener was removed, or {@link #IN_USE}
     */
    public record ListenerPort(int bits, Set<Integer> targets, long idleSince) {}

    /**
     * Recovers the ids from the maps after a restart. Targets are recognized by their endpoint, Maglev tables by their
     * contents, groups by their tables, and proxies by their listeners.
     *
     * @param highestProxy the highest id of a proxy with connections. New proxies get higher ids, so that they do not
     *     inherit the connections of a removed proxy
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
