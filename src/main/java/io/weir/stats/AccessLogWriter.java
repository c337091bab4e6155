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
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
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

    // Events that have left the subscriptions but are not written yet. They stay unformatted, because a reload may
    // change the format.
    private final List<FailureLog.Entry> pendingFailed = new ArrayList<>();
    private final Deque<Sourced<Closed>> pendingClosed = new ArrayDeque<>();

    private volatile Optional<String> failure = Optional.empty();
    private volatile boolean mustReopen;
    private volatile long lostAtClose;
    private long lostBefore;
    private long lastLossNanos;

    static AccessLogWriter start(FlowStream stream, FailureLog failureLog, AccessLog settings) {
        AccessLogWriter writer = create(
                stream.subscribeToCloses(bufferSize(settings)),
                failureLog.subscribe(FailureLog.MAX_PER_KIND),
                settings);
        writer.thread.start();
        return writer;
    }

    /** Stops this writer, and starts one with new settings. The new writer gets the lines that this one cannot write. */
    AccessLogWriter replace(FlowStream stream, AccessLog settings) {
        AccessLogWriter next =
                create(stream.resubscribeToCloses(closedFlows, bufferSize(settings)), failedAttempts, settings);
        if (stopThread()) {
            writeRemaining();
            file.close();
            next.pendingFailed.addAll(pendingFailed);
            // Without a limit, each reload during a disk failure would keep one more full buffer.
            while (!pendingClosed.isEmpty() && next.pendingClosed.size() < MAX_BUFFERED + BATCH_LINES) {
                next.pendingClosed.add(pendingClosed.remove());
            }
            reportDiscarded(pendingClosed.size());
        }
        next.thread.start();
        return next;
    }

    private static int bufferSize(AccessLog settings) {
        if (settings.bufferSize() > MAX_BUFFERED) {
            LOG.warn(
                    "access log {}: only {} lines can be buffered, not the {} of :buffer-size; {}",
                    settings.path(),
                    MAX_BUFFERED,
                    settings.bufferSize(),
                    Heap.ADVICE);
        }
        return Math.min(settings.bufferSize(), MAX_BUFFERED);
    }

    private static AccessLogWriter create(
            Subscription<Sourced<Closed>> closedFlows,
            Subscription<FailureLog.Entry> failedAttempts,
            AccessLog settings) {
        LogFormat format = new LogFormat(settings.format(), ZoneId.systemDefault());
        return new AccessLogWriter(
                closedFlows,
                new RotatingFile(settings.path(), (long) settings.maxFileSizeMb() * MEGABYTE, settings.maxFiles()),
                format::closed,
                failedAttempts,
                format::failed,
                POLL_INTERVAL);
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

    private int pendingLines() {
        return pendingFailed.size() + pendingClosed.size();
    }

    private boolean fillPending() {
        if (pendingLines() == 0) {
            pendingFailed.addAll(failedAttempts.take(BATCH_LINES / 2));
            pendingClosed.addAll(closedFlows.take(BATCH_LINES - pendingFailed.size()));
        }
        return pendingLines() > 0;
    }

    void writeNext() throws InterruptedException {
        if (!fillPending()) {
            closedFlows.next(pollInterval).ifPresent(pendingClosed::add);
        }
        flush();
    }

    private void appendBatch() throws IOException {
        int closedCount = Math.min(pendingClosed.size(), BATCH_LINES);
        String lines = Stream.concat(
                        pendingFailed.stream().map(failedFormat),
                        pendingClosed.stream().limit(closedCount).map(format))
                .collect(Collectors.joining("\n", "", "\n"));
        file.append(lines.getBytes(StandardCharsets.US_ASCII));
        pendingFailed.clear();
        for (int i = 0; i < closedCount; i++) {
            pendingClosed.remove();
        }
    }

    private void flush() {
        try {
            if (mustReopen) {
                mustReopen = false;
                file.close();
            }
            file.closeIfReplaced();
            if (pendingLines() > 0) {
                appendBatch();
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
        if (stopThread()) {
            finish();
            file.close();
        }
    }

    /** Returns false if the wait was interrupted. The thread may then still use the file and the pending events. */
    private boolean stopThread() {
        stop.countDown(); // stop the writer with a latch, because an interrupt would close the file in mid-line
        return Interrupts.await(thread::join);
    }

    void finish() {
        pendingFailed.addAll(failedAttempts.take(Integer.MAX_VALUE));
        writeRemaining();
        reportDiscarded(pendingLines());
    }

    /** Writes the pending events and all buffered closed flows. After a write error, the rest stays pending. */
    private void writeRemaining() {
        pendingClosed.addAll(closedFlows.take(Integer.MAX_VALUE));
        while (pendingLines() > 0) {
            flush();
            if (failure.isPresent()) {
                return;
            }
        }
    }

    private void reportDiscarded(int lines) {
        lostAtClose += lines;
        if (failure.isPresent() && lostLines() > 0) {
            String lost = Plural.of(lostLines(), "line was", "lines were");
            LOG.warn("access log {}: the file is closed; {} lost in total", file.path(), lost);
        }
    }
}
