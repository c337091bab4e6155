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
 * Transfers idle TCP connections to the node that their VIP has moved to. Active connections move with their next
 * packet. Idle ones would stay on the old node, where the new node's limits and admin commands cannot see them.
 *
 * <p>A node that gains an address takes over the flows to that address. A node that loses an address sends TCP probes
 * to the endpoints of its idle flows. Their replies reach the new node, which then takes over the flows. The probes
 * also cover setups in which only a floating gateway address moves, and not the VIP itself.
 *
 * <p>In a cloud, the traffic moves seconds after the address. Until then, replies to probes reach the old node, which
 * therefore keeps the flows or takes them back. So once the traffic has moved, the new node repeats the takeover and
 * sends its own probes; see {@link #routed}.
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

    /** Updates the set of possible VIPs on this host. Each added or removed address is treated as a VIP that moved. */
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
        // The old and the new node may both have kept a flow, if both saw its last packets at about the same time. So
        // probe the flow's endpoints. The node that receives an endpoint's reply becomes the only owner.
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

    /** Closed flows are excluded. If this node took them over, both the old owner and this node would log them. */
    private boolean hasMovedHere(FlowRecord flow) {
        return flow.protocol() == Protocol.TCP
                && flow.closeFlags().isOpen()
                && gained.contains(flow.vip().address());
    }
}
