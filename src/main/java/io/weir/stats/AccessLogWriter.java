package io.weir.stats;

import io.weir.linux.files.UntrustedFileException;
import io.weir.model.AccessLog;
import io.weir.model.Heap;
import io.weir.model.Interrupts;
import io.weir.model.Plural;
import io.weir.model.Subscription;
import io.weir.stats.FlowEvent.Closed;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.time.Duration;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the access log on its own thread, one line for each ended connection. If a write fails, the lines are buffered
 * and retried. Lines beyond {@code :buffer-size} are dropped and counted. The first failure and the recovery are
 * logged.
 */
final class AccessLogWriter implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(AccessLogWriter.class);

    private static final int MEGABYTE = 1 << 20;
    private static final int BATCH_LINES = 256;

    /** The maximum number of buffered log lines. At up to 400 bytes each, they use at most 1/16 of the heap. */
    static final int MAX_BUFFERED = (int) Math.min(Integer.MAX_VALUE, Heap.LIMIT / 16 / 400);

    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final Duration RETRY_INTERVAL = Duration.ofSeconds(1);

    /** After log lines are dropped, a warning stays active this long, so that a metrics scrape can see it. */
    private static final Duration LOSS_ALERT_TIME = Duration.ofMinutes(1);

    private final Subscription<Sourced<Closed>> closedFlows;
    private final RotatingFile file;
    private final Function<Sourced<Closed>, String> format;
    private final Subscription<FailureLog.Entry> failedAttempts;
    private final Function<FailureLog.Entry, String> failedFormat;
    private final Duration pollInterval;
    private final Thread thread;
    private final CountDownLatch stop = new CountDownLatch(1);
    private List<String> pending = List.of();
    private volatile Optional<String> failure = Optional.empty();
    private volatile boolean mustReopen;
    private volatile long lostAtClose;
    private long lostBefore;
    private long lastLossNanos;

    static AccessLogWriter start(FlowStream stream, FailureLog failureLog, AccessLog settings) {
        if (settings.bufferSize() > MAX_BUFFERED) {
            LOG.warn(
                    "access log {}: only {} lines can be buffered, not the {} of :buffer-size; {}",
                    settings.path(),
                    MAX_BUFFERED,
                    settings.bufferSize(),
                    Heap.ADVICE);
        }
        LogFormat format = new LogFormat(settings.format(), ZoneId.systemDefault());
        AccessLogWriter writer = new AccessLogWriter(
                stream.subscribeToCloses(Math.min(settings.bufferSize(), MAX_BUFFERED)),
                new RotatingFile(settings.path(), (long) settings.maxFileSizeMb() * MEGABYTE, settings.maxFiles()),
                format::closed,
                failureLog.subscribe(FailureLog.MAX_PER_KIND),
                format::failed,
                POLL_INTERVAL);
        writer.thread.start();
        return writer;
    }

    /** @param pollInterval the longest time between two checks for an external log rotation */
    AccessLogWriter(
            Subscription<Sourced<Closed>> closedFlows,
            RotatingFile file,
            Function<Sourced<Closed>, String> format,
            Subscription<FailureLog.Entry> failedAttempts,
            Function<FailureLog.Entry, String> failedFormat,
            Duration pollInterval) {
        this.failedAttempts = failedAttempts;
        this.failedFormat = failedFormat;
        this.closedFlows = closedFlows;
        this.file = file;
        this.format = format;
        this.pollInterval = pollInterval;
        this.thread = Thread.ofPlatform().daemon().name("weir-access-log").unstarted(this::write);
    }

    long lostLines() {
        return closedFlows.lost() + failedAttempts.lost() + lostAtClose;
    }

    /** Returns an error message if the file cannot be written, or if the buffer overflowed in the last minute. */
    Optional<String> problem(long nowNanos) {
        Optional<String> overflow = lostRecently(nowNanos)
                ? Optional.of("connections end faster than their lines are written: use a faster disk, or raise"
                        + " :buffer-size")
                : Optional.empty();
        return failure.or(() -> overflow).map(cause -> file.path() + ": " + cause);
    }

    /**
     * Whether log lines were dropped in the last minute. This method does not depend on the writer thread, which may be
     * blocked by the disk.
     */
    private synchronized boolean lostRecently(long nowNanos) {
        long lost = closedFlows.lost();
        if (lost != lostBefore) {
            lostBefore = lost;
            lastLossNanos = nowNanos;
        }
        return lost > 0 && nowNanos - lastLossNanos < LOSS_ALERT_TIME.toNanos();
    }

    private synchronized void clearLossAlert() {
        lostBefore = closedFlows.lost();
        lastLossNanos = System.nanoTime() - LOSS_ALERT_TIME.toNanos();
    }

    void reopen() {
        mustReopen = true;
    }

    private void write() {
        try {
            file.open(); // open the file now, so that an error is reported before the first line is logged
        } catch (IOException e) {
            recordFailure(e);
        }
        try {
            do {
                writeNext();
                lostRecently(System.nanoTime());
            } while (!stop.await(failure.isPresent() ? RETRY_INTERVAL.toMillis() : 0, TimeUnit.MILLISECONDS));
        } catch (InterruptedException interrupted) {
            LOG.warn("access log {}: the writer was interrupted and has stopped", file.path());
        }
    }

    private boolean fillPending() {
        if (pending.isEmpty()) {
            pending = take(BATCH_LINES);
        }
        return !pending.isEmpty();
    }

    void writeNext() throws InterruptedException {
        if (!fillPending()) {
            pending = closedFlows.next(pollInterval).map(format).stream().toList();
        }
        flush();
    }

    private List<String> take(int limit) {
        List<String> lines = new ArrayList<>(
                failedAttempts.take(limit / 2).stream().map(failedFormat).toList());
        closedFlows.take(limit - lines.size()).stream().map(format).forEach(lines::add);
        return lines;
    }

    private void flush() {
        try {
            if (mustReopen) {
                mustReopen = false;
                file.close();
            }
            file.closeIfReplaced();
            if (!pending.isEmpty()) {
                file.append((String.join("\n", pending) + "\n").getBytes(StandardCharsets.US_ASCII));
                pending = List.of();
            } else if (failure.isPresent()) {
                file.open();
            }
            recordSuccess();
        } catch (IOException e) {
            recordFailure(e);
        }
    }

    private void recordFailure(IOException e) {
        boolean isFirst = failure.isEmpty();
        failure = Optional.of(describe(e));
        if (isFirst) {
            LOG.error("access log {}: {}; buffering up to :buffer-size lines", file.path(), describe(e));
        }
    }

    private void recordSuccess() {
        if (failure.isPresent()) {
            clearLossAlert();
            failure = Optional.empty();
            String lost = Plural.of(lostLines(), "line was", "lines were");
            LOG.info("access log {}: writing has resumed; {} lost in total", file.path(), lost);
        }
    }

    private static String describe(IOException e) {
        return switch (e) {
            case UntrustedFileException untrusted -> String.valueOf(untrusted.getMessage());
            case AccessDeniedException denied ->
                "weir's user may not write to " + denied.getFile() + ": give the directory to that user (chown), or set"
                        + " another :path";
            default -> e.getClass().getSimpleName() + " " + e.getMessage();
        };
    }

    @Override
    public void close() {
        closedFlows.close();
        failedAttempts.close();
        stop.countDown(); // stop the writer with a latch, because an interrupt would close the file in mid-line
        // If the wait is interrupted, leave the file alone, because the writer's thread may still be using it.
        if (Interrupts.await(thread::join)) {
            finish();
            file.close();
        }
    }

    void finish() {
        while (fillPending()) {
            flush();
            if (failure.isPresent()) {
                lostAtClose += pending.size() + take(Integer.MAX_VALUE).size();
                return;
            }
        }
    }
}
