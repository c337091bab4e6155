// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import java.time.Duration;
import java.util.function.Consumer;

/**
 * Estimates when the cloud provider finishes moving addresses to or from this node. Until then, a SYN and its SYN-ACK
 * can reach different nodes. Times are in milliseconds.
 */
final class AddressMove {

    /** The assumed duration of a move that this node's hook does not confirm. It is twice the hook's timeout. */
    static final Duration MAX_DURATION = Duration.ofSeconds(60);

    private final Consumer<Duration> onEstimate;
    private boolean hasBegun;
    private boolean isConfirmed;

    /** Only the peer's hook sees the end of a move away from this node, so a confirmation cannot shorten that move. */
    private long outgoingMoveEndsAt;

    /** @param onEstimate receives the remaining duration of the move, whenever the estimate changes */
    AddressMove(Consumer<Duration> onEstimate, long now) {
        this.onEstimate = onEstimate;
        this.outgoingMoveEndsAt = now;
    }

    /** Records that this node's addresses or its hook have changed. */
    void begin(boolean hasLostAddresses, long now) {
        if (hasLostAddresses) {
            outgoingMoveEndsAt = now + MAX_DURATION.toMillis();
        }
        hasBegun = true;
        isConfirmed = false;
        onEstimate.accept(MAX_DURATION);
    }

    /** Records that the configuration has no hook. Addresses then move at once, so any move ends. */
    void cancel(long now) {
        if (hasBegun) {
            hasBegun = false;
            outgoingMoveEndsAt = now;
            onEstimate.accept(Duration.ZERO);
        }
    }

    /** Records whether the hook's {@code status} command has found all addresses routed to this node. */
    void recordStatus(boolean isRouted, long now) {
        // Only a changed result counts. A hook that keeps failing must not disable retries forever.
        if (isRouted != isConfirmed) {
            isConfirmed = isRouted;
            onEstimate.accept(isRouted ? Duration.ofMillis(Math.max(0, outgoingMoveEndsAt - now)) : MAX_DURATION);
        }
    }
}
