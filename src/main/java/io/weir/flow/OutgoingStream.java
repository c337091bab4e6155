package io.weir.flow;

import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;
import java.util.concurrent.TimeUnit;

/**
 * Replicates this node's flows to one peer. Times are in nanoseconds, and no method blocks. The states are:
 * <ul>
 * <li>HELLO_SENT: waits for the peer to acknowledge the HELLO frame.
 * <li>WAITING: waits for the next scan of the flow table.
 * <li>SYNCING: sends every flow that the scan finds, and then becomes LIVE.
 * <li>LIVE: sends flow events, such as opens and closes.
 * <li>REPAIRING: resends the hash buckets in which the peer found a checksum mismatch, and then returns to LIVE.
 * </ul>
 *
 * <p>The stream restarts from HELLO_SENT if the send queue is full, a flow event was lost, or the peer asks for it.
 *
 * <p>Events are sent during scans too. Both use the same queue, so old scan data cannot overtake a newer event.
 */
final class OutgoingStream {

    /** This limit allows about 100,000 unacknowledged flow events. */
    static final int MAX_UNACKNOWLEDGED_BYTES = 2 << 20;

    /**
     * The send window for bulk transfers, in frames. The peer acknowledges up to four frames at once, so a smaller
     * window would stall the sender. A larger one would delay live updates.
     */
    private static final int WINDOW = 8;

    static final long LINGER_NANOS = 2_000_000;

    /**
     * How long a partly filled frame waits for more flows during a table scan. Scans are not urgent, and full frames
     * are cheaper.
     */
    private static final long SCAN_LINGER_NANOS = 100_000_000;

    private static final long HELLO_RETRY_NANOS = 1_000_000_000;

    enum State {
        HELLO_SENT,
        WAITING,
        SYNCING,
        LIVE,
        REPAIRING
    }

    final PeerLink link;
    private final OwnFlowIndex.View own;
    private final long tableId;
    private final LagHistogram lags;
    private final long digestNanos;

    private State state = State.HELLO_SENT;
    private int stream;
    private int number;
    private final ChangesWriter batch = new ChangesWriter();
    private long batchSince;
    private int batchEvents;
    private long batchOldest;

    /** Frames that the link has not accepted yet. */
    private final Deque<byte[]> queue = new ArrayDeque<>();

    private final Deque<SentFrame> inFlight = new ArrayDeque<>();

    /** The sequence number of the frame that ended the initial sync. */
    private int syncEnd;

    private BitSet requested = new BitSet();
    private long ackedOpens;
    private long lastHello;
    private long lastDigest;

    /**
     * @param events the number of open and close events in the frame; flows from a table scan do not count
     * @param oldest the time of the earliest of those events
     */
    private record SentFrame(int number, int bytes, int events, long oldest, long opens) {}

    int inFlightBytes;
    long bytesSent;
    long restarts;

    /**
     * @param tableId the id of this node's flow table
     * @param stream the first stream id; it must be new, so that late answers to earlier streams can be ignored
     * @param digestNanos the interval at which a checksum of all flows is sent
     */
    OutgoingStream(
            PeerLink link, OwnFlowIndex own, long tableId, LagHistogram lags, int stream, long digestNanos, long now) {
        this.link = link;
        this.own = new OwnFlowIndex.View(own, link.newestKind());
        this.tableId = tableId;
        this.lags = lags;
        this.stream = stream;
        this.digestNanos = digestNanos;
        sendHello(now);
    }

    /** Whether all flows have been sent to the peer, even if some are not acknowledged yet. */
    boolean hasSentAll() {
        return state == State.LIVE || state == State.REPAIRING;
    }

    boolean isSyncAcknowledged() {
        return hasSentAll() && (inFlight.isEmpty() || inFlight.getFirst().number() - syncEnd > 0);
    }

    long unsupportedFlows() {
        return own.omittedCount();
    }

    /** Returns how many of our flows the peer may be missing. */
    long unacknowledged() {
        return own.omittedCount() + (inFlight.isEmpty() && batch.isEmpty() ? 0 : own.opens() - ackedOpens);
    }

    /** @param eventAt the time at which the data path reported the change */
    void sendChange(boolean open, FlowRecord flow, long eventAt, long now) {
        if (state == State.HELLO_SENT || state == State.WAITING || !own.includes(flow)) {
            return;
        }
        // Add the event's queueing delay to the flow's age and idle time. The delay grows while this process is busy or
        // paused, and the peer cannot measure it.
        long waitMs = TimeUnit.NANOSECONDS.toMillis(now - eventAt);
        if (add(open, waitMs < TransitDelay.NEGLIGIBLE_MILLIS ? flow : flow.olderBy(waitMs, waitMs), now)) {
            batchOldest = batchEvents == 0 ? eventAt : Math.min(batchOldest, eventAt);
            batchEvents++;
        }
    }

    /** Returns false if the send queue overflowed and the stream was restarted. */
    private boolean add(boolean open, FlowRecord original, long now) {
        FlowRecord flow = original.closeFlags().isEmpty() || link.readsCloseFlags()
                ? original
                : original.withCloseFlags(CloseFlags.NONE);
        if (batch.isEmpty()) {
            batchSince = now;
        }
        // Start a new frame if the current one is full or its timestamp is stale.
        // All flows in a frame share one timestamp, so a flow added much later would look too old to the peer.
        if (now - batchSince <= SCAN_LINGER_NANOS && batch.add(open, flow)) {
            return true;
        }
        flush(now);
        batchSince = now;
        return state != State.HELLO_SENT && batch.add(open, flow);
    }

    void resend(BitSet buckets) {
        if (hasSentAll()) {
            requested.or(buckets);
        }
    }

