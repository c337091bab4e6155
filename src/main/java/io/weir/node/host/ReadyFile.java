package io.weir.node.host;

import io.weir.dataplane.host.PinDirectory;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.linux.files.LineFile;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that tells the VRRP daemon whether this host can take the VIPs. It contains {@code ready}, or {@code
 * not-ready} and a reason.
 *
 * <p>The file is kept when Weir exits, because the BPF programs can still serve the VIPs.
 */
public final class ReadyFile implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ReadyFile.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    /** The poll interval during the first sync with the peers. It is short, so that the host becomes ready quickly. */
    private static final Duration SYNC_POLL_INTERVAL = Duration.ofMillis(20);

    private static final String READY = "ready";
    private static final Pattern WHITESPACE = Pattern.compile("\\s+");

    private final LineFile file;
    private final Supplier<Snapshot> snapshots;
    private final Supplier<Optional<String>> outOfSync;
    private final Supplier<Optional<String>> otherBlocker;
    private final FlowCopy flowCopy;
    private final Scheduler scheduler = new Scheduler();
    private boolean wasInSync;
    private boolean isFailing;
    private String lastWritten;
    private String lastLogged;
    private volatile Optional<String> reason = Optional.empty();

    /** The longest step of the first sync: copying the peers' flows. Frequent polling would slow that step down. */
    public interface FlowCopy {
        /** Waits until the copy has finished or the limit has passed. Returns whether a copy was running. */
        boolean waitIfRunning(Duration limit) throws InterruptedException;
    }

    /**
     * @param outOfSync supplies the reason why the node is not in sync with its peers, or empty
     * @param otherBlocker supplies any other reason why this host may not take VIPs, such as standby
     */
    public ReadyFile(
            Path pinPath,
            Supplier<Snapshot> snapshots,
            Supplier<Optional<String>> outOfSync,
            Supplier<Optional<String>> otherBlocker,
            FlowCopy flowCopy) {
        this.flowCopy = flowCopy;
        this.otherBlocker = otherBlocker;
        this.file = RuntimeFile.READY.of(pinPath);
        this.snapshots = snapshots;
        this.outOfSync = outOfSync;
        this.lastWritten = file.text().strip();
        this.lastLogged = lastWritten;
        this.wasInSync = lastWritten.equals(READY);
        update();
        scheduler.loop("ready", this::sleepAndUpdate);
    }

    /** Whether the node has written "ready" to its ready file. It does so only after its first sync with peers. */
    public static boolean isReady(Path pinPath) {
        return RuntimeFile.READY.of(pinPath).text().strip().equals(READY);
    }

    /**
     * Deletes the ready file if no data path is attached, because the file is then left over from an earlier run. Call
     * this before attaching.
     */
    public static void removeUnlessAttached(Path pinPath) {
        if (!new PinDirectory(pinPath).hasLinks()) {
            // A stale file would make the host look ready too early.
            RuntimeFile.READY.of(pinPath).remove();
        }
    }

    private void sleepAndUpdate() throws InterruptedException {
        if (wasInSync) {
            Thread.sleep(POLL_INTERVAL);
        } else if (!flowCopy.waitIfRunning(POLL_INTERVAL)) {
            Thread.sleep(SYNC_POLL_INTERVAL);
        }
        try {
            update();
            isFailing = false;
        } catch (RuntimeException e) {
            if (!isFailing) {
                LOG.error("cannot determine whether this host is ready; {} is unchanged", file.path(), e);
            }
            isFailing = true;
        }
    }

    /** Returns why this host is not ready to hold the VIPs, as of the last update. Empty if the host is ready. */
    public Optional<String> reason() {
        return reason;
    }

    public synchronized void update() {
        reason = findBlocker();
        String text = reason.map(
                        cause -> "not-ready " + WHITESPACE.matcher(cause).replaceAll(" "))
                .orElse(READY);
        if (!text.equals(lastWritten)
                && file.tryWrite(List.of(text), "keepalived does not learn whether this host is ready")) {
            lastWritten = text;
        }
        if (!text.equals(lastLogged)) {
            lastLogged = text;
            reason.ifPresentOrElse(
                    cause -> LOG.warn("this host is not ready for the VIPs: {}", cause),
                    () -> LOG.info("this host is ready for the VIPs"));
        }
    }

    private Optional<String> findBlocker() {
        Snapshot snapshot = snapshots.get();
        if (snapshot.settings().isEmpty()) {
            return Optional.of("no configuration is applied yet");
        }
        Optional<String> blocker = snapshot.unattached().or(otherBlocker);
        if (blocker.isPresent() || wasInSync) {
            return blocker;
        }
        Optional<String> syncBlocker = outOfSync.get();
        wasInSync = syncBlocker.isEmpty();
        return syncBlocker;
    }

    @Override
    public void close() {
        scheduler.close();
    }
}
