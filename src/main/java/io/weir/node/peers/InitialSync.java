package io.weir.node.peers;

import io.weir.flow.Replication;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a starting node wait for its peers' state and connections before it takes a VIP. The wait ends after {@link
 * #STALL_TIMEOUT} without progress, but a node that is excluded from the cluster keeps waiting. Peers that join later
 * cause no new wait.
 *
 * <p>Peers with an older Weir version report no progress, so the timeout may expire during their transfer.
 */
public final class InitialSync {

    private static final Logger LOG = LoggerFactory.getLogger(InitialSync.class);

    static final Duration STALL_TIMEOUT = Duration.ofSeconds(30);

    /**
     * The timeout while the peers hold connections of an absent node. The peers take those connections over in two
     * steps, and may wait before each step.
     */
    private static final Duration ORPHAN_TIMEOUT =
            Replication.ABSENCE.multipliedBy(2).plus(STALL_TIMEOUT);

    private final LongSupplier nanos;
    private final Supplier<Optional<String>> exclusion;
    private final Supplier<Optional<String>> missing;
    private final LongSupplier progress;

    /** The progress counter at the last poll. The initial -1 makes the first poll start the timeout. */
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

    /** Extends the timeout, so that the peers have time to take over the connections of an absent node. */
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
