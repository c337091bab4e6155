package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.model.Feed;
import io.weir.model.Flow;
import io.weir.model.Interrupts;
import io.weir.model.Subscription;
import io.weir.model.TranslatedSource;
import io.weir.stats.FlowEvent.Closed;
import io.weir.stats.FlowEvent.Connection;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads connection events from the data path and passes them to subscribers. Wakeups are expensive, so events are read
 * in batches.
 */
public final class FlowStream implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(FlowStream.class);

    /**
     * The reader thread pauses this long, so that it handles many events per wakeup. Waking the thread costs 20 times
     * as much as writing one event to the ring buffer.
     */
    private static final long PAUSE_NANOS = 5_000_000L;

    /** Replaces {@link #PAUSE_NANOS} if flow replication is on, so that the peers get updates sooner. */
    private static final long SHORT_PAUSE_NANOS = 2_000_000L;

    /**
     * Poll at least this often. During an upgrade, the previous version's BPF programs still run and cannot wake this
     * thread.
     */
    private static final int MAX_WAIT_MS = 200;

    private static final int BATCH_SIZE = 4096;

    private final EventSource source;
    private final IndexLookup names;
    private final Consumer<FlowEvent> consumer;
    private final Observer observer;
    private final long pauseNanos;
    private final Feed<FlowEvent> events = new Feed<>();
    private final Feed<Sourced<FlowEvent>> sourced = new Feed<>();
    private final Feed<Sourced<Closed>> closes = new Feed<>();
    private final Feed<ProbeRequest> probes = new Feed<>();
    private final Thread thread;
    private volatile boolean closed;

    /** The callback for flow replication. It receives every event, in order, on the reader's thread. Must not block. */
    public interface Observer {

        void onEvent(FlowEvent event, RawEvent raw);

        /** Called when the data path sees a FIN or RST. The stream's subscribers do not receive this event. */
        default void onFlagsChanged(Connection connection, RawEvent raw, RawEvent.FlagsChanged change) {}
    }

    /**
     * @param source the event source, which is closed with the stream
     * @param consumer receives every event on the reader's thread; must not block
     */
    public FlowStream(
            EventSource source, IndexLookup names, Consumer<FlowEvent> consumer, Optional<Observer> observer) {
        this.source = source;
        this.names = names;
        this.consumer = consumer;
        this.observer = observer.orElse((_, _) -> {});
        this.pauseNanos = observer.isPresent() ? SHORT_PAUSE_NANOS : PAUSE_NANOS;
        this.thread = Thread.ofPlatform().daemon().name("weir-flow-events").unstarted(this::poll);
    }

    public FlowStream start() {
        thread.start();
        return this;
    }

    public Subscription<FlowEvent> subscribe(int capacity) {
        return events.subscribe(capacity);
    }

    public Subscription<Sourced<FlowEvent>> subscribeWithSources(int capacity) {
        return sourced.subscribe(capacity);
    }

    public Subscription<Sourced<Closed>> subscribeToCloses(int capacity) {
        return closes.subscribe(capacity);
    }

    /** Replaces a subscription with one of another capacity. Each event reaches exactly one of the two. */
    Subscription<Sourced<Closed>> resubscribeToCloses(Subscription<Sourced<Closed>> previous, int capacity) {
        synchronized (closes) {
            previous.close();
            return closes.subscribe(capacity);
        }
    }

    public Subscription<ProbeRequest> subscribeToProbes(int capacity) {
        return probes.subscribe(capacity);
    }

    private void poll() {
        while (!closed) {
            try {
                // Pause only after a partial batch; a full one means that more events are waiting.
                if (readBatch() < BATCH_SIZE) {
                    LockSupport.parkNanos(pauseNanos);
                    source.await(MAX_WAIT_MS);
                }
            } catch (RuntimeException e) {
                LOG.warn("flow events could not be read: {}", e.toString());
                LockSupport.parkNanos(pauseNanos);
            }
        }
    }

    private int readBatch() {
        // Read both clocks to convert the events' monotonic times to wall-clock times. Do this for every batch, because
        // the wall clock can jump.
        Instant now = Instant.now();
        long nanos = System.nanoTime();
        return source.read(event -> dispatch(event, now.plusNanos(event.nanos() - nanos)), BATCH_SIZE);
    }

    private void deliver(FlowEvent event, RawEvent raw) {
        try {
            observer.onEvent(event, raw);
            consumer.accept(event);
        } catch (RuntimeException e) {
            LOG.warn("an observer failed to handle a flow event: {}", e.toString());
        }
        events.tell(event);
        sourced.tell(new Sourced<>(event, raw.source()));
        if (event instanceof Closed closing) {
            synchronized (closes) {
                closes.tell(new Sourced<>(closing, raw.source()));
            }
        }
    }

    private void dispatch(RawEvent event, Instant time) {
        Connection connection = new Connection(
                event.protocol(),
                event.client(),
                event.vip(),
                names.proxy(event.proxy()),
                names.target(event.target()),
                event.splice());
        switch (event.change()) {
            case RawEvent.Opening(var handshake, var promoted, var age) ->
                deliver(new FlowEvent.Opened(time, connection, handshake, promoted, age), event);
            case RawEvent.End(var duration, var idle, var totals, var ending, var _) ->
                deliver(new Closed(time.minus(idle), connection, duration, totals, ending), event);
            case RawEvent.FlagsChanged change -> observer.onFlagsChanged(connection, event, change);
            case RawEvent.ProbeDue due -> {
                Flow.Peer from = event.source().map(TranslatedSource::peer).orElse(event.client());
                var target = connection.place().filter(_ -> event.directReturn().isEmpty());
                probes.tell(new KnownConnection(event.client(), event.vip(), from, target, due.isDeleted()));
            }
            case RawEvent.UnknownReply _ -> probes.tell(new UnknownConnection(event.client(), event.vip()));
        }
    }

    @Override
    public void close() {
        closed = true;
        source.cancelAwait();
        if (Interrupts.await(thread::join)) { // close the source only if the reader thread has stopped using it
            source.close();
        }
    }

    /** The data path's request to send TCP probes on a connection. */
    public sealed interface ProbeRequest {}

    /** A connection that has no flow, so its VIP is unknown; see {@code bpf/unknown_reply.h}. */
    public record UnknownConnection(Flow.Peer client, Flow.Peer target) implements ProbeRequest {}

    /**
     * A connection that has a flow; see {@code bpf/flow/probe.h}.
     *
     * @param source the client as the target sees it
     * @param target empty if the target is unknown or the connection uses direct server return
     * @param isDeleted true if this node has deleted the connection and must reset both ends. Weir learns the sequence
     *     numbers for the RSTs from the keepalive replies
     */
    public record KnownConnection(
            Flow.Peer client, Flow.Peer vip, Flow.Peer source, Optional<Endpoint> target, boolean isDeleted)
            implements ProbeRequest {}
}
