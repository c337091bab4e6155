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
     * for connections that nobody took in the first. Each round can be delayed by {@link Replication#ABSENCE}.
     */
    private static final Duration ORPHAN_TIMEOUT =
            Replication.ABSENCE.multipliedBy(2).plus(STALL_TIMEOUT);

    private final LongSupplier nanos;
    private final Supplier<Optional<String>> exclusion;
    private final Supplier<Optional<String>> missing;
    private final LongSupplier progress;

    /** The last polled value of {@code progress}. Starts at -1, so that the first poll starts the stall timeout. */
    private long progressSeen = -1;

    private long progressAt;
    private boolean done;
    private volatile Duration timeout = STALL_TIMEOUT;

    /**
     * @param resumed whether the BPF maps already hold the peers' connections, from an earlier Weir process
     * @param nanos a monotonic clock
     * @param exclusion why the node is excluded from the cluster; empty if it is not
     * @param missing describes the peer state that is missing; empty if nothing is missing
     * @param progress a counter that starts at zero and rises while connections arrive from peers
     */
    InitialSync(
            boolean resumed,
            LongSupplier nanos,
            Supplier<Optional<String>> exclusion,
            Supplier<Optional<String>> missing,
            LongSupplier progress) {
        this.done = resumed;
        this.nanos = nanos;
        this.exclusion = exclusion;
        this.missing = missing;
        this.progress = progress;
    }

    /** Lets this node wait longer for its initial sync, while peers take over an absent node's connections. */
    void awaitOrphans() {
        timeout = ORPHAN_TIMEOUT;
    }

    synchronized Optional<String> behind() {
        if (done) {
            return Optional.empty();
        }
        Optional<String> excluded = exclusion.get();
        if (excluded.isPresent()) {
            return excluded.map(reason -> "this node takes no part in the cluster: " + reason);
        }
        Optional<String> awaited = missing.get();
        long now = nanos.getAsLong();
        long received = progress.getAsLong();
        if (received != progressSeen) {
            progressSeen = received;
            progressAt = now;
        }
        boolean isLate = now - progressAt >= timeout.toNanos();
        if (isLate && awaited.isPresent()) {
            long seconds = timeout.toSeconds();
            LOG.warn("cluster: this node is ready after {} s without progress, although {}", seconds, awaited.get());
        }
        done = awaited.isEmpty() || isLate;
        return done ? Optional.empty() : awaited;
    }
}
