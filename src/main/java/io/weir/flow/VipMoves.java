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
 * Moves idle TCP connections to the new node when a VIP fails over. Otherwise that node's limits and admin commands
 * would miss them. Active connections move by themselves with their next packet.
 *
 * <p>The new node takes over the flows to the VIP. In addition, the old node sends TCP probes on its idle connections.
 * The replies reach the new node, and make it take over those flows. The probes also work if only a floating gateway
 * address moves.
 *
 * <p>In a cloud, rerouting takes seconds. Until then, the replies reach the old node, which keeps the flows or takes
 * them back. So after the rerouting, the new node repeats the takeover and sends its own probes; see {@link #routed}.
 */
final class VipMoves {

    /**
     * How long to wait after a VIP has moved here before taking over its flows. Neighbours need time to learn the VIP's
     * new location. Also, the VIP's previous node releases a flow only after two seconds without a packet.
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
