package io.weir.flow;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Sends this node's flows to its peers, and stores copies of theirs. Non-blocking and not thread-safe. Times are
 * monotonic nanoseconds.
 */
final class FlowExchange {

    /** The minimum pause between scans of the flow table, so that a peer's requests cannot keep this node busy. */
    private static final long SYNC_PAUSE_NANOS = 100_000_000L;

    /** All hash buckets are scanned at least this often, to find flows whose open or close events were lost. */
    private static final long VERIFY_NANOS = 600_000_000_000L;

    private static final long LOST_CHECK_NANOS = 10_000_000L;

    /** The longest time between two calls of {@link #tick}. */
    private static final long IDLE_TICK_NANOS = 100_000_000L;

    private final OwnFlows own;
    private final Replicas replicas;
    private final long digestNanos;
    private final OwnFlowIndex index;
    private final LagHistogram lags = new LagHistogram();
    private final Map<NodeId, IncomingStream> incoming = new TreeMap<>();

    /** Has an entry for each peer whose link is up. */
    private final Map<NodeId, OutgoingStream> outgoing = new TreeMap<>();

    /** The peers that have connected but have not yet acknowledged all of this node's flows. */
    private final Set<NodeId> reconnecting = new TreeSet<>();

    private final OrphanedFlows orphans;
    final FlowOwners owners;
    final VipMoves vipMoves;
    private Optional<TableSync> sync = Optional.empty();
    private long syncEndedAt;
    private long fullScanEndedAt;
    private long lastLostCount;
    private long lostCheckedAt;
    private int nextStream;
    private long malformed;
    private long otherVersion;

    /**
     * @param random chooses the first stream id, so it must produce different values after each restart
     * @param digestNanos how often to send peers a checksum of our flows
     */
    FlowExchange(NodeId self, OwnFlows own, Replicas replicas, RandomGenerator random, long digestNanos, long now) {
        this.own = own;
        this.replicas = replicas;
        this.nextStream = random.nextInt();
        this.index = new OwnFlowIndex(random.nextLong());
        this.owners = new FlowOwners(own, replicas, index, outgoing, incoming);
        this.vipMoves = new VipMoves(own, replicas);
        this.digestNanos = digestNanos;
        this.lastLostCount = own.lostEvents();
        this.syncEndedAt = now - SYNC_PAUSE_NANOS;
        this.fullScanEndedAt = now;
        this.orphans = new OrphanedFlows(self, replicas, owners);
        for (NodeId owner : replicas.owners()) {
            owners.incoming(owner);
            orphans.onAbsent(owner, now);
        }
    }

    void onLinkUp(PeerLink link, long now) {
        NodeId peer = link.peer();
        reconnecting.add(peer);
        orphans.onReturn(peer);
        OutgoingStream stream = new OutgoingStream(link, index, own.tableId(), lags, nextStream, digestNanos, now);
        Optional.ofNullable(outgoing.put(peer, stream)).ifPresent(OutgoingStream::close);
        nextStream += 1 << 16;
        owners.incoming(peer).onLinkUp();
    }

    void onLinkDown(NodeId peer) {
        reconnecting.remove(peer);
        Optional.ofNullable(outgoing.remove(peer)).ifPresent(OutgoingStream::close);
        if (outgoing.isEmpty()) {
            stopSync();
            index.clear();
        }
    }

    void onPeerDead(NodeId peer, Collection<NodeId> survivors, long now) {
        onLinkDown(peer);
        orphans.onDead(peer, survivors, now);
    }

    /** Handles a peer's clean shutdown. Delays the flow takeover, because the peer's data path may keep running. */
    void onPeerLeft(NodeId peer, long now) {
        onLinkDown(peer);
        orphans.onAbsent(peer, now);
    }

