package io.weir.node.host;

import io.weir.dataplane.host.PinDirectory;
import io.weir.engine.Snapshot;
import io.weir.linux.files.LineFile;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that states whether this host may have the VIPs: {@code ready}, or {@code not-ready} and the reason. The VRRP
 * daemon reads the file every second with the script {@code weir-ready}, which starts no JVM. The file stays when the
 * node stops or crashes, because the data path keeps forwarding.
 *
 * <p>A node is ready if the data path is attached to the interfaces of all listeners, and has received the peers'
 * connections at least once since it was loaded. A restart of the process therefore keeps the node ready. A node is not
 * ready in standby, or while its host can serve no client.
 */
public final class ReadyFile implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ReadyFile.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    /**
     * The poll interval during the first sync with the peers. No event signals the end of the sync. The interval is
     * short because the host cannot take a VIP until a poll has noticed that the sync has ended.
     */
    private static final Duration SYNC_POLL_INTERVAL = Duration.ofMillis(50);

    private static final String READY = "ready";

    private final LineFile file;
    private final Supplier<Snapshot> snapshots;
    private final Supplier<Optional<String>> outOfSync;
    private final Supplier<Optional<String>> otherObstacle;
    private final Thread thread;
    private boolean wasInSync;
    private boolean failing;
    private String written;
    private volatile Optional<String> reason = Optional.empty();

    /**
     * @param outOfSync supplies the reason why the node is not in sync with its peers, or empty
     * @param otherObstacle supplies any other reason why this host may not take VIPs, such as standby
     */
    public ReadyFile(
            Path pinPath,
            Supplier<Snapshot> snapshots,
            Supplier<Optional<String>> outOfSync,
            Supplier<Optional<String>> otherObstacle) {
        this.otherObstacle = otherObstacle;
        this.file = RuntimeFile.READY.of(pinPath);
        this.snapshots = snapshots;
        this.outOfSync = outOfSync;
        this.written = file.text().strip();
        this.wasInSync = written.equals(READY);
        update();
        this.thread = Thread.ofVirtual().name("weir-ready").start(this::run);
    }

    /** Whether the file contains "ready". If so, the data path has already received the peers' connections. */
    public static boolean isReady(Path pinPath) {
        return RuntimeFile.READY.of(pinPath).text().strip().equals(READY);
    }

    /**
     * Removes the ready file if no data path is attached. A node without proxies is ready without a sync, and may have
     * left the file behind; the package starts such a node. Call this before attaching the data path, because {@code
     * weir-ready} reports readiness as soon as the BPF links and this file exist.
     */
    public static void removeUnlessAttached(Path pinPath) {
        if (!new PinDirectory(pinPath).hasLinks()) {
            RuntimeFile.READY.of(pinPath).remove();
        }
    }

    private void run() {
        try {
            while (true) {
                Thread.sleep(wasInSync ? POLL_INTERVAL : SYNC_POLL_INTERVAL);
                updateOrKeep();
            }
        } catch (InterruptedException ended) {
            Thread.currentThread().interrupt();
        }
    }

    /** Updates the file. After a failure the file keeps its content, and the failure is logged once. */
    private void updateOrKeep() {
        try {
            update();
            failing = false;
        } catch (RuntimeException failed) {
            if (!failing) {
                LOG.error("cannot determine whether this host is ready; {} is unchanged", file.path(), failed);
            }
            failing = true;
        }
    }

    /** Returns why this host may not have the VIPs, as of the last update; empty if the host is ready. */
    public Optional<String> reason() {
        return reason;
    }

    public synchronized void update() {
        Optional<String> why = whyNot();
        reason = why;
        String text =
                why.map(cause -> "not-ready " + cause.replaceAll("\\s+", " ")).orElse(READY);
        if (!text.equals(written)) {
            if (file.tryWrite(List.of(text), "keepalived does not learn whether this host is ready")) {
                written = text;
            }
            why.ifPresentOrElse(
                    cause -> LOG.warn("this host is not ready for the VIPs: {}", cause),
                    () -> LOG.info("this host is ready for the VIPs"));
        }
    }

    private Optional<String> whyNot() {
        Optional<String> stopped = detached(snapshots.get()).or(otherObstacle);
        if (stopped.isPresent() || wasInSync) {
            return stopped;
        }
        Optional<String> behind = outOfSync.get();
        wasInSync = behind.isEmpty();
        return behind;
    }

    private static Optional<String> detached(Snapshot snapshot) {
        if (snapshot.settings().isEmpty()) {
            return Optional.of("no configuration is applied yet");
        }
        return snapshot.unattached();
    }

    /** Stops updating the file, but does not remove it. */
    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
