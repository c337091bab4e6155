package io.weir.stats;

import io.weir.model.AccessLog;
import java.util.Optional;

/** Owns the consumers of a node's flow events: the event stream, the target latencies and the optional access log. */
public final class FlowStatistics implements AutoCloseable {

    private final Latencies latencies = new Latencies();
    private final FlowStream stream;
    private final FailureLog failures;
    private AccessLog settings = AccessLog.DEFAULT;
    private volatile Optional<AccessLogWriter> writer = Optional.empty();

    /** @param source the event source, which is closed with this object */
    public FlowStatistics(
            EventSource source, IndexLookup names, FailureLog failures, Optional<FlowStream.Observer> observer) {
        this.failures = failures;
        this.stream = new FlowStream(source, names, latencies::add, observer);
    }

    /** Starts processing events. Set up the proxy names and the access log before calling this. */
    public void start() {
        stream.start();
        failures.start();
    }

    public synchronized void configureAccessLog(AccessLog next) {
        if (next.equals(settings)) {
            return;
        }
        if (!next.enabled()) {
            writer.ifPresent(AccessLogWriter::close);
            writer = Optional.empty();
        } else if (writer.isPresent()) {
            writer = Optional.of(writer.get().replace(stream, next));
        } else {
            writer = Optional.of(AccessLogWriter.start(stream, failures, next));
        }
        settings = next;
    }

    /** Reports why access log lines are being lost. This call does not block, even if the disk hangs. */
    public Optional<String> accessLogProblem() {
        return writer.flatMap(log -> log.problem(System.nanoTime()));
    }

    /** Reopens the access log after an external rotation. This is optional, as the writer also detects rotations. */
    public synchronized void reopenAccessLog() {
        writer.ifPresent(AccessLogWriter::reopen);
    }

    public FlowStream stream() {
        return stream;
    }

    public Latencies latencies() {
        return latencies;
    }

    @Override
    public synchronized void close() {
        stream.close(); // close the stream before the writer, so that the last events are still logged
        writer.ifPresent(AccessLogWriter::close);
    }
}
