package io.weir.engine.plan;

import io.weir.engine.image.Image;
import io.weir.engine.image.SharedMap;
import io.weir.engine.plan.Ids.ListenerPort;
import io.weir.model.Desired;
import io.weir.model.PortRange;
import io.weir.model.Proxy;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Updates the bitmap of listener ports. The data path ignores client packets to unmarked ports. When a listener is
 * removed, its existing flows must keep working. So its ports stay marked until the listener's targets have no flows
 * left.
 */
final class ListenerPorts {

    private static final int PORTS = 65_536;
    private static final int PORTS_IN_BIT = 1024;

    private final SharedMap<PortRange, ListenerPort> before;
    private final SharedMap.Edit<PortRange, ListenerPort> ports;
    private final BitSet changed = new BitSet();
    private final Set<PortRange> inUse = new HashSet<>();
    private final Ids.Targets previousTargets;
    private final Installed installed;
    private final long reuseDelayMs;
    private final long now;

    ListenerPorts(Desired desired, Ids previous, Installed installed, long now) {
        this.before = previous.listenerPorts();
        this.ports = before.edit();
        this.previousTargets = previous.targets();
        this.installed = installed;
        this.reuseDelayMs = ReuseDelay.targetMs(desired.settings());
        this.now = now;
        for (Proxy proxy : desired.proxies()) {
            inUse.addAll(proxy.listen().ports());
        }
    }

    /**
     * Updates the bitmap of ports on which the data path handles client packets. Adds the ports of new listeners.
     * Removes the port of a former listener once its targets have no flows left.
     *
     * @param claimed maps each port range of the {@code added} proxies to the indices of the targets that serve it
     * @param gone the target indices that were just freed, and that must no longer be associated with any port
     */
    void settle(List<ProxyPart> added, Map<PortRange, Set<Integer>> claimed, Set<Integer> gone) {
        Map<PortRange, Integer> marks = new HashMap<>();
        for (ProxyPart part : added) {
            int bits = bits(part.proxy());
            part.proxy().listen().ports().forEach(range -> marks.merge(range, bits, (one, other) -> one | other));
        }
        marks.forEach((range, bits) -> {
            Set<Integer> targets = claimed.getOrDefault(range, Set.of());
            ListenerPort known = ports.get(range);
            put(range, known == null ? new ListenerPort(bits, targets, Ids.IN_USE) : with(known, bits, targets));
        });
        before.forEach((port, known) -> {
            boolean idles = known.idleSince() != Ids.IN_USE;
            if (!inUse.contains(port) && !idles) {
                put(port, new ListenerPort(known.bits(), withUnconfigured(known.targets()), now));
            } else if (!inUse.contains(port)
                    && ReuseDelay.isOver(known.idleSince(), reuseDelayMs, now)
                    && installed.idleTargets().containsAll(known.targets())) {
                ports.remove(port);
                changed.set(port.first(), port.last() + 1);
            }
        });
        if (!gone.isEmpty()) {
            forget(gone);
        }
    }

    /**
     * Returns {@code targets} plus all targets that are not in the configuration. A removed listener's port stays
     * marked in the bitmap while any of these targets has flows.
     *
     * <p>Targets outside the configuration are included because flows taken over from a peer can use them. This class
     * does not know the ports of those flows, so any of them might use the removed listener's port.
     */
    private Set<Integer> withUnconfigured(Set<Integer> targets) {
        Set<Integer> all = new HashSet<>(targets);
        previousTargets.taken().stream()
                .filter(index -> previousTargets.uses().of(index) == 0)
                .forEach(all::add);
        return all;
    }

    private void forget(Set<Integer> gone) {
        Map<PortRange, ListenerPort> shrunk = new HashMap<>();
        before.keySet().forEach(port -> {
            ListenerPort known = ports.get(port);
            if (known != null && known.targets().stream().anyMatch(gone::contains)) {
                Set<Integer> targets = new HashSet<>(known.targets());
                targets.removeAll(gone);
                shrunk.put(port, new ListenerPort(known.bits(), targets, known.idleSince()));
            }
        });
        shrunk.forEach(this::put);
    }

    private static ListenerPort with(ListenerPort known, int bits, Set<Integer> more) {
        Set<Integer> targets = known.targets();
        if (!targets.containsAll(more)) {
            targets = new HashSet<>(targets);
            targets.addAll(more);
        }
        return new ListenerPort(known.bits() | bits, targets, Ids.IN_USE);
    }

    private void put(PortRange port, ListenerPort value) {
        ListenerPort known = ports.put(port, value);
        if (known == null || known.bits() != value.bits()) {
            changed.set(port.first(), port.last() + 1);
        }
    }

    private static int bits(Proxy proxy) {
        return PortBits.listener(proxy.listen().protocols())
                | (proxy.hasTargetsWithoutPort()
                        ? PortBits.target(proxy.listen().protocols())
                        : 0);
    }

    /**
     * Rebuilds the listeners' port ranges from the BPF maps after a restart. The maps store flags for each port, not
     * ranges. So this method merges adjacent ports with equal flags into one range.
     *
     * <p>It merges only where a range may have been configured. The maps record that with one bit per block of 1,024
     * ports (see {@link #ranges}). In all other blocks, each port is restored separately.
     */
    static SharedMap<PortRange, ListenerPort> recovered(Image image, long now) {
        Map<PortRange, ListenerPort> found = new HashMap<>();
        Set<Integer> targets = image.targets().keySet();
        int[] bits = new int[PORTS + 1];
        image.ports().forEach((port, of) -> bits[port] = (of & PortBits.LISTENER) == 0 ? 0 : of);
        for (int first = 1; first < PORTS; first++) {
            boolean ranged = (image.parameters().ranges() >>> first / PORTS_IN_BIT & 1) != 0;
            int last = first;
            while (ranged && bits[first] != 0 && bits[last + 1] == bits[first]) {
                last++;
            }
            if (bits[first] != 0) {
                int kept = ranged ? bits[first] : bits[first] & PortBits.LISTENER;
                found.put(new PortRange(first, last), new ListenerPort(kept, targets, now));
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
                for (int bit = range.first() / PORTS_IN_BIT; bit <= range.last() / PORTS_IN_BIT; bit++) {
                    ranges[0] |= 1L << bit;
                }
            }
        });
        return ranges[0];
    }

    BitSet changed() {
        return changed;
    }

    SharedMap<PortRange, ListenerPort> done() {
        return ports.done();
    }
}