    BitSet requestedBuckets() {
        return switch (state) {
            case WAITING -> OwnFlowIndex.ALL;
            case LIVE -> requested;
            default -> new BitSet();
        };
    }

    /** @param buckets the hash buckets to send, which must include {@link #requestedBuckets} */
    void beginScan(BitSet buckets, long now) {
        requested = new BitSet();
        flush(now);
        enqueue(new FlowFrame.Begin(head(now), buckets), now);
        // Check the state again, because enqueue() restarts the stream if the queue overflows.
        if (state != State.HELLO_SENT) {
            state = state == State.WAITING ? State.SYNCING : State.REPAIRING;
        }
    }

    boolean isSyncing() {
        return state == State.SYNCING || state == State.REPAIRING;
    }

    boolean hasCapacity() {
        return queue.isEmpty() && inFlight.size() < WINDOW;
    }

    void onScanned(FlowRecord[] flows, long now) {
        for (int i = 0; i < flows.length && isSyncing(); i++) {
            if (own.includes(flows[i])) {
                add(true, flows[i], now);
            }
        }
    }

    void endScan(long now) {
        flush(now);
        enqueue(new FlowFrame.End(head(now), own.digest()), now);
        if (state == State.SYNCING) {
            syncEnd = number;
        }
        if (isSyncing()) {
            state = State.LIVE;
            lastDigest = now;
        }
    }

    void tick(long now) {
        if (state == State.HELLO_SENT && now - lastHello >= HELLO_RETRY_NANOS && queue.isEmpty()) {
            sendHello(now);
        }
        // Tell the peer that our flows are still coming, by repeating HELLO until the table scan starts. Otherwise the
        // peer would stop waiting, and declare itself ready for a failover without our flows.
        if (state == State.WAITING && now - lastHello >= HELLO_RETRY_NANOS && inFlight.isEmpty()) {
            enqueueHello(now);
        }
        if (state == State.LIVE && now - lastDigest >= digestNanos) {
            sendDigest(now);
        }
        // As in Nagle's algorithm, send events at once if all frames are acknowledged, and batch them otherwise.
        if (!batch.isEmpty() && (batchEvents > 0 && inFlight.isEmpty() || now - batchSince >= linger())) {
            flush(now);
        }
        send();
    }

    private long linger() {
        return batchEvents > 0 ? LINGER_NANOS : SCAN_LINGER_NANOS;
    }

    void sendDigest(long now) {
        if (state == State.LIVE) {
            lastDigest = now;
            flush(now);
            enqueue(new FlowFrame.Sum(head(now), own.digest()), now);
        }
    }

    /** Returns the time at which {@link #tick} must run next, unless an event arrives earlier. */
    long nextTickAt(long now) {
        if (!batch.isEmpty()) {
            return batchSince + linger();
        }
        return switch (state) {
            case HELLO_SENT -> lastHello + HELLO_RETRY_NANOS;
            case LIVE -> lastDigest + digestNanos;
            default -> now + digestNanos;
        };
    }

    void receive(FlowFrame.Reply reply, long now) {
        if (reply.stream() != stream) {
            return; // the answer belongs to an earlier stream
        }
        switch (reply) {
            case FlowFrame.Ack ack -> onAck(ack.number(), now);
            case FlowFrame.SumsRequest _ -> {
                if (state == State.LIVE) {
                    flush(now);
                    enqueue(new FlowFrame.BucketSums(head(now), own.counts(), own.sums()), now);
                }
            }
            case FlowFrame.ResendRequest request -> resend(request.buckets());
            case FlowFrame.RestartRequest _ -> restart(now);
        }
    }

    private void onAck(int upTo, long now) {
        while (!inFlight.isEmpty() && inFlight.peek().number() - upTo <= 0) {
            SentFrame sent = inFlight.remove();
            inFlightBytes -= sent.bytes();
            ackedOpens = sent.opens();
            if (sent.events() > 0) {
                lags.add(now - sent.oldest(), sent.events(), now);
            }
        }
        if (state == State.HELLO_SENT && inFlight.isEmpty()) {
            state = State.WAITING;
        }
    }

    /** Starts a new stream and resends all flows. Called whenever the peer's copy of the flows may be wrong. */
    void restart(long now) {
        restarts++;
        sendHello(now);
    }

    void close() {
        state = State.HELLO_SENT;
        number = 0;
        batch.clear();
        batchEvents = 0;
        queue.clear();
        inFlight.clear();
        inFlightBytes = 0;
        requested = new BitSet();
    }

    private void sendHello(long now) {
        close();
        stream++;
        enqueueHello(now);
    }

    private void enqueueHello(long now) {
        lastHello = now;
        enqueue(new FlowFrame.Hello(head(now), tableId, own.secret()), now);
    }

    private FlowFrame.Head head(long now) {
        return new FlowFrame.Head(stream, ++number, (int) (now / 1_000_000));
    }

    private void flush(long now) {
        if (!batch.isEmpty()) {
            int events = batchEvents;
            batchEvents = 0;
            enqueue(batch.finish(head(batchSince)), events, batchOldest, now);
        }
    }

    private void enqueue(FlowFrame frame, long now) {
        enqueue(FlowFrameWriter.write(frame), 0, 0, now);
    }

    private void enqueue(byte[] frame, int events, long oldest, long now) {
        if (inFlightBytes + frame.length > MAX_UNACKNOWLEDGED_BYTES) {
            restart(now);
            return;
        }
        queue.add(frame);
        inFlight.add(new SentFrame(number, frame.length, events, oldest, own.opens()));
        inFlightBytes += frame.length;
        send();
    }

    private void send() {
        while (!queue.isEmpty() && link.offer(queue.peek())) {
            bytesSent += queue.remove().length;
        }
    }
}
