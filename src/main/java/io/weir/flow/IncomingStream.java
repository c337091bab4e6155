package io.weir.flow;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.BitSet;
import java.util.OptionalLong;
import java.util.function.Consumer;

/**
 * Receives one peer's flows and stores them in {@link ReplicatedFlows}. No method blocks, and times are in
 * nanoseconds. The initial state is LOST (no valid stream). Each arrow below is a received frame:
 * <pre>
 * any state ── HELLO ──▶ HELLO_RECEIVED ── BEGIN ──▶ SYNCING ── END ──▶ LIVE
 * LIVE      ── BEGIN ──▶ REPAIRING ── END ──▶ LIVE
 * any state ── SILENCE ──▶ SILENT (the peer has disabled replication)
 * </pre>
 * After a missing, malformed or unexpected frame, or a repair with a wrong checksum, the receiver enters LOST
 * and requests a new stream. In SILENT, any frame except HELLO and SILENCE triggers the same request.
 */
final class IncomingStream {

    enum State {
        LOST,
        HELLO_RECEIVED,
        SYNCING,
        LIVE,
        REPAIRING,
        SILENT
    }

    private static final long RESEND_RETRY_NANOS = Duration.ofSeconds(10).toNanos();
    private static final long RESTART_RETRY_NANOS = Duration.ofSeconds(1).toNanos();

    private final ReplicatedFlows flows;
    private final Consumer<FlowFrame.Reply> replies;

    private State state = State.LOST;
    private int stream;
    private int lastApplied;
    private boolean isAckDue;
    private boolean checksumMatches;
    private TransitDelay delay = new TransitDelay();
    private long requestedAt;
    private boolean awaitsResend;
    private OptionalLong restartRequestedAt = OptionalLong.empty();

    long bytesReceived;
    long repairs;
    long restarts;

    /** A counter that grows while the peer prepares or sends the initial copy of its flows. */
    long progress;

    IncomingStream(NodeId owner, FlowOwners owners, Consumer<FlowFrame.Reply> replies) {
        this.flows = new ReplicatedFlows(owner, owners);
        this.replies = replies;
    }

    ReplicatedFlows flows() {
        return flows;
    }

    boolean isInSync() {
        return checksumMatches && hasAllFlows();
    }

    /** Whether this node could take over all of the peer's flows. False while some flows are being resent. */
    boolean isComplete() {
        return isInSync() && state != State.REPAIRING && !flows.lacksFlows();
    }

    /** After a reconnect, the last ACK is sent again, because it may have been lost. */
    void onLinkUp() {
        delay = new TransitDelay();
        if (state != State.LOST && lastApplied > 0) {
            replies.accept(new FlowFrame.Ack(stream, lastApplied));
        }
    }

    void onPeerDead() {
        flows.onPeerDead();
        reset(State.LOST);
        restartRequestedAt = OptionalLong.empty();
    }

    private void reset(State next) {
        state = next;
        stream = 0;
        lastApplied = 0;
        checksumMatches = false;
        awaitsResend = false;
    }

    /** Requests the peer's flow checksums. The replicated flows count as out of sync until the checksums match. */
    void compareNow() {
        if (state == State.SILENT) {
            return;
        }
        checksumMatches = false;
        // Request the peer's checksums only in the LIVE state. In other states, they arrive anyway when synchronization
        // finishes.
        if (state == State.LIVE) {
            replies.accept(new FlowFrame.SumsRequest(stream));
        }
    }

    void receive(FlowFrame.OwnerFrame frame, int bytes, long now) {
        bytesReceived += bytes;
        if (frame instanceof FlowFrame.Hello hello) {
            onHello(hello, now);
        } else if (frame instanceof FlowFrame.Silence) {
            onSilence();
        } else if (state == State.LOST || state == State.SILENT) {
            // The peer is sending frames, but this node has no valid stream to apply them to. Ask for a new stream.
            sendRestartRequest(frame.stream(), now);
        } else if (frame.stream() == stream) {
            apply(frame, now);
        }
    }

