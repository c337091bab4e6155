package io.weir.flow;

import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;

/**
 * Sends this node's flows to one peer. Time is an argument, in nanoseconds; no method blocks.
 *
 * <pre>
 * HELLO_SENT  ── HELLO acknowledged ──▶ WAITING ── a walk begins ──▶ SYNCING ── the walk ends ──▶ LIVE
 * LIVE        ── a walk begins, and the peer has requested buckets ──▶ REPAIRING ── the walk ends ──▶ LIVE
 * any         ── the queue is full, an event was lost, or the peer requests it ──▶ HELLO_SENT, in a new stream
 * </pre>
 *
 * From SYNCING on, every change is sent in the order of the events. A flow may be sent by the walk and as a change. The
 * last one is right, because each slice of the walk shows the table before the changes that follow it.
 */
final class OutgoingStream {

    /** The limit for queued and unacknowledged bytes: ten seconds of changes at 10,000 per second. */
    static final int MOST_BYTES = 2 << 20;

    /** The table walk pauses at this many unacknowledged frames, so that live changes are not delayed behind it. */
    private static final int WINDOW = 4;

    static final long LINGER_NANOS = 2_000_000;

    /**
     * How long flows from a table walk may wait for a frame to fill. They are not urgent, and full frames are cheaper.
     */
    private static final long WALK_LINGER_NANOS = 100_000_000;

    private static final long HELLO_RETRY_NANOS = 1_000_000_000;

    enum State {
        HELLO_SENT,
        WAITING,
        SYNCING,
        LIVE,
        REPAIRING
    }

    private final PeerLink link;
    private final OwnFlowIndex.View own;
    private final long table;
    private final LagHistogram lags;
    private final long sumNanos;

    private State state = State.HELLO_SENT;
    private int stream;
    private int number;
    private final ChangesWriter batch = new ChangesWriter();
    private long batchSince;
    private int batchEvents;
    private long batchOldest;

    /** Frames that the link has not accepted yet. */
    private final Deque<byte[]> queue = new ArrayDeque<>();

    /** Frames that the peer has not acknowledged yet. */
    private final Deque<Sent> underway = new ArrayDeque<>();

    /** The number of the frame that ended the initial sync. */
    private int syncEnd;

    private int underwayBytes;
    private BitSet walkedBuckets = new BitSet();
    private BitSet requested = new BitSet();
    private long openingsAcknowledged;
    private long lastHello;
    private long lastSum;
    private final Counts counts = new Counts();

    /**
     * @param events the number of open and close events in the frame, not counting flows from a walk
     * @param oldest the time of the first of these events
     */
    private record Sent(int number, int bytes, int events, long oldest, long openings) {}

    /** The stream's counters since the link came up. */
    static final class Counts {

        long bytes;
        long restarts;
    }

    /**
     * @param table see {@link OwnFlows#table}
     * @param stream the first stream number. It must be new to the peer, so that late answers to an earlier stream are
     *     recognized
     * @param sumNanos the interval between two digests
     */
    OutgoingStream(
            PeerLink link, OwnFlowIndex own, long table, LagHistogram lags, int stream, long sumNanos, long now) {
        this.link = link;
        this.own = own.viewOf(link);
        this.table = table;
        this.lags = lags;
        this.stream = stream;
        this.sumNanos = sumNanos;
        sendHello(now);
    }

    Counts counts() {
        return counts;
    }

    FlowKind holds() {
        return link.holds();
    }

    int underwayBytes() {
        return underwayBytes;
    }

    /** Whether all flows have been sent; some may not be acknowledged yet. */
    boolean hasSentAll() {
        return state == State.LIVE || state == State.REPAIRING;
    }

    /** Whether the peer has acknowledged the whole initial sync, and so has stored its flows. */
    boolean isSyncAcknowledged() {
        return hasSentAll() && (underway.isEmpty() || underway.getFirst().number() - syncEnd > 0);
    }

    /** The number of flows whose kind this peer does not support. */
    long unheld() {
        return own.hidden();
    }

    /** The number of opened flows that this peer has not acknowledged, plus those that it does not support. */
    long unacknowledged() {
        return own.hidden() + (underway.isEmpty() && batch.isEmpty() ? 0 : own.openings() - openingsAcknowledged);
    }

    /** @param at the time of the event */
    void change(boolean open, FlowRecord flow, long at, long now) {
        if (state == State.HELLO_SENT || state == State.WAITING || !own.shows(flow)) {
            return;
        }
        if (add(open, flow, now)) {
            batchOldest = batchEvents == 0 ? at : Math.min(batchOldest, at);
            batchEvents++;
        }
    }

    /** Sends the new close flags of a flow that the peer has already. */
    void closeFlagsChanged(FlowRecord flow, long at, long now) {
        if (link.readsCloseFlags()) {
            change(true, flow, at, now);
        }
    }

    /** Adds a change to the batch. Returns false if the stream was restarted instead. */
    private boolean add(boolean open, FlowRecord whole, long now) {
        FlowRecord flow = link.readsCloseFlags() ? whole : whole.withCloseFlags(CloseFlags.NONE);
        if (batch.isEmpty()) {
            batchSince = now;
        }
        if (batch.add(open, flow)) {
            return true;
        }
        flush(now);
        batchSince = now;
        return state != State.HELLO_SENT && batch.add(open, flow);
    }

