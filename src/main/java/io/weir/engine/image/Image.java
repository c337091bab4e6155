package io.weir.engine.image;

import io.weir.model.Cidr;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Endpoint;
import io.weir.model.HashSeed.HashKey;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The contents of the data path's maps and hooks, as they are or as they should be. Keys are those of the maps.
 *
 * @param targets endpoints by index
 * @param slots contents of the Maglev tables by slice
 * @param groups slice of each group and family
 * @param services listeners
 * @param routes source routes and SNI routes
 * @param ports bit sets (PORT_* of bpf/abi/abi.h) by port number
 * @param hooks how the data path is attached, by interface name
 * @param parameters timeouts and flags
 */
public record Image(
        Map<Integer, Endpoint> targets,
        Map<Slice, Slots> slots,
        Map<GroupKey, Slice> groups,
        Map<ServiceKey, Service> services,
        Map<Match, Route> routes,
        Map<Integer, Integer> ports,
        Map<String, Hook> hooks,
        Parameters parameters) {

    /** An image without any entries. */
    public static Image empty(Parameters parameters) {
        return new Image(Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), parameters);
    }

    /** The numbers of all groups that listeners or routes use. */
    public Set<Integer> usedGroups() {
        Set<Integer> used = new HashSet<>();
        services.values().forEach(service -> used.add(service.group()));
        routes.values().forEach(route -> used.add(route.group()));
        return used;
    }

    /** A part of the slots array. A group without targets of a family has no slice, so no image contains {@link #EMPTY}. */
    public record Slice(int offset, int size) {
        public static final Slice EMPTY = new Slice(0, 0);
    }

    /**
     * Target indices by slot, compared by content. Packed, because a boxed table of 655,373 slots would take 13 MB.
     *
     * @param staying targets without a slot that keep the datagrams they have, because they are being drained
     */
    public record Slots(List<Integer> targets, List<Integer> staying) {
        public Slots {
            targets = PackedIndices.copyOf(targets);
            staying = staying.stream().sorted().toList();
        }

        public Slots(List<Integer> targets) {
            this(targets, List.of());
        }

        public static Slots of(int... targets) {
            return new Slots(PackedIndices.copyOf(targets));
        }

        /** A fresh array of the target indices, slot by slot. */
        public int[] toArray() {
            return PackedIndices.copyOf(targets).toArrayOfInts();
        }
    }

    public record GroupKey(int group, IpAddress.Family family) {}

    /**
     * @param address the VIP, or empty for any address on the interface
     * @param interfaceIndex the interface, or 0 with a VIP
     * @param port the port, or the first of a block
     * @param portBits 0: a listener on this port alone; otherwise of a listener on a range, for all ports with the same first so
     *     many bits
     */
    public record ServiceKey(
            Optional<IpAddress> address, int interfaceIndex, int port, int portBits, Protocol protocol) {

        /** A listener on one port. */
        public ServiceKey(Optional<IpAddress> address, int interfaceIndex, int port, Protocol protocol) {
            this(address, interfaceIndex, port, 0, protocol);
        }

        /** A listener on one port, or a block of a listener's range. */
        public static List<ServiceKey> of(
                Optional<IpAddress> address, int interfaceIndex, PortRange ports, Protocol protocol) {
            return ports.isOnePort()
                    ? List.of(new ServiceKey(address, interfaceIndex, ports.first(), protocol))
                    : ports.blocks().stream()
                            .map(block ->
                                    new ServiceKey(address, interfaceIndex, block.first(), portBits(block), protocol))
                            .toList();
        }

        private static int portBits(PortRange block) {
            return Character.SIZE - Integer.numberOfTrailingZeros(block.last() - block.first() + 1);
        }

        public PortRange ports() {
            return new PortRange(port, portBits == 0 ? port : port + (1 << Character.SIZE - portBits) - 1);
        }
    }

    public record Service(int proxy, int group, ServiceOptions options) {}

    /** Which connections of a proxy a route takes. */
    public sealed interface Match {
        int proxy();
    }

    /** @param name as {@link io.weir.model.SniRoute} has it */
    public record SniKey(int proxy, String name) implements Match {}

    public record RouteKey(int proxy, Cidr source) implements Match {

        /** Written by hand for speed, as in {@link IpAddress}. */
        @Override
        public boolean equals(Object other) {
            return this == other || other instanceof RouteKey key && proxy == key.proxy && source.equals(key.source);
        }

        @Override
        public int hashCode() {
            return proxy * 31 + source.hashCode();
        }
    }

    public record Route(int group, boolean persistent) {}

    /**
     * @param interfaceIndex the interface it is attached to
     * @param mode the wanted mode, or the attached one when read back
     */
    public record Hook(int interfaceIndex, Settings.XdpMode mode) {}

    /**
     * The settings map, without the generation, which the data path raises itself.
     *
     * @param ranges a bit for each 1,024 ports of which listeners with several ports have some
     * @param hashKey the secret for the choice of a target
     * @param guarded interfaces by which clients reach targets only through listeners
     * @param maxConnections of the targets that have a limit, by their indices
     * @param retiring the interfaces that are attached only for the connections of former listeners, by index. The values are the
     *     numbers of the proxies that have listened there and still exist
     */
    public record Parameters(
            Settings.Timeouts timeouts,
            boolean events,
            boolean totals,
            int seed,
            RateLimits limits,
            long ranges,
            HashKey hashKey,
            Set<Integer> guarded,
            Map<Integer, Integer> maxConnections,
            Map<Integer, Set<Integer>> retiring) {
        public Parameters {
            retiring = Map.copyOf(retiring);
            maxConnections = Map.copyOf(maxConnections);
            guarded = Set.copyOf(guarded);
        }

        /** Without listeners that have several ports, and without guards. */
        public Parameters(Settings.Timeouts timeouts, boolean events, boolean totals, int seed, RateLimits limits) {
            this(timeouts, events, totals, seed, limits, 0, HashKey.NONE, Set.of(), Map.of(), Map.of());
        }

        /** With what other maps than the settings hold. */
        public Parameters with(
                Set<Integer> interfaces, Map<Integer, Integer> connections, Map<Integer, Set<Integer>> retiring) {
            return new Parameters(
                    timeouts, events, totals, seed, limits, ranges, hashKey, interfaces, connections, retiring);
        }

        /** Without limits of new connections. */
        public Parameters(Settings.Timeouts timeouts, boolean events, boolean totals, int seed) {
            this(timeouts, events, totals, seed, RateLimits.NONE);
        }
    }
}
