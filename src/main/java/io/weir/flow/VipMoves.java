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
 * After a failover, makes the new master the owner of idle TCP flows, so that its limits and admin commands apply to
 * them. A node normally takes over a flow when a packet arrives, but idle flows send no packets. The steps are:
 * <ol>
 * <li>The new master marks its replicas of the VIP's flows as its own.
 * <li>The old master sends TCP keepalives, whose replies reach the new master. This also covers a failover in which
 *     only a gateway address has moved.
 * <li>In a cloud, traffic keeps reaching the old master for some seconds. So once the VIP has been rerouted
 *     ({@link #routed}), the new master repeats step 1 and sends its own keepalives.
 * </ol>
 */
final class VipMoves {

    /**
     * The delay between gaining a VIP and claiming its flows. An earlier claim could fail, because the VIP's previous
     * owner keeps any flow that had a packet in the last 2 s.
     */
    static final Duration DELAY = Duration.ofSeconds(3);

    private final OwnFlows own;
    private final Replicas replicas;
    private final Set<IpAddress> gained = new HashSet<>();
    private Optional<Set<IpAddress>> addresses = Optional.empty();
    private boolean needsProbes;
    private long changedAt;

    VipMoves(OwnFlows own, Replicas replicas) {
        this.own = own;
        this.replicas = replicas;
    }

    /** Updates this host's addresses. Each added or removed address is treated as a VIP that has moved. */
    void update(Set<IpAddress> current, long now) {
        // A VIP may have arrived while the process was stopped, so a restarted node treats all addresses as new.
        // A node without replicas does not, because the scan for flows to claim would slow down its first copy.
        Set<IpAddress> before = addresses.orElseGet(() -> replicas.size() > 0 ? Set.of() : current);
        addresses = Optional.of(current);
        if (!before.equals(current)) {
            current.stream().filter(address -> !before.contains(address)).forEach(gained::add);
            gained.retainAll(current);
            needsProbes |= !current.containsAll(before);
            changedAt = now;
        }
    }

    boolean isLocalAddress(IpAddress address) {
        return addresses.isPresent() && addresses.get().contains(address);
    }

    void routed(Set<IpAddress> moved, long now) {
        gained.addAll(moved);
        // After an address has moved, two nodes may own the same flow. Send TCP keepalives to the flow's client and
        // target: the node that gets the replies keeps the flow.
        needsProbes = true;
        changedAt = now;
    }

    void tick(long now) {
        if ((gained.isEmpty() && !needsProbes) || now - changedAt < DELAY.toNanos()) {
            return;
        }
        if (!gained.isEmpty()) {
            for (NodeId owner : replicas.owners()) {
                replicas.claim(owner, this::hasMovedHere);
            }
            gained.clear();
        }
        if (needsProbes) {
            own.probeIdle(Duration.ofNanos(now - changedAt));
            needsProbes = false;
        }
    }

    /**
     * Whether this is an open TCP flow whose VIP has moved to this node. Closed flows are not taken over, because both
     * the old owner and this node would log them.
     */
    private boolean hasMovedHere(FlowRecord flow) {
        return flow.protocol() == Protocol.TCP
                && flow.closeFlags().isOpen()
                && gained.contains(flow.vip().address());
    }
}
