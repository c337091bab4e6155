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
 * Moves idle TCP connections with their VIP. Other connections move with their next packet. Without this, idle ones would stay with
 * the former master, and the limits and commands of the new master would miss them.
 *
 * <p>A node that gains an address claims the flows to that address. A node that loses one probes its idle flows, and the answers move
 * them to the node that has the traffic now. That also covers a routed VIP, where only a gateway's address moves.
 */
final class VipMoves {

    /**
     * The delay after a move. Neighbours must learn of it, and the former owner gives up a flow only after two idle
     * seconds; see {@link ReplicatedFlows}.
     */
    static final Duration DELAY = Duration.ofSeconds(3);

    private final OwnFlows own;
    private final Shadows shadows;
    private final Set<IpAddress> gained = new HashSet<>();
    private Optional<Set<IpAddress>> addresses = Optional.empty();
    private boolean hasLost;
    private long changedAt;

    VipMoves(OwnFlows own, Shadows shadows) {
        this.own = own;
        this.shadows = shadows;
    }

    /** @param current all addresses of this host that could be VIPs. The first call does not count as a move */
    void update(Set<IpAddress> current, long now) {
        Set<IpAddress> before = addresses.orElse(current);
        addresses = Optional.of(current);
        if (!before.equals(current)) {
            current.stream().filter(address -> !before.contains(address)).forEach(gained::add);
            gained.retainAll(current);
            hasLost |= !current.containsAll(before);
            changedAt = now;
        }
    }

    void tick(long now) {
        if ((gained.isEmpty() && !hasLost) || now - changedAt < DELAY.toNanos()) {
            return;
        }
        if (!gained.isEmpty()) {
            for (NodeId owner : shadows.owners()) {
                shadows.claim(owner, this::hasMovedHere);
            }
            gained.clear();
        }
        if (hasLost) {
            own.probeIdle();
            hasLost = false;
        }
    }

    /** Whether a flow moves here with its VIP. Closed ones stay with their owner, so that only one node logs them. */
    private boolean hasMovedHere(FlowRecord flow) {
        return flow.protocol() == Protocol.TCP
                && flow.closeFlags().isOpen()
                && gained.contains(flow.vip().address());
    }
}