    /**
     * Tells the peers that one of this node's flows has ended.
     *
     * <p>A peer ignores an idle timeout if the peer has seen a recent packet, even the answer to this node's probe
     * ({@code bpf/order/deletion.h}). But a connection cannot continue without the node that translates its replies. So
     * such a deletion is reported with no idle time, which makes the peer reset the connection too.
     */
    void onClosed(FlowRecord flow, long eventAt, long now) {
        boolean endsOnAllNodes = flow.closeFlags().isDeleted() && mustTranslateReplies(flow);
        owners.onChange(false, endsOnAllNodes ? flow.withoutIdleTime() : flow, eventAt, now);
    }

    /** Whether the target runs on this host and replies to the client's own address, whichever node has the VIP. */
    private boolean mustTranslateReplies(FlowRecord flow) {
        return flow.source().isEmpty()
                && flow.directReturn().isEmpty()
                && vipMoves.isLocalAddress(flow.target().address());
    }

    void onConfigured() {
        incoming.values().forEach(peer -> peer.flows().onConfigured());
    }

    void compareNow(long now) {
        outgoing.values().forEach(peer -> peer.sendDigest(now));
        outgoing.keySet().forEach(peer -> owners.incoming(peer).compareNow());
    }

    void onFrame(NodeId peer, byte[] bytes, long now) {
        if (FlowFrameReader.hasUnknownVersion(bytes)) {
            otherVersion++; // do not reply: two incompatible nodes would answer each other forever
            return;
        }
        try {
            switch (FlowFrameReader.read(bytes)) {
                case FlowFrame.OwnerFrame frame -> owners.incoming(peer).receive(frame, bytes.length, now);
                case FlowFrame.Reply reply -> owners.outgoing(peer).ifPresent(stream -> stream.receive(reply, now));
            }
        } catch (Frames.MalformedException e) {
            malformed++;
            owners.incoming(peer).requestRestart(now);
            owners.outgoing(peer).ifPresent(stream -> stream.restart(now));
        } catch (RuntimeException e) {
            // The frame may be half applied, so ask the peer to resend its flows.
            owners.incoming(peer).requestRestart(now);
            throw e;
        }
    }

    /** Call this after each batch of events and frames, and at the time given by {@link #nextTickAt}. */
    void tick(long now) {
        checkLostEvents(now);
        boolean complete = holdsForAllPeers(IncomingStream::hasAllFlows);
        incoming.values().forEach(peer -> {
            peer.dropStale(complete, now);
            peer.tick(now);
        });
        outgoing.values().forEach(peer -> peer.tick(now));
        sync(now);
        orphans.tick(outgoing.keySet(), now);
        vipMoves.tick(now);
        probeAfterReconnect();
    }

    /** Sends TCP keepalives after a peer reconnects, to find connections that closed while it was disconnected. */
    private void probeAfterReconnect() {
        // Wait until the peer has all our flows, because it may have to translate the answers to our keepalives. An
        // untranslated answer would provoke an RST.
        if (reconnecting.removeIf(peer ->
                owners.outgoing(peer).filter(OutgoingStream::isSyncAcknowledged).isPresent())) {
            own.probeIdle(Duration.ZERO);
        }
    }

    private void checkLostEvents(long now) {
        if (now - lostCheckedAt >= LOST_CHECK_NANOS) {
            lostCheckedAt = now;
            long lost = own.lostEvents();
            if (lost != lastLostCount) {
                lastLostCount = lost;
                onEventsLost(now);
            }
        }
    }

    /** Resends all flows to the peers, after some of this node's flow events were lost. */
    void onEventsLost(long now) {
        stopSync();
        outgoing.values().forEach(peer -> peer.restart(now));
    }

    private void stopSync() {
        sync.ifPresent(TableSync::close);
        sync = Optional.empty();
    }