    /** Schedules these buckets to be sent again. */
    void resend(BitSet buckets) {
        if (hasSentAll()) {
            requested.or(buckets);
        }
    }

    /** The buckets that the next walk must send to this peer. */
    BitSet requestedBuckets() {
        return switch (state) {
            case WAITING -> OwnFlowIndex.ALL;
            case LIVE -> requested;
            default -> new BitSet();
        };
    }

    /** Starts sending the requested buckets, with a walk that begins now. */
    void begin(long now) {
        walkedBuckets = requestedBuckets();
        requested = new BitSet();
        flush(now);
        enqueue(new FlowFrame.Begin(head(now), walkedBuckets), now);
        // The frame may have exceeded MOST_BYTES and restarted the stream.
        if (state != State.HELLO_SENT) {
            state = state == State.WAITING ? State.SYNCING : State.REPAIRING;
        }
    }

    boolean isSyncing() {
        return state == State.SYNCING || state == State.REPAIRING;
    }

    boolean hasRoom() {
        return queue.isEmpty() && underway.size() < WINDOW;
    }

    void walked(FlowRecord flow, long fingerprint, long now) {
        if (isSyncing() && own.shows(flow) && walkedBuckets.get(FlowFingerprint.bucket(fingerprint))) {
            add(true, flow, now);
        }
    }

    /** Called at the end of the walk. */
    void end(long now) {
        flush(now);
        enqueue(new FlowFrame.End(head(now), own.digest()), now);
        if (state == State.SYNCING) {
            syncEnd = number;
        }
        if (isSyncing()) {
            state = State.LIVE;
            lastSum = now;
        }
    }

    /** Sends the frames that are due. */
    void tick(long now) {
        if (state == State.HELLO_SENT && now - lastHello >= HELLO_RETRY_NANOS && queue.isEmpty()) {
            sendHello(now);
        }
        // A walk for other peers may take long. Repeat HELLO, or this peer would stop waiting and declare itself ready.
        if (state == State.WAITING && now - lastHello >= HELLO_RETRY_NANOS && underway.isEmpty()) {
            enqueueHello(now);
        }
        if (state == State.LIVE && now - lastSum >= sumNanos) {
            sendDigest(now);
        }
        // Send changes at once if no frame is unacknowledged. Otherwise collect them into one frame.
        if (!batch.isEmpty() && (batchEvents > 0 && underway.isEmpty() || now - batchSince >= linger())) {
            flush(now);
        }
        send();
    }

    private long linger() {
        return batchEvents > 0 ? LINGER_NANOS : WALK_LINGER_NANOS;
    }

    /** Sends the digest now, if the peer has all flows. */
    void sendDigest(long now) {
        if (state == State.LIVE) {
            lastSum = now;
            flush(now);
            enqueue(new FlowFrame.Sum(head(now), own.digest()), now);
        }
    }

    /** When to call {@link #tick} next if nothing else happens. */
    long due(long now) {
        if (!batch.isEmpty()) {
            return batchSince + linger();
        }
        return switch (state) {
            case HELLO_SENT -> lastHello + HELLO_RETRY_NANOS;
            case LIVE -> lastSum + sumNanos;
            default -> now + sumNanos;
        };
    }

    void receive(FlowFrame.Answer answer, long now) {
        if (answer.stream() != stream) {
            return; // an answer to an earlier stream
        }
        switch (answer) {
            case FlowFrame.Ack ack -> acknowledged(ack.number(), now);
            case FlowFrame.Differ _ -> {
                if (state == State.LIVE) {
                    flush(now);
                    enqueue(new FlowFrame.BucketSums(head(now), own.counts(), own.sums()), now);
                }
            }
            case FlowFrame.Ask ask -> resend(ask.buckets());
            case FlowFrame.Again _ -> restart(now);
        }
    }

    private void acknowledged(int upTo, long now) {
        while (!underway.isEmpty() && underway.peek().number() - upTo <= 0) {
            Sent sent = underway.remove();
            underwayBytes -= sent.bytes();
            openingsAcknowledged = sent.openings();
            if (sent.events() > 0) {
                lags.add(now - sent.oldest(), sent.events(), now);
            }
        }
        if (state == State.HELLO_SENT && underway.isEmpty()) {
            state = State.WAITING;
        }
    }

    /** Resends all flows in a new stream, because the peer's copy may be wrong. */
    void restart(long now) {
        counts.restarts++;
        sendHello(now);
    }

    /** Drops all queued frames. */
    void close() {
        state = State.HELLO_SENT;
        number = 0;
        batch.clear();
        batchEvents = 0;
        queue.clear();
        underway.clear();
        underwayBytes = 0;
        requested = new BitSet();
    }

    private void sendHello(long now) {
        close();
        stream++;
        enqueueHello(now);
    }

    private void enqueueHello(long now) {
        lastHello = now;
        enqueue(new FlowFrame.Hello(head(now), table, own.secret()), now);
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
        if (underwayBytes + frame.length > MOST_BYTES) {
            restart(now);
            return;
        }
        queue.add(frame);
        underway.add(new Sent(number, frame.length, events, oldest, own.openings()));
        underwayBytes += frame.length;
        send();
    }

    private void send() {
        while (!queue.isEmpty() && link.offer(queue.peek())) {

            counts.bytes += queue.remove().length;
        }
    }
}
