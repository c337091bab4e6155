package io.weir.flow;

import io.weir.model.Interrupts;
import io.weir.model.IpAddress;
import io.weir.model.LogPause;
import io.weir.model.NodeId;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs flow replication on its own thread, which reads from two bounded queues. If the queue of flow events overflows,
 * all flows are sent to the peers again. If the queue of received frames is full, the link's reader thread blocks.
 */
public final class ReplicationThread implements Replication, FlowListener, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ReplicationThread.class);

    /**
     * The queue holds about one second of flow events at 16,000 connections/s, with several events per connection. It
     * takes up to 10 MB when full.
     */
    private static final int EVENT_QUEUE_CAPACITY = 65_536;

    private static final int FRAME_QUEUE_CAPACITY = 64;

    /**
     * How many received frames are handled between batches of local flow events, so that neither queue starves. During
     * the initial sync, these frames share one ACK.
     */
    private static final int FRAMES_PER_ITERATION = 4;

    private static final long PUBLISH_NANOS = 200_000_000L;

    private final FlowExchange exchange;
    private final BlockingQueue<LongConsumer> events = new ArrayBlockingQueue<>(EVENT_QUEUE_CAPACITY);
    private final BlockingQueue<LongConsumer> frames = new ArrayBlockingQueue<>(FRAME_QUEUE_CAPACITY);
    private final Queue<LongConsumer> commands = new ConcurrentLinkedQueue<>();
    private final List<LongConsumer> batch = new ArrayList<>();
    private final Thread thread;
    private volatile boolean waiting;
    private volatile boolean overflowed;
    private volatile boolean closed;
    private volatile ReplicationStatus status = ReplicationStatus.NONE;
    private volatile long progress;
    private volatile Set<NodeId> incomplete = Set.of();
    private long publishedAt;
    private final LogPause warnings = new LogPause(Duration.ofSeconds(10), System::nanoTime);

    private ReplicationThread(NodeId self, OwnFlows own, Replicas replicas, Duration digestPeriod) {
        long now = System.nanoTime();
        this.exchange = new FlowExchange(self, own, replicas, new SecureRandom(), digestPeriod.toNanos(), now);
        this.thread = Thread.ofPlatform().daemon().name("weir-replication").unstarted(this::run);
    }

    /** @param digestPeriod how often a checksum of all flows is sent to each peer ({@code :push-pull-interval-ms}) */
    public static ReplicationThread start(NodeId self, OwnFlows own, Replicas replicas, Duration digestPeriod) {
        ReplicationThread replication = new ReplicationThread(self, own, replicas, digestPeriod);
        replication.thread.start();
        return replication;
    }

    /** The status may be up to 200 ms old. */
    public ReplicationStatus status() {
        return status;
    }

    /**
     * Waits until this node has the flows of all connected peers, or until the limit has passed. Returns whether it
     * had to wait.
     */
    public synchronized boolean waitIfSyncing(Duration limit) throws InterruptedException {
        if (status.inSync()) {
            return false;
        }
        long deadline = System.nanoTime() + limit.toNanos();
        while (!status.inSync() && deadline - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
        }
        return true;
    }

    private synchronized void publish(ReplicationStatus latest) {
        status = latest;
        if (latest.inSync()) {
            notifyAll();
        }
    }

    /** A progress counter for the initial sync. It increases while any peer is preparing or sending its flows. */
    public long progress() {
        return progress;
    }

    @Override
    public void opened(FlowRecord flow, long eventTime) {
        queueEvent(now -> exchange.owners.onChange(true, flow, eventTime, now));
    }

    @Override
    public void closeFlagsChanged(FlowRecord flow, long eventTime) {
        queueEvent(now -> exchange.owners.closeFlagsChanged(flow, eventTime, now));
    }

    @Override
    public void closed(FlowRecord flow, long eventTime) {
        queueEvent(now -> exchange.onClosed(flow, eventTime, now));
    }

    private void queueEvent(LongConsumer event) {
        if (!events.offer(event)) {
            overflowed = true;
        }
        wake();
    }

    @Override
    public void up(PeerLink link) {
        enqueue(now -> exchange.onLinkUp(link, now));
    }

    @Override
    public void down(NodeId peer) {
        enqueue(_ -> exchange.onLinkDown(peer));
    }

    @Override
    public void left(NodeId peer) {
        enqueue(now -> exchange.onPeerLeft(peer, now));
    }

    @Override
    public void dead(NodeId peer, Set<NodeId> survivors) {
        Set<NodeId> alive = Set.copyOf(survivors);
        enqueue(now -> exchange.onPeerDead(peer, alive, now));
    }

    /** Reports this host's addresses, in order to detect VIP moves. Call this at startup and after each change. */
    public void addresses(Set<IpAddress> current) {
        enqueue(now -> exchange.vipMoves.update(current, now));
    }

    /** Reports that the {@code :address-hook} program has routed these addresses to this host. */
    public void routed(Set<IpAddress> moved) {
        enqueue(now -> exchange.vipMoves.routed(moved, now));
    }

    /** Reports that this node's configuration has changed. */
    public void configured() {
        enqueue(_ -> exchange.onConfigured());
    }

    /**
     * Compares checksums with all peers now. The future completes when the comparison has started. From then on, {@link
     * #status} shows each peer as out of sync until that peer has answered.
     */
    public CompletableFuture<Void> compareNow() {
        CompletableFuture<Void> started = new CompletableFuture<>();
        enqueue(now -> {
            exchange.compareNow(now);
            publish(exchange.status(now));
            started.complete(null);
        });
        return started;
    }

    /** Returns the connected peers whose flows are not yet fully replicated to this node. */
    public Set<NodeId> incomplete() {
        return incomplete;
    }

    /**
     * Counts the flows that are not sent to a peer because the peer's Weir version does not support them. The result is
     * empty until this node has finished its initial sync to that peer.
     */
    public CompletableFuture<Optional<Long>> unsupportedFlows(NodeId peer) {
        CompletableFuture<Optional<Long>> result = new CompletableFuture<>();
        enqueue(_ -> result.complete(exchange.unsupportedFlows(peer)));
        return result;
    }

    private void enqueue(LongConsumer command) {
        commands.add(command);
        wake();
    }

    @Override
    public void frame(NodeId peer, byte[] frame) {
        LongConsumer handler = now -> exchange.onFrame(peer, frame, now);
        Interrupts.await(() -> {
            while (!closed && !frames.offer(handler, 100, TimeUnit.MILLISECONDS)) {
                wake();
            }
        });
        wake();
    }

    private void wake() {
        if (waiting) {
            LockSupport.unpark(thread);
        }
    }

    private void run() {
        while (!closed) {
            try {
                runOnce();
                awaitWork();
            } catch (RuntimeException failure) {
                recover(failure);
            }
        }
        exchange.close();
    }

    private void runOnce() {
        boolean changed = false;
        for (LongConsumer next = commands.poll(); next != null; next = commands.poll()) {
            next.accept(System.nanoTime());
            changed = true;
        }
        events.drainTo(batch);
        batch.forEach(event -> event.accept(System.nanoTime()));
        batch.clear();
        if (overflowed) {
            overflowed = false;
            exchange.onEventsLost(System.nanoTime());
        }
        for (int i = 0; i < FRAMES_PER_ITERATION; i++) {
            LongConsumer handler = frames.poll();
            if (handler != null) {
                handler.accept(System.nanoTime());
            }
        }
        long now = System.nanoTime();
        exchange.tick(now);
        if (changed || exchange.isInSync() != status.inSync() || now - publishedAt >= PUBLISH_NANOS) {
            publishedAt = now;
            progress = exchange.progress();
            incomplete = exchange.incompletePeers();
            publish(exchange.status(now));
        }
    }

    private void awaitWork() {
        waiting = true;
        if (!closed && commands.isEmpty() && events.isEmpty() && frames.isEmpty()) {
            long now = System.nanoTime();
            LockSupport.parkNanos(Math.max(exchange.nextTickAt(now) - now, 0));
        }
        waiting = false;
    }

    /** Schedules all flows to be sent again after an unexpected error, because the peers' copies may be wrong. */
    private void recover(RuntimeException failure) {
        warnings.write(_ -> LOG.warn("replication of flows: {}; resending all flows", failure.toString(), failure));
        batch.clear();
        overflowed = true;
        LockSupport.parkNanos(PUBLISH_NANOS); // avoids a busy loop if the error repeats
    }

    /** Stops the replication thread. The replicas of the peers' flows stay in the kernel. */
    @Override
    public void close() {
        closed = true;
        LockSupport.unpark(thread);
        Interrupts.await(thread::join);
    }
}
