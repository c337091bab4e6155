package io.weir.node.host;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.linux.KernelException;
import io.weir.linux.NotifySocket;
import io.weir.model.Interrupts;
import io.weir.model.Plural;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends readiness, status and watchdog messages to systemd ({@code Type=notify} and {@code WatchdogSec=} in the unit).
 * systemd restarts a node whose watchdog messages stop.
 */
public final class SystemdNotifier implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);
    private static final Duration INTERVAL = Duration.ofSeconds(1);

    /** A watchdog message is sent after this many {@link #INTERVAL}s, and whenever the status changes. */
    private static final int WATCHDOG_INTERVALS = 10;

    private final Consumer<String> blockingSender;
    private final Consumer<String> nonBlockingSender;
    private final Lock sendLock = new ReentrantLock();
    private final Supplier<String> status;
    private final BooleanSupplier isResponsive;
    private final Thread thread;
    private volatile String sentStatus = "";
    private boolean isFailing;

    /**
     * @param nonBlockingSender sends a message, and throws instead of blocking
     * @param isResponsive whether the node still handles events
     */
    SystemdNotifier(
            Consumer<String> blockingSender,
            Consumer<String> nonBlockingSender,
            Supplier<String> status,
            BooleanSupplier isResponsive) {
        this.blockingSender = blockingSender;
        this.nonBlockingSender = nonBlockingSender;
        this.status = status;
        this.isResponsive = isResponsive;
        send("READY=1");
        this.thread = Thread.ofVirtual().name("weir-service").start(() -> Interrupts.await(this::run));
    }

    public static Optional<SystemdNotifier> ofThisProcess(Supplier<String> status, BooleanSupplier isResponsive) {
        return Optional.ofNullable(System.getenv("NOTIFY_SOCKET"))
                .map(path -> new SystemdNotifier(
                        message -> NotifySocket.send(path, message),
                        message -> NotifySocket.offer(path, message),
                        status,
                        isResponsive));
    }

    private void run() throws InterruptedException {
        for (int tick = 1; ; tick++) {
            Thread.sleep(INTERVAL);
            if (isResponsive.getAsBoolean()
                    && (tick % WATCHDOG_INTERVALS == 0 || !statusText().equals(sentStatus))) {
                send("WATCHDOG=1");
            }
        }
    }

    /** Never throws, because an exception would end the loop that sends watchdog messages to systemd. */
    private String statusText() {
        try {
            return status.get();
        } catch (RuntimeException e) {
            LOG.debug("the status is not known", e);
            return sentStatus;
        }
    }

    /**
     * Sends the status if it has changed. Never blocks: if systemd's queue is full or another message is being sent,
     * the periodic task sends the status later.
     */
    public void refresh() {
        if (!sendLock.tryLock()) {
            return;
        }
        try {
            String text = statusText();
            if (!text.equals(sentStatus)) {
                nonBlockingSender.accept("STATUS=" + text);
                sentStatus = text;
            }
        } catch (KernelException e) {
            LOG.debug("cannot send the status now; it is sent later", e);
        } finally {
            sendLock.unlock();
        }
    }

    private void send(String message) {
        sendLock.lock();
        try {
            String text = statusText();
            blockingSender.accept(text.equals(sentStatus) ? message : message + "\nSTATUS=" + text);
            sentStatus = text;
            isFailing = false;
        } catch (KernelException e) {
            if (!isFailing) {
                LOG.warn("cannot notify systemd: {}", e.getMessage());
            }
            isFailing = true;
        } finally {
            sendLock.unlock();
        }
    }

    @Override
    public void close() {
        thread.interrupt();
        send("STOPPING=1");
    }

    /** Summarizes a node in one line, for {@code systemctl status}. */
    public static String summary(Snapshot snapshot) {
        if (snapshot.proxies().isEmpty()) {
            return "no proxy, so nothing is forwarded";
        }
        List<TargetStatus> targets =
                snapshot.proxies().stream().flatMap(proxy -> proxy.allTargets()).toList();
        long zeroWeight =
                targets.stream().filter(target -> target.weight() == 0).count();
        String summary = Plural.of(snapshot.proxies().size(), "proxy", "proxies") + ", "
                + Plural.of(targets.size(), "target")
                + (zeroWeight == 0 ? "" : ", " + zeroWeight + " of them out of rotation");
        return snapshot.unattached()
                .flatMap(reason -> reason.lines().findFirst()) // omit the verifier's log
                .map(reason -> summary + "; " + reason)
                .orElse(summary);
    }
}