    private void apply(FlowFrame.OwnerFrame frame, long now) {
        if (frame.head().number() != lastApplied + 1 || !isExpected(frame)) {
            requestRestart(now);
            return;
        }
        lastApplied++;
        if (state == State.SYNCING) {
            progress++;
        }
        long delayMillis = delay.estimate(frame.head().millis(), now / 1_000_000);
        switch (frame) {
            case FlowFrame.Begin begin -> onBegin(begin.buckets());
            case FlowFrame.Changes changes -> flows.apply(changes.changes(), delayMillis, now);
            case FlowFrame.End end -> onEnd(end.digest(), now);
            case FlowFrame.Sum sum -> compare(sum.digest());
            case FlowFrame.BucketSums sums -> checksumMatches = flows.compare(sums);
            case FlowFrame.Hello _, FlowFrame.Silence _ -> throw new AssertionError("handled by receive()");
        }
        // During the initial sync, one ACK covers all frames since the last tick, because each ACK wakes four threads.
        isAckDue = state == State.SYNCING;
        if (state != State.LOST && !isAckDue) {
            replies.accept(new FlowFrame.Ack(stream, lastApplied));
        }
    }

    private boolean isExpected(FlowFrame.OwnerFrame frame) {
        boolean live = state == State.LIVE;
        boolean transferring = state == State.SYNCING || state == State.REPAIRING;
        return switch (frame) {
            case FlowFrame.Begin begin ->
                live || state == State.HELLO_RECEIVED && begin.buckets().equals(OwnFlowIndex.ALL);
            case FlowFrame.Changes _ -> live || transferring;
            case FlowFrame.End _ -> transferring;
            case FlowFrame.Sum _, FlowFrame.BucketSums _ -> live;
            case FlowFrame.Hello _, FlowFrame.Silence _ -> true;
        };
    }

    private void onHello(FlowFrame.Hello hello, long now) {
        if (state == State.HELLO_RECEIVED && hello.stream() == stream) {
            progress++; // a repeated HELLO shows that the peer is still preparing to send
        }
        flows.onHello(hello);
        reset(State.HELLO_RECEIVED);
        stream = hello.stream();
        lastApplied = hello.head().number();
        delay.estimate(hello.head().millis(), now / 1_000_000);
        replies.accept(new FlowFrame.Ack(stream, lastApplied));
    }

    private void onSilence() {
        if (state != State.SILENT) {
            flows.onSharingStopped();
            reset(State.SILENT);
            checksumMatches = true;
        }
    }

    private void onBegin(BitSet buckets) {
        state = state == State.HELLO_RECEIVED ? State.SYNCING : State.REPAIRING;
        flows.onBegin(buckets);
    }

    private void onEnd(Digest digest, long now) {
        boolean initial = state == State.SYNCING;
        flows.onEnd(initial, now);
        state = State.LIVE;
        awaitsResend = false;
        checksumMatches = flows.digest().equals(digest);
        if (!initial) {
            repairs++;
            if (!checksumMatches && !flows.isOverfull()) {
                requestRestart(now); // the checksums still differ after the repair, so request all flows
            }
        }
    }

    void dropStale(boolean allSynced, long now) {
        if (hasAllFlows()) {
            flows.dropStale(allSynced, now);
        }
    }

    boolean hasAllFlows() {
        return state == State.LIVE || state == State.REPAIRING || state == State.SILENT;
    }

    private void compare(Digest digest) {
        checksumMatches = flows.digest().equals(digest);
        if (!checksumMatches && !flows.isOverfull()) {
            replies.accept(new FlowFrame.SumsRequest(stream));
        }
    }

    void requestRestart(long now) {
        restarts++;
        state = State.LOST;
        checksumMatches = false;
        restartRequestedAt = OptionalLong.empty();
        sendRestartRequest(stream, now);
    }

    private void sendRestartRequest(int lostStream, long now) {
        if (restartRequestedAt.isEmpty() || now - restartRequestedAt.getAsLong() >= RESTART_RETRY_NANOS) {
            restartRequestedAt = OptionalLong.of(now);
            replies.accept(new FlowFrame.RestartRequest(lostStream));
        }
    }

    void tick(long now) {
        if (isAckDue && state == State.SYNCING) {
            isAckDue = false;
            replies.accept(new FlowFrame.Ack(stream, lastApplied));
        }
        if (state != State.LIVE || awaitsResend && now - requestedAt < RESEND_RETRY_NANOS) {
            return;
        }
        BitSet due = flows.dueBuckets(now);
        awaitsResend = !due.isEmpty();
        if (awaitsResend) {
            requestedAt = now;
            flows.resendConflicts(now);
            replies.accept(new FlowFrame.ResendRequest(stream, due));
        }
    }
}
