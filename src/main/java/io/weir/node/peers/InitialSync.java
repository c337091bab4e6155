package io.weir.node.peers;

import io.weir.flow.Replication;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a starting node wait for its peers' state and connections before it first takes a VIP. A node that is excluded
 * from the cluster waits indefinitely. Any other node gives up after {@link #STALL_TIMEOUT} without progress.
 *
 * <p>Limitation: older Weir versions do not report progress, so a long transfer from such a peer looks stalled.
 */
public final class InitialSync {

    private static final Logger LOG = LoggerFactory.getLogger(InitialSync.class);

    static final Duration STALL_TIMEOUT = Duration.ofSeconds(30);

    /**
     * How long to wait for the peers to take over an absent node's connections. The takeover has two rounds, the second
     * for connections that nobody took in the first. Each round can be delayed by {@link Replication#LEAVE_GRACE}.
     */
    private static final Duration ORPHAN_TIMEOUT =
            Replication.LEAVE_GRACE.multipliedBy(2).plus(STALL_TIMEOUT);

    private final LongSupplier nanoClock;
    private final Supplier<Optional<String>> exclusion;
    private final Supplier<Optional<String>> missing;
    private final LongSupplier progress;

    /** The last polled value of {@code progress}. Starts at -1, so that the first poll starts the stall timeout. */
    private long lastProgress = -1;

    private long progressAt;
    private boolean done;
    private volatile Duration timeout = STALL_TIMEOUT;

    /**
     * @param resumed whether the BPF maps already hold the peers' connections, from an earlier Weir process
     * @param nanoClock a monotonic clock
     * @param exclusion why the node is excluded from the cluster; empty if it is not
     * @param missing describes the peer state that is missing; empty if nothing is missing
     * @param progress a counter that starts at zero and rises while connections arrive from peers
     */
    InitialSync(
            boolean resumed,
            LongSupplier nanoClock,
            Supplier<Optional<String>> exclusion,
            Supplier<Optional<String>> missing,
            LongSupplier progress) {
        this.done = resumed;
        this.nanoClock = nanoClock;
        this.exclusion = exclusion;
        this.missing = missing;
        this.progress = progress;
    }

    /** Lets this node wait longer for its initial sync, while peers take over an absent node's connections. */
    void extendForOrphans() {
        timeout = ORPHAN_TIMEOUT;
    }

    synchronized Optional<String> blocker() {
        if (done) {
            return Optional.empty();
        }
        Optional<String> excluded = exclusion.get();
        if (excluded.isPresent()) {
            return excluded.map(reason -> "this node takes no part in the cluster: " + reason);
        }
        Optional<String> pending = missing.get();
        long now = nanoClock.getAsLong();
        long received = progress.getAsLong();
        if (received != lastProgress) {
            lastProgress = received;
            progressAt = now;
        }
        boolean isTimedOut = now - progressAt >= timeout.toNanos();
        if (isTimedOut && pending.isPresent()) {
            long seconds = timeout.toSeconds();
            LOG.warn("cluster: this node is ready after {} s without progress, although {}", seconds, pending.get());
        }
        done = pending.isEmpty() || isTimedOut;
        return done ? Optional.empty() : pending;
    }
}
