package io.weir.node.host;

import io.weir.linux.KernelException;
import io.weir.linux.NotifySocket;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells systemd that this node is ready, how it is, and that it still works. systemd asks for it by {@code Type=notify} and
 * {@code WatchdogSec=} in the unit, and starts a node again that has stopped working.
 */
public final class SystemdNotifier implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);
    private static final Duration INTERVAL = Duration.ofSeconds(1);

    /** systemd hears this often that the node works, however little there is to say. */
    private static final int TURNS_OF_SILENCE = 10;

    private final Consumer<String> messages;
    private final Consumer<String> offers;
    private final Lock sending = new ReentrantLock();
    private final Supplier<String> status;
    private final BooleanSupplier works;
    private final Thread thread;
    private volatile String told = "";
    private boolean failing;

    /**
     * @param offers sends as {@code messages} does, but fails where that would wait
     * @param works whether the node still handles events
     */
    SystemdNotifier(
            Consumer<String> messages, Consumer<String> offers, Supplier<String> status, BooleanSupplier works) {
        this.messages = messages;
        this.offers = offers;
        this.status = status;
        this.works = works;
        tell("READY=1");
        this.thread = Thread.ofVirtual().name("weir-service").start(this::run);
    }

    /** Tells the service manager that started this process; empty if none did, or if it does not want to know. */
    public static Optional<SystemdNotifier> ofThisProcess(Supplier<String> status, BooleanSupplier works) {
        return Optional.ofNullable(System.getenv("NOTIFY_SOCKET"))
                .map(path -> new SystemdNotifier(
                        message -> NotifySocket.send(path, message),
                        message -> NotifySocket.offer(path, message),
                        status,
                        works));
    }

    private void run() {
        try {
            for (int turn = 1; ; turn++) {
                Thread.sleep(INTERVAL);
                if (works.getAsBoolean() && (turn % TURNS_OF_SILENCE == 0 || !now().equals(told))) {
                    tell("WATCHDOG=1");
                }
            }
        } catch (InterruptedException closed) {
            Thread.currentThread().interrupt();
        }
    }

    /** A status that cannot be made up is no reason to be taken for dead: the last one stands. */
    private String now() {
        try {
            return status.get();
        } catch (RuntimeException unknown) {
            LOG.debug("the status is not known", unknown);
            return told;
        }
    }

    /**
     * Puts a changed status into systemd's queue, which systemd reads in its own time. Never waits: if the queue is full or another
     * message is being sent, the next turn sends the status.
     */
    public void refresh() {
        if (!sending.tryLock()) {
            return;
        }
        try {
            String now = now();
            if (!now.equals(told)) {
                offers.accept("STATUS=" + now);
                told = now;
            }
        } catch (KernelException unheard) {
            LOG.debug("the status is left to the next turn", unheard);
        } finally {
            sending.unlock();
        }
    }

    /** Sends a message, with the status if that has changed. */
    private void tell(String message) {
        sending.lock();
        try {
            String now = now();
            messages.accept(now.equals(told) ? message : message + "\nSTATUS=" + now);
            told = now;
            failing = false;
        } catch (KernelException unheard) {
            if (!failing) {
                LOG.warn("systemd cannot be told how this node is: {}", unheard.getMessage());
            }
            failing = true;
        } finally {
            sending.unlock();
        }
    }

    @Override
    public void close() {
        thread.interrupt();
        tell("STOPPING=1");
    }
}
