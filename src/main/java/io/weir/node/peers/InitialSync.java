package io.weir.node.peers;

import io.weir.flow.Replication;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delays a starting node's readiness until it has received its peers' state. The node stops waiting if nothing arrives
 * for {@link #STALL_TIMEOUT}. The timeout does not apply while a duplicate name keeps the node out of the cluster.
 */
public final class InitialSync {

    private static final Logger LOG = LoggerFactory.getLogger(InitialSync.class);

    /**
     * The node stops waiting for its peers' state after this long without progress. Older Weir versions report no
     * progress, so with such a peer this value limits the whole transfer.
     */
    static final Duration STALL_TIMEOUT = Duration.ofSeconds(30);

    /**
     * Replaces {@link #STALL_TIMEOUT} if the peers must first take over a dead node's connections. It is long enough
     * for two takeover attempts. Duration.multipliedBy would initialize BigDecimal, which delays the start.
     */
    private static final Duration ORPHAN_TIMEOUT = STALL_TIMEOUT.plusMillis(2 * Replication.LEAVE_GRACE.toMillis());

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
     * Starts waiting for the peers' state.
     *
     * @param resumed true to skip the wait, because the node was ready for traffic before this process started
     * @param exclusion supplies the reason why this node cannot join the cluster, or empty
     * @param missing supplies a description of the state that has not arrived yet, or empty
     * @param progress a counter that rises as data arrives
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

    /**
     * Extends the timeout of the initial sync. The peers need time to take over a dead node's connections before they
     * can send them to this node.
     */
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
