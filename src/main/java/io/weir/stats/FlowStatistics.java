package io.weir.stats;

import io.weir.model.AccessLog;
import io.weir.stats.AccessLogWriter.AccessLogLoss;
import java.util.Optional;

/** Owns the consumers of a node's flow events: the event stream, the target latencies and the optional access log. */
public final class FlowStatistics implements AutoCloseable {

    private final Latencies latencies = new Latencies();
    private final FlowStream stream;
    private final FailureLog failures;
    private AccessLog settings = AccessLog.DEFAULT;
    private volatile Logging logging = new Logging(Optional.empty(), 0);

    /** @param lostEarlier the number of lines that were lost before the access log's settings last changed */
    private record Logging(Optional<AccessLogWriter> writer, long lostEarlier) {}

    /** @param source the event source, which is closed with this object */
    public FlowStatistics(
            EventSource source, IndexLookup names, FailureLog failures, Optional<FlowStream.Observer> observer) {
        this.failures = failures;
        this.stream = new FlowStream(source, names, latencies::add, observer);
    }

    /** Starts processing events at once. The caller must already have set up the proxy names and the access log. */
    public void start() {
        stream.start();
        failures.start();
    }

    public synchronized void accessLog(AccessLog wanted) {
        if (wanted.equals(settings)) {
            return;
        }
        logging.writer().ifPresent(AccessLogWriter::close);
        logging = new Logging(
                wanted.enabled() ? Optional.of(AccessLogWriter.start(stream, failures, wanted)) : Optional.empty(),
                accessLogLoss().lines());
        settings = wanted;
    }

    /** Reports lost access log lines. This call does not block, even if the disk hangs. */
    public AccessLogLoss accessLogLoss() {
        Logging present = logging;
        AccessLogLoss loss =
                present.writer().map(writer -> writer.loss(System.nanoTime())).orElse(AccessLogLoss.NONE);
        return new AccessLogLoss(present.lostEarlier() + loss.lines(), loss.reason());
    }

    /** Reopens the access log after an external rotation. This is optional, as the writer also detects rotations. */
    public synchronized void reopenAccessLog() {
        logging.writer().ifPresent(AccessLogWriter::reopen);
    }

    public FlowStream stream() {
        return stream;
    }

    public Latencies latencies() {
        return latencies;
    }

    @Override
    public synchronized void close() {
        logging.writer().ifPresent(AccessLogWriter::close);
        stream.close();
    }
}
