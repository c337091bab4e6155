package io.weir.engine.image;

import io.weir.model.Cidr;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Endpoint;
import io.weir.model.HashSeed.HashKey;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The contents of the BPF maps, either actual or desired.
 *
 * @param targets the targets, by index
 * @param slots the Maglev tables, by position
 * @param groups the position of each group's Maglev table
 * @param services the listeners
 * @param ports each port's PORT_* flags (bpf/abi/service.h)
 * @param hooks how Weir is attached to each interface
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

    public static Image empty(Parameters parameters) {
        return new Image(Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), parameters);
    }

    public Image withHooks(Map<String, Hook> newHooks) {
        return new Image(targets, slots, groups, services, routes, ports, Map.copyOf(newHooks), parameters);
    }

    public Set<Integer> groupIds() {
        Set<Integer> ids = new HashSet<>();
        services.forEach((_, service) -> ids.add(service.group()));
        routes.forEach((_, route) -> ids.add(route.group()));
        groups.forEach((key, _) -> ids.add(key.group()));
        return ids;
    }

    public Set<Integer> proxyIds() {
        Set<Integer> ids = new HashSet<>();
        services.forEach((_, service) -> ids.add(service.proxy()));
        routes.forEach((route, _) -> ids.add(route.proxy()));
        return ids;
    }

    /**
     * The position of one Maglev table in the array of all tables. {@link #EMPTY} means "no table", and never occurs in
     * an {@link Image}.
     */
    public record Slice(int offset, int size) {
        public static final Slice EMPTY = new Slice(0, 0);
    }

    /** The contents of a Maglev table, which has one target index per slot. */
    public static final class Slots {

        /** Unboxed, because a boxed table of 655,373 slots would take 13 MB. */
        private final int[] targets;

        private final List<Integer> draining;
        private final int hash;

        public Slots(int[] targets, List<Integer> draining) {
            this.targets = targets.clone();
            this.draining =
                    draining.isEmpty() ? List.of() : draining.stream().sorted().toList();
            this.hash = Arrays.hashCode(targets);
        }

        public static Slots of(int... targets) {
            return new Slots(targets, List.of());
        }

        public int[] toArray() {
            return targets.clone();
        }

        /** The targets that get no new flows, but still serve their UDP flows. */
        public List<Integer> draining() {
            return draining;
        }

        @Override
        public boolean equals(Object other) {
            return other instanceof Slots slots
                    && Arrays.equals(targets, slots.targets)
                    && draining.equals(slots.draining);
        }

        @Override
        public int hashCode() {
            return hash;
        }
    }

    public record GroupKey(int group, IpAddress.Family family) {}

    /**
     * The map key of a listener.
     *
     * @param address the VIP, or empty to match by interface
     * @param portBits for a port range, how many leading bits of {@code port} must match; otherwise 0
     */
    public record ServiceKey(
            Optional<IpAddress> address, int interfaceIndex, int port, int portBits, Protocol protocol) {

        public static List<ServiceKey> of(
                Optional<IpAddress> address, int interfaceIndex, PortRange ports, Protocol protocol) {
            if (ports.isOnePort()) {
                return List.of(new ServiceKey(address, interfaceIndex, ports.first(), 0, protocol));
            }
            return ports.blocks().stream()
                    .map(block -> new ServiceKey(address, interfaceIndex, block.first(), portBits(block), protocol))
                    .toList();
        }

        private static int portBits(PortRange block) {
            return Character.SIZE - Integer.numberOfTrailingZeros(block.last() - block.first() + 1);
        }

        /** Implemented by hand, because the equals method that Java generates for a record is slower. */
        @Override
        public boolean equals(Object other) {
            return other instanceof ServiceKey key
                    && port == key.port
                    && portBits == key.portBits
                    && interfaceIndex == key.interfaceIndex
                    && protocol == key.protocol
                    && address.equals(key.address);
        }

        @Override
        public int hashCode() {
            return ((address.hashCode() * 31 + interfaceIndex) * 31 + port) * 31 + protocol.ordinal();
        }

        public PortRange ports() {
            return new PortRange(port, portBits == 0 ? port : port + (1 << Character.SIZE - portBits) - 1);
        }
    }

    public record Service(int proxy, int group, ServiceOptions options) {}

    /** The map key of a route. */
    public sealed interface Match {
        int proxy();
    }

    /** The map key of an SNI route. The name is normalized as in {@link io.weir.model.SniRoute}. */
    public record SniKey(int proxy, String name) implements Match {}

    public record RouteKey(int proxy, Cidr source) implements Match {

        /** Implemented by hand, because the equals method that Java generates for a record is slower. */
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

    /** Describes how the data path is attached to an interface. Used for both the desired and the actual state. */
    public record Hook(int interfaceIndex, Settings.XdpMode mode) {}

    /**
     * The global settings of the data path.
     *
     * @param ranges one bit per block of 1,024 ports; set if a listener's port range overlaps the block
     * @param guarded the interfaces that block direct access to targets
     * @param maxConnections each target's connection limit, by target index
     * @param retiring the interfaces waiting to be detached, with their former proxies
     */
    public record Parameters(
            Settings.Timeouts timeouts,
            boolean events,
            boolean totals,
            int seed,
            RateLimits limits,
            long ranges,
            HashKey hashKey,
            boolean onlyDsr,
            Set<Integer> guarded,
            Map<Integer, Integer> maxConnections,
            Map<Integer, Set<Integer>> retiring) {
        public Parameters {
            retiring = Map.copyOf(retiring);
            maxConnections = Map.copyOf(maxConnections);
            guarded = Set.copyOf(guarded);
        }

        public Parameters with(
                Set<Integer> guarded, Map<Integer, Integer> connections, Map<Integer, Set<Integer>> retiring) {
            return new Parameters(
                    timeouts, events, totals, seed, limits, ranges, hashKey, onlyDsr, guarded, connections, retiring);
        }

        public Parameters(Settings.Timeouts timeouts, boolean events, boolean totals, int seed) {
            this(timeouts, events, totals, seed, RateLimits.NONE, 0, HashKey.NONE, false, Set.of(), Map.of(), Map.of());
        }
    }
}
