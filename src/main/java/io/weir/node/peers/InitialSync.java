package io.weir.node.peers;

import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Whether a started node has the state of its peers. Once complete, it stays complete, even when other peers join. The
 * node waits as long as connections keep arriving. It does not wait for ever for a peer that sends none, because a host
 * that is not ready gets no VIP. A node that is excluded
 * from the cluster is not ready as long as that lasts.
 */
public final class InitialSync {

    private static final Logger LOG = LoggerFactory.getLogger(InitialSync.class);

    /** How long the node waits without progress. */
    static final Duration PATIENCE = Duration.ofSeconds(30);

    private final LongSupplier nanos;
    private final Supplier<Optional<String>> exclusion;
    private final Supplier<Optional<String>> missing;
    private final LongSupplier progress;
    private long progressSeen;
    private long progressAt;
    private boolean done;

    /**
     * @param resumed whether the process took over a data path that was in sync: then the node has its connections
     *     already
     * @param nanos a monotonic clock
     * @param exclusion why the node is excluded from the cluster; empty if it is not
     * @param missing which state of peers is missing; empty if none is
     * @param progress rises from zero while connections of peers arrive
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
        this.progressAt = nanos.getAsLong();
    }

    /** What the node is still waiting for; empty once it is ready. */
    synchronized Optional<String> behind() {
        if (done) {
            return Optional.empty();
        }
        Optional<String> excluded = exclusion.get();
        if (excluded.isPresent()) {
            return excluded.map(reason -> "this node takes no part in the cluster: " + reason);
        }
        Optional<String> why = missing.get();
        long now = nanos.getAsLong();
        long received = progress.getAsLong();
        if (received != progressSeen) {
            progressSeen = received;
            progressAt = now;
        }
        boolean isLate = now - progressAt >= PATIENCE.toNanos();
        if (isLate) {
            why.ifPresent(reason -> LOG.warn(
                    "cluster: this node is ready after {} s without progress, although {}",
                    PATIENCE.toSeconds(),
                    reason));
        }
        done = why.isEmpty() || isLate;
        return done ? Optional.empty() : why;
    }
}