    /**
     * Starts or continues a scan of the flow table. If a peer requests a scan, any periodic scan is cancelled first.
     */
    private void sync(long now) {
        if (sync.map(TableSync::hasNoPeers).orElse(true)
                && now - syncEndedAt >= SYNC_PAUSE_NANOS
                && !outgoing.isEmpty()) {
            List<OutgoingStream> peers = outgoing.values().stream()
                    .filter(peer -> !peer.requestedBuckets().isEmpty())
                    .toList();
            if (!peers.isEmpty() || sync.isEmpty() && now - fullScanEndedAt >= VERIFY_NANOS) {
                stopSync();
                sync = Optional.of(new TableSync(own, index, peers, now));
            }
        }
        if (sync.isPresent() && !sync.get().step(now)) {
            if (sync.get().coversAllBuckets()) {
                fullScanEndedAt = now;
            }
            stopSync();
            syncEndedAt = now;
        }
    }

    long nextTickAt(long now) {
        long due = sync.filter(TableSync::canStep).isPresent() ? now : now + IDLE_TICK_NANOS;
        for (OutgoingStream peer : outgoing.values()) {
            due = Math.min(due, peer.nextTickAt(now));
        }
        return due;
    }

    boolean isInSync() {
        return holdsForAllPeers(IncomingStream::isInSync);
    }

    /** Tests the stream from each connected peer. Uses a loop, because it runs for every frame. */
    private boolean holdsForAllPeers(Predicate<IncomingStream> condition) {
        for (NodeId peer : outgoing.keySet()) {
            if (!condition.test(owners.incoming(peer))) {
                return false;
            }
        }
        return true;
    }

    long progress() {
        return incoming.values().stream().mapToLong(peer -> peer.progress).sum();
    }

    /** Frees the off-heap memory. The replicas of the peers' flows stay in the kernel. */
    void close() {
        stopSync();
        index.clear();
        incoming.values().forEach(IncomingStream::onPeerDead);
    }

    /** Counts the flows that no live peer has acknowledged, and that would be lost if this node failed. */
    private long unprotected() {
        return outgoing.values().stream()
                .filter(OutgoingStream::hasSentAll)
                .mapToLong(OutgoingStream::unacknowledged)
                .min()
                .orElseGet(own::count); // no peer is in sync yet, so every flow is unprotected
    }

    Optional<Long> unsupportedFlows(NodeId peer) {
        return owners.outgoing(peer).filter(OutgoingStream::hasSentAll).map(OutgoingStream::unsupportedFlows);
    }

    Set<NodeId> incompletePeers() {
        return outgoing.keySet().stream()
                .filter(peer -> !owners.incoming(peer).isComplete())
                .collect(Collectors.toUnmodifiableSet());
    }

    ReplicationStatus status(long now) {
        Map<NodeId, ReplicationStatus.Peer> peers = new TreeMap<>();
        Set<NodeId> known = new TreeSet<>(outgoing.keySet());
        known.addAll(replicas.owners());
        incoming.forEach((peer, in) -> {
            if (in.flows().size() > 0) {
                known.add(peer);
            }
        });
        for (NodeId peer : known) {
            Optional<OutgoingStream> out = owners.outgoing(peer);
            IncomingStream in = owners.incoming(peer);
            ReplicationStatus.Peer status = new ReplicationStatus.Peer(
                    out.isPresent(),
                    out.filter(OutgoingStream::hasSentAll).isPresent(),
                    in.isInSync(),
                    replicas.count(peer),
                    out.map(stream -> stream.inFlightBytes).orElse(0),
                    out.map(stream -> stream.bytesSent).orElse(0L),
                    in.bytesReceived,
                    out.map(stream -> stream.restarts).orElse(0L) + in.restarts,
                    in.repairs,
                    in.flows().refused,
                    in.flows().kept,
                    in.flows().unknown);
            peers.put(peer, status);
        }
        return new ReplicationStatus(
                peers,
                isInSync(),
                index.size(),
                replicas.size(),
                replicas.capacity(),
                unprotected(),
                lags.quantile(0.5, now),
                lags.quantile(0.99, now),
                malformed,
                otherVersion);
    }
}
