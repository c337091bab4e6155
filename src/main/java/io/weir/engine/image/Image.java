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
 * The actual or desired contents of the data path's maps and hooks. The keys are those of the BPF maps.
 *
 * @param targets the endpoints, by index
 * @param slots the contents of the Maglev tables, by slice
 * @param groups the slice of each group and address family
 * @param services the listeners
 * @param routes the source routes and SNI routes
 * @param ports the PORT_* bits of bpf/abi/abi.h, by port number
 * @param hooks how the data path is attached, by interface name
 * @param parameters the timeouts and flags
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

    /** A range of the slots array. No image contains {@link #EMPTY}: a group without targets has no entry instead. */
    public record Slice(int offset, int size) {
        public static final Slice EMPTY = new Slice(0, 0);
    }

    /**
     * The target index of each slot, compared by content. Packed, because a boxed table of 655,373 slots would take 13
     * MB.
     *
     * @param staying the draining targets, which have no slot but keep their existing UDP flows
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

        /** A new array with the target index of each slot. */
        public int[] toArray() {
            return PackedIndices.copyOf(targets).toArrayOfInts();
        }
    }

    public record GroupKey(int group, IpAddress.Family family) {}

    /**
     * The key of a listener.
     *
     * @param address the VIP, or empty for any address on the interface
     * @param interfaceIndex the interface, or 0 with a VIP
     * @param port the port, or the first port of a block
     * @param portBits 0 for a single port. For a block of a port range, the number of leading bits that its ports share
     */
    public record ServiceKey(
            Optional<IpAddress> address, int interfaceIndex, int port, int portBits, Protocol protocol) {

        /** A listener on one port. */
        public ServiceKey(Optional<IpAddress> address, int interfaceIndex, int port, Protocol protocol) {
            this(address, interfaceIndex, port, 0, protocol);
        }

        /** The keys for a port range: one for a single port, otherwise one for each block. */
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

    /** The key of a route, which selects connections of a proxy. */
    public sealed interface Match {
        int proxy();
    }

    /** @param name the server name, normalized as in {@link io.weir.model.SniRoute} */
    public record SniKey(int proxy, String name) implements Match {}

    public record RouteKey(int proxy, Cidr source) implements Match {

        /** Explicit because it is faster than the generated method, as in {@link IpAddress}. */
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
     * @param interfaceIndex the interface that the data path is attached to
     * @param mode the desired mode or, in an image that was read back, the actual one
     */
    public record Hook(int interfaceIndex, Settings.XdpMode mode) {}

    /**
     * The contents of the settings map, except for the generation, which the data path increments itself.
     *
     * @param ranges one bit for each block of 1,024 ports that overlaps a listener's port range
     * @param hashKey the secret for choosing a target
     * @param guarded the interfaces on which clients can reach targets only through listeners
     * @param maxConnections the connection limits of targets, by index
     * @param retiring the interfaces that stay attached only for the connections of former listeners, by index. The
     *     values are the numbers of the existing proxies that listened there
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

        /** Parameters without port ranges or guards. */
        public Parameters(Settings.Timeouts timeouts, boolean events, boolean totals, int seed, RateLimits limits) {
            this(timeouts, events, totals, seed, limits, 0, HashKey.NONE, Set.of(), Map.of(), Map.of());
        }

        /** A copy with new values for the fields that are stored outside the settings map. */
        public Parameters with(
                Set<Integer> interfaces, Map<Integer, Integer> connections, Map<Integer, Set<Integer>> retiring) {
            return new Parameters(
                    timeouts, events, totals, seed, limits, ranges, hashKey, interfaces, connections, retiring);
        }

        /** Parameters without rate limits. */
        public Parameters(Settings.Timeouts timeouts, boolean events, boolean totals, int seed) {
            this(timeouts, events, totals, seed, RateLimits.NONE);
        }
    }
}
