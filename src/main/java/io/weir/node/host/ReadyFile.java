package io.weir.node.host;

import io.weir.dataplane.host.PinDirectory;
import io.weir.engine.Snapshot;
import io.weir.linux.bpf.Pins;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that tells whether this host may have the VIPs: {@code ready}, or {@code not-ready} and the reason. The VRRP
 * daemon reads it every second with {@code weir-ready}, which starts no JVM. The file stays when the node stops or
 * crashes, because the data path keeps forwarding. A node is ready when the data path is attached to the interfaces of
 * all listeners, and when the node was in sync with its peers once since the data path was loaded. A node that restarts
 * over a running data path stays ready, because that data path already has the connections. It is not ready in
 * standby, or while its host can serve no client.
 */
public final class ReadyFile implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ReadyFile.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    /** No event tells when the first sync ends, and until then the host protects nobody. */
    private static final Duration SYNC_POLL_INTERVAL = Duration.ofMillis(50);

    private static final String READY = "ready";

    /** A reason names interfaces or peers. */
    private static final int MAX_BYTES = 1 << 20;

    private final Path file;
    private final Supplier<Snapshot> snapshots;
    private final Supplier<Optional<String>> outOfSync;
    private final Supplier<Optional<String>> standstill;
    private final Thread thread;
    private boolean wasInSync;
    private boolean failing;
    private String written;
    private volatile Optional<String> reason = Optional.empty();

    /**
     * @param outOfSync the reason why the node is not in sync with its peers; empty if it is
     * @param standstill why this host may take no VIP although its data path is attached, such as standby; empty if it may
     */
    public ReadyFile(
            Path pinPath,
            Supplier<Snapshot> snapshots,
            Supplier<Optional<String>> outOfSync,
            Supplier<Optional<String>> standstill) {
        this.standstill = standstill;
        this.file = of(pinPath);
        this.snapshots = snapshots;
        this.outOfSync = outOfSync;
        this.written = firstLine(file);
        this.wasInSync = written.equals(READY);
        update();
        this.thread = Thread.ofVirtual().name("weir-ready").start(this::run);
    }

    /** The file for a pin path. Its name is simple enough for a shell script to build. */
    static Path of(Path pinPath) {
        String name = Pins.canonical(pinPath).toString().substring(1).replace("/", "%2f");
        return PinLock.directory().resolve("ready").resolve(name);
    }

    /** Whether the present data path was in sync with the peers once. */
    public static boolean saysReady(Path pinPath) {
        return firstLine(of(pinPath)).equals(READY);
    }

    /**
     * Removes the ready file if no data path is attached. A node without proxies, such as the one that the package starts, is ready
     * without synchronizing with peers, so the next node must not inherit that state. Must be called before the data path is attached, because {@code weir-ready} needs only the links and this file.
     */
    public static void removeUnlessAttached(Path pinPath) {
        if (!new PinDirectory(pinPath).hasLinks()) {
            remove(pinPath);
        }
    }

    /** Removes the file when the data path is removed. */
    public static void remove(Path pinPath) {
        try {
            OwnFiles.remove(of(pinPath));
        } catch (IOException e) {
            LOG.warn("{} stays, although no data path is there any more: {}", of(pinPath), e.toString());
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
        } catch (RuntimeException broken) {
            if (!failing) {
                LOG.error(
                        "{} stays as it is: whether this host is ready for the VIPs cannot be found out", file, broken);
            }
            failing = true;
        }
    }

    /** Why this host may not have the VIPs, as of the last update; empty if it may. */
    public Optional<String> reason() {
        return reason;
    }

    /** Updates the file now. */
    public synchronized void update() {
        Optional<String> why = whyNot();
        reason = why;
        String text =
                why.map(cause -> "not-ready " + cause.replaceAll("\\s+", " ")).orElse(READY);
        if (!text.equals(written)) {
            write(text);
            why.ifPresentOrElse(
                    cause -> LOG.warn("this host is not ready for the VIPs: {}", cause),
                    () -> LOG.info("this host is ready for the VIPs"));
        }
    }

    private Optional<String> whyNot() {
        Optional<String> stopped = detached(snapshots.get()).or(standstill);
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

    /** Empty if the file cannot be read. */
    private static String firstLine(Path file) {
        try {
            return OwnFiles.read(file, MAX_BYTES).lines().findFirst().orElse("");
        } catch (IOException none) {
            return "";
        }
    }

    private void write(String text) {
        try {
            OwnFiles.replace(file, text + "\n", OwnFiles.FOR_ALL); // keepalived's scripts may have a user of their own
            written = text;
        } catch (IOException e) {
            LOG.warn("cannot write to {} whether this host is ready: {}", file, e.toString());
        }
    }

    /** Stops the updates. The file stays. */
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
