package io.weir.engine.plan;

import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.image.SharedMap;
import io.weir.engine.plan.Ids.ListenerPort;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Maintains the bitmap of listener ports. When a listener is removed, its open connections must keep working. So its
 * ports stay in the bitmap until its targets have no flows left.
 */
final class ListenerPorts {

    private static final int PORTS = 65_536;
    private static final int PORTS_PER_BLOCK = 1024;

    private final SharedMap<PortRange, ListenerPort> before;
    private final SharedMap.Edit<PortRange, ListenerPort> ports;
    private final NumberPool previousTargets;

    /** The ports whose flags have changed. */
    final BitSet changed = new BitSet();

    ListenerPorts(Ids previous) {
        this.before = previous.listenerPorts();
        this.ports = before.edit();
        this.previousTargets = previous.targets().pool();
    }

    /** Marks the ports of the added proxies as in use. */
    void mark(List<ProxyPart> added, Map<PortRange, Set<Integer>> claimed) {
        Map<PortRange, Integer> bitsByRange = new HashMap<>();
        for (ProxyPart part : added) {
            int bits = bits(part.proxy());
            part.proxy().listen().ports().forEach(range -> bitsByRange.merge(range, bits, (a, b) -> a | b));
        }
        bitsByRange.forEach((range, bits) -> {
            Set<Integer> targets = claimed.getOrDefault(range, Set.of());
            ListenerPort entry = ports.get(range);
            put(range, entry == null ? new ListenerPort(bits, targets, Ids.IN_USE) : with(entry, bits, targets));
        });
    }

    void expire(State state, Set<Integer> idleTargets, long now) {
        long delayMs = ReuseDelay.targetMs(state.settings());
        Set<PortRange> inUse = new HashSet<>();
        state.proxies().forEach(proxy -> inUse.addAll(proxy.listen().ports()));
        before.forEach((port, entry) -> {
            if (inUse.contains(port)) {
                return;
            }
            if (entry.idleSince() == Ids.IN_USE) {
                put(port, new ListenerPort(entry.bits(), withUnconfigured(entry.targets()), now));
            } else if (ReuseDelay.hasElapsed(entry.idleSince(), delayMs, now)
                    && idleTargets.containsAll(entry.targets())) {
                ports.remove(port);
                changed.set(port.first(), port.last() + 1);
            }
        });
    }

    /**
     * Adds the targets that are missing from this node's configuration but still in the BPF map. A peer may have
     * connections to these targets, and this node may have to take those connections over.
     */
    private Set<Integer> withUnconfigured(Set<Integer> targets) {
        Set<Integer> all = new HashSet<>(targets);
        previousTargets.taken.stream()
                .filter(index -> previousTargets.uses(index) == 0)
                .forEach(all::add);
        return all;
    }

    void removeTargets(Set<Integer> removed) {
        if (removed.isEmpty()) {
            return;
        }
        before.keySet().forEach(port -> {
            ListenerPort entry = ports.get(port);
            if (entry != null && entry.targets().stream().anyMatch(removed::contains)) {
                Set<Integer> targets = new HashSet<>(entry.targets());
                targets.removeAll(removed);
                put(port, new ListenerPort(entry.bits(), targets, entry.idleSince()));
            }
        });
    }

    private static ListenerPort with(ListenerPort entry, int bits, Set<Integer> added) {
        Set<Integer> targets = entry.targets();
        if (!targets.containsAll(added)) {
            targets = new HashSet<>(targets);
            targets.addAll(added);
        }
        return new ListenerPort(entry.bits() | bits, targets, Ids.IN_USE);
    }

    private void put(PortRange port, ListenerPort value) {
        ListenerPort entry = ports.put(port, value);
        if (entry == null || entry.bits() != value.bits()) {
            changed.set(port.first(), port.last() + 1);
        }
    }

    private static int bits(Proxy proxy) {
        Set<Protocol> protocols = proxy.listen().protocols();
        return PortBits.listener(protocols) | (proxy.hasTargetsWithoutPort() ? PortBits.target(protocols) : 0);
    }

    /** Reconstructs the listeners' port ranges after a restart, from the per-port flags in the BPF map. */
    static SharedMap<PortRange, ListenerPort> recovered(Image image, long now) {
        Map<PortRange, ListenerPort> found = new HashMap<>();
        Set<Integer> targets = image.targets().keySet();
        int[] bits = new int[PORTS + 1];
        image.ports().forEach((port, flags) -> bits[port] = (flags & PortBits.LISTENER) == 0 ? 0 : flags);
        int highest = image.ports().keySet().stream().max(Integer::compare).orElse(0);
        for (int first = 1; first <= highest; first++) {
            // The BPF map stores single ports, so guess the ranges by merging adjacent ports with equal flags. Skip
            // this in blocks of 1,024 ports that are known to have no range.
            boolean inRange = (image.parameters().ranges() >>> first / PORTS_PER_BLOCK & 1) != 0;
            int last = first;
            while (inRange && bits[first] != 0 && bits[last + 1] == bits[first]) {
                last++;
            }
            if (bits[first] != 0) {
                int keptBits = inRange ? bits[first] : bits[first] & PortBits.LISTENER;
                found.put(new PortRange(first, last), new ListenerPort(keptBits, targets, now));
            }
            first = last;
        }
        return SharedMap.copyOf(found);
    }

    /** Returns a 64-bit mask with one bit per block of 1,024 ports. A bit is set if a port range overlaps its block. */
    static long ranges(SharedMap<PortRange, ListenerPort> ports) {
        long[] ranges = {0};
        ports.forEach((range, listener) -> {
            if (!range.isOnePort() || (listener.bits() & PortBits.TARGET) != 0) {
                for (int bit = range.first() / PORTS_PER_BLOCK; bit <= range.last() / PORTS_PER_BLOCK; bit++) {
                    ranges[0] |= 1L << bit;
                }
            }
        });
        return ranges[0];
    }

    SharedMap<PortRange, ListenerPort> build() {
        return ports.build();
    }
}
