package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.model.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Sends target state to peers. Changes made on this node are both gossiped and sent directly to each peer. Nodes detect
 * lost messages by comparing hashes of their state.
 */
record FactSender(
        FactNetwork network,
        RandomGenerator random,
        FactPeers peers,
        FactStore store,
        SharedKinds shared,
        CheckAssignment assignment,
        FactCounters counters) {

    /** Maximum size of a gossip frame, kept small because gossip is repeated to many nodes. */
    private static final int GOSSIP_BYTES = 8_000;

    /** With more peers than this, changes spread only by gossip. Sending them directly to each peer costs too much. */
    private static final int DIRECT_SEND_LIMIT = 16;

    /** The retry interval for a synchronization request that a peer has not answered. */
    private static final long RETRY_MS = 1_000;

    void spread(Set<FactKey> keys, ClockReading clock) {
        List<AgedFact> facts =
                keys.stream().map(key -> store.aged(key, clock.now())).toList();
        counters.sent += facts.size();
        for (byte[] frame : FactWriter.facts(facts, GOSSIP_BYTES)) {
            network.gossip(frame);
            if (peers.all().size() <= DIRECT_SEND_LIMIT) {
                toAll(frame);
            }
        }
    }

    void toAll(byte[] frame) {
        peers.all().forEach(peer -> network.send(peer, frame));
    }

    void askAll(ClockReading clock) {
        peers.all().forEach(peer -> ask(peer, clock));
    }

    void askSilent(ClockReading clock) {
        peers.silent(clock.now(), RETRY_MS).forEach(peer -> ask(peer, clock));
    }

    void askAny(ClockReading clock) {
        List<NodeId> all = peers.all();
        if (!all.isEmpty()) {
            ask(all.get(random.nextInt(all.size())), clock);
        }
    }

    /** Sends the hashes of this node's target state to a peer, which responds with the entries that differ. */
    void ask(NodeId peer, ClockReading clock) {
        peers.asked(peer, clock.now());
        counters.exchanges++;
        List<FactKey> unconfirmed = store.unconfirmed(clock.now());
        var digest = new FactFrame.Digest(store.digest(), shared.kinds(), assignment.fingerprint(), unconfirmed);
        network.send(peer, FactWriter.digest(digest));
    }

    void answer(NodeId peer, FactFrame.Digest digest, ClockReading clock) {
        long difference = store.digest().difference(digest.buckets());
        List<AgedFact> facts = new ArrayList<>(store.in(difference, clock.now()));
        digest.unconfirmed().forEach(key -> store.confirmed(key, clock.now()).ifPresent(facts::add));
        List<byte[]> frames = new ArrayList<>(FactWriter.facts(facts, FactWriter.MAX_FRAME_BYTES));
        if (difference != 0) {
            frames.add(FactWriter.wanted(difference));
        }
        frames.add(FactWriter.done(digest.checks()));
        network.sendAll(peer, frames);
    }

    void answer(NodeId peer, FactFrame.Wanted wanted, ClockReading clock) {
        network.sendAll(peer, FactWriter.facts(store.in(wanted.buckets(), clock.now()), FactWriter.MAX_FRAME_BYTES));
    }
}
