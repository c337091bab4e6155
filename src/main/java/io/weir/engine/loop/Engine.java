package io.weir.engine.loop;

import io.weir.engine.DataplaneException;
import io.weir.engine.Downtime;
import io.weir.engine.Notice;
import io.weir.engine.RefusedException;
import io.weir.engine.RouteChange;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event.Command;
import io.weir.engine.facts.Event.Fact;
import io.weir.engine.facts.State;
import io.weir.engine.image.ActiveFlows;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.TargetCounters;
import io.weir.model.Interrupts;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/**
 * Runs the one thread that owns the load balancer's state. The thread takes events from a queue, passes them to {@link
 * Reconciliation} and publishes a {@link Snapshot}. All other threads only send events. Tests call {@link #runOnce}
 * instead of starting the thread.
 *
 * <p>The engine writes nothing to the kernel until it knows the configuration and the interfaces. Until then, the data
 * path that an earlier process installed keeps forwarding.
 */
public final class Engine implements AutoCloseable {

    private static final long MAX_WAIT_MS = 1_000;

    private final LongSupplier clock;
    private final Mailbox mailbox = new Mailbox();
    private final SnapshotPublisher publisher;

    /** Only the engine's thread may call this object's methods. */
    private final Reconciliation reconciliation;

    private volatile boolean closed;
    private volatile long lastRunMs;
    private final Thread thread =
            Thread.ofPlatform().name("weir-engine").daemon().unstarted(() -> Interrupts.await(this::run));

    /** The clock must be monotonic and count milliseconds. */
    public Engine(
            Dataplane dataplane, ActiveFlows activeFlows, TargetCounters counters, LongSupplier clock, Outbox outbox) {
        this.publisher = new SnapshotPublisher(new Downtimes(clock));
        this.reconciliation = new Reconciliation(dataplane, activeFlows, counters, publisher, outbox);
        this.clock = clock;
    }

    public Engine(Dataplane dataplane, ActiveFlows activeFlows, TargetCounters counters, Outbox outbox) {
        this(dataplane, activeFlows, counters, () -> System.nanoTime() / 1_000_000, outbox);
    }

    /**
     * Queues a command. The future completes when the change is installed.
     *
     * <p>If the future fails with a {@link RefusedException}, nothing has changed. If it fails with a {@link
     * DataplaneException}, the engine keeps trying to update the data path.
     */
    public CompletableFuture<Snapshot> submit(Command command) {
        return mailbox.put(command);
    }

    /**
     * Asks for one extra snapshot, which the engine publishes after filling the BPF maps and before the next attach. An
     * attach can wait a long time for the kernel's verifier. Commands and events stay queued during that wait.
     *
     * @return completes when the snapshot is published. To withdraw the request, the caller completes the future itself
     */
    public CompletableFuture<Void> publishBeforeNextAttach() {
        CompletableFuture<Void> published = new CompletableFuture<>();
        reconciliation.snapshotBeforeAttach = published;
        return published;
    }

    /** Queues an observation, such as a health check result. Never blocks or fails. */
    public void report(Fact fact) {
        mailbox.put(fact);
    }

    public Snapshot snapshot() {
        return publisher.latest();
    }

    public Downtime downtime(ProxyTarget target) {
        return publisher.downtimes.of(target);
    }

    /** Returns the immutable internal state from which the latest snapshot was made. */
    public State state() {
        return publisher.latestState();
    }

    /**
     * Waits for a snapshot newer than the given generation. Returns the latest snapshot, even if the wait times out or
     * the engine is closed.
     */
    public Snapshot awaitAfter(long generation, Duration timeout) throws InterruptedException {
        return publisher.awaitAfter(generation, timeout);
    }

    public boolean isClosed() {
        return closed;
    }

    /** Returns the engine's time in milliseconds. Snapshots use the same clock. */
    public long now() {
        return clock.getAsLong();
    }

    /** When the loop last finished an iteration, in milliseconds of the engine's clock. */
    public long lastRunMs() {
        return lastRunMs;
    }

    /** Publishes another component's notice, for example that a VIP or a cluster member has changed. */
    public void publish(Notice notice) {
        publisher.notices.tell(notice);
    }

    public Subscription<Notice> subscribe(int capacity) {
        return publisher.notices.subscribe(capacity);
    }

    public <K extends Notice> Subscription<K> subscribe(int capacity, Class<K> kind) {
        return publisher.notices.subscribe(capacity, kind);
    }

    /** Subscribes to route changes. All changes of one snapshot arrive as one list. */
    public Subscription<List<RouteChange>> subscribeRoutes(int capacity) {
        return publisher.routes.subscribe(capacity);
    }

    public synchronized Engine start() {
        if (thread.getState() == Thread.State.NEW && !closed) {
            thread.start();
        }
        return this;
    }

    private void run() throws InterruptedException {
        while (!closed) {
            long now = clock.getAsLong();
            long waitMs = Math.clamp(Math.max(reconciliation.nextAt(), now) - now, 1, MAX_WAIT_MS);
            mailbox.await(waitMs, reconciliation.isReady());
            runOnce(clock.getAsLong());
        }
    }

    /** Handles queued events and due timers at {@code now}, in milliseconds. Returns the number of events. */
    public int runOnce(long now) {
        long generation = publisher.latest().generation();
        int handled = reconciliation.runOnce(mailbox, now);
        lastRunMs = now;
        if (publisher.latest().generation() != generation) {
            // Wake the threads in awaitAfter() last, so that the callers of submit() get their results first.
            publisher.wake();
        }
        return handled;
    }

    /** Stops the loop and refuses queued commands. The data path keeps forwarding. */
    @Override
    public void close() {
        synchronized (this) { // keeps start() from starting the thread after the join below
            closed = true;
        }
        publisher.wake();
        mailbox.close();
        if (thread != Thread.currentThread()) {
            Interrupts.await(thread::join);
        }
    }
}
