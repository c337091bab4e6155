// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * Transfers idle TCP connections to a VIP's new node after a failover, so that its limits and admin commands cover
 * them. Active connections need no help, because a node takes over a flow when it receives one of its packets.
 *
 * <p>There are two mechanisms. First, the new node claims the VIP's flows. Second, the old node sends TCP probes, and
 * the replies trigger a takeover on the new node. Probes also work if only a floating gateway address has moved.
 *
 * <p>A cloud takes seconds to reroute a VIP, so replies may still reach the old node and return the flows to it. The
 * new node therefore claims and probes the flows again after the rerouting; see {@link #routed}.
 */
final class VipMoves {

    /**
     * The delay between gaining a VIP and taking over its flows. It lets neighbours learn the VIP's new location. It
     * must exceed 2 s, because the previous node releases only flows that have been idle that long.
     */
    static final Duration DELAY = Duration.ofSeconds(3);

    private final OwnFlows own;
    private final Shadows shadows;
    private final Set<IpAddress> gained = new HashSet<>();
    private Optional<Set<IpAddress>> addresses = Optional.empty();
    private boolean needsProbes;
    private long changedAt;

    VipMoves(OwnFlows own, Shadows shadows) {
        this.own = own;
        this.shadows = shadows;
    }

    /** Updates this host's addresses. Each added or removed address is treated as a VIP that has moved. */
    void update(Set<IpAddress> current, long now) {
        Set<IpAddress> before = addresses.orElse(current);
        addresses = Optional.of(current);
        if (!before.equals(current)) {
            current.stream().filter(address -> !before.contains(address)).forEach(gained::add);
            gained.retainAll(current);
            needsProbes |= !current.containsAll(before);
            changedAt = now;
        }
    }

    void routed(Set<IpAddress> moved, long now) {
        gained.addAll(moved);
        // After a VIP move, two nodes may both own a flow. Probe the connections to resolve that: the node that
        // receives the reply becomes the only owner.
        needsProbes = true;
        changedAt = now;
    }

    void tick(long now) {
        if ((gained.isEmpty() && !needsProbes) || now - changedAt < DELAY.toNanos()) {
            return;
        }
        if (!gained.isEmpty()) {
            for (NodeId owner : shadows.owners()) {
                shadows.claim(owner, this::hasMovedHere);
            }
            gained.clear();
        }
        if (needsProbes) {
            own.probeIdle();
            needsProbes = false;
        }
    }

    /**
     * Whether this is an open TCP flow whose VIP has moved to this node. Closed flows are not taken over, because two
     * nodes would then log them.
     */
    private boolean hasMovedHere(FlowRecord flow) {
        return flow.protocol() == Protocol.TCP
                && flow.closeFlags().isOpen()
                && gained.contains(flow.vip().address());
    }
}
