package io.weir.packet.model;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static io.weir.packet.model.Segments.behindFin;
import static io.weir.packet.model.Segments.isOpening;
import static io.weir.packet.model.Segments.takesFin;

import io.weir.packet.Counters.Count;
import io.weir.packet.Hook;
import io.weir.packet.Setup;
import io.weir.packet.Side;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.PieceKey;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Set;

/** Models how the data path handles a packet: it finds or creates the flow, translates the packet, and sends it. */
final class Model {

    private static final int PIECE_SECONDS = 60;
    private static final int TELLING = SYN | FIN | RST;

    final Memory memory;
    private final Peers peers;
    private final Output output;
    private Setup setup;
    private Choice choice;
    private Unconfirmed unconfirmed;

    /** Creates a model whose flow tables have a capacity of {@code room} flows. */
    Model(Setup setup, int room) {
        this.memory = new Memory(room, setup.buckets() == 1);
        this.peers = new Peers(memory);
        this.output = new Output(memory);
        install(setup);
    }

    /** The action taken on a packet, and the resulting frame. The frame is null if the packet was dropped. */
    record Outcome(Hook.Verdict verdict, byte[] frame) {}

    /**
     * Applies a flow update from a peer, and returns whether it was applied.
     *
     * <p>A client may connect from one source port to two VIPs, and reach the same target both times. The replies of
     * the two flows then look the same. The model skips an update that would create such a pair of replicas.
     */
    boolean told(Histories.Word word) {
        if (word.what() == Histories.What.CARRIES && peers.isAmbiguous(word.flow())) {
            return false;
        }
        switch (word.what()) {
            case CARRIES -> peers.put(word.owner(), word.flow(), choice, setup);
            case ENDED -> peers.remove(word.owner(), word.flow());
            case SHARED -> peers.handOver(word.owner(), word.other(), word.flow());
            case LEFT -> peers.claim(word.owner(), word.flow(), choice, setup);
        }
        return true;
    }

    void install(Setup changed) {
        setup = changed;
        choice = new Choice(changed);
        unconfirmed = new Unconfirmed(memory, output, setup, choice);
    }

    Outcome run(Hook hook, Side side, byte[] frame) {
        Reading packet = new Reading(frame);
        try {
            if (hook != Hook.EGRESS && side != Side.LOOPBACK && packet.hasLoopbackAddress()) {
                throw new Refusal(Reason.LOOPBACK);
            }
            if (packet.refused != Reason.NONE) {
                throw new Refusal(packet.refused);
            }
            return packet.protocol == TCP || packet.protocol == UDP
                    ? balance(hook, side, packet)
                    : error(hook, side, packet);
        } catch (Refusal refusal) {
            memory.count(refusal.reason);
            boolean dropped = refusal.reason.verdict() == Reason.Verdict.DROPPED;
            return new Outcome(dropped ? Hook.Verdict.DROPPED : Hook.Verdict.PASSED, frame);
        }
    }

    private Outcome balance(Hook hook, Side side, Reading packet) throws Refusal {
        if (packet.first) {
            memory.pieces.put(
                    pieceKey(packet), new Memory.Piece(packet.sourcePort, packet.destinationPort, memory.now));
        }
        if (packet.later) {
            recall(packet);
        }
        if (!choice.isListened(packet.destinationPort, packet.protocol) && !choice.isTargetPort(packet.sourcePort)) {
            throw new Refusal(Reason.NOT_SERVICE);
        }
        Found known = known(hook, packet);
        boolean goesOn = known != null
                && !(!known.reply() && yields(packet, known.flow()))
                && !(!known.reply() && packet.protocol == UDP && leavesTarget(side, packet, known.flow()))
                && follow(hook, side, packet, known)
                && ((packet.tcpFlags & TELLING) == 0 || change(hook, side, packet, known));
        return carry(hook, side, packet, goesOn ? known : unconfirmed.open(hook, side, packet));
    }

    private void recall(Reading packet) throws Refusal {
        Memory.Piece piece = memory.pieces.get(pieceKey(packet));
        if (piece == null || memory.now - piece.seen() > (long) PIECE_SECONDS * Setup.HZ) {
            throw new Refusal(Reason.FRAGMENT_UNKNOWN);
        }
        packet.sourcePort = piece.sourcePort();
        packet.destinationPort = piece.destinationPort();
    }

    private static PieceKey pieceKey(Reading packet) {
        return new PieceKey(packet.source, packet.destination, packet.identification, packet.protocol);
    }

    /** Returns the packet's flow if that flow is past its handshake, or else null. */
    private Found known(Hook hook, Reading packet) {
        Flow flow = null;
        if (hook != Hook.EGRESS && choice.isListened(packet.destinationPort, packet.protocol)) {
            flow = memory.table.ofClient(packet.key(), Flow.CONFIRMED, memory.now);
        }
        if (flow != null) {
            return new Found(flow, false, true);
        }
        if (choice.isTargetPort(packet.sourcePort)) {
            flow = memory.table.ofTarget(packet.key(), Flow.CONFIRMED, memory.now);
        }
        return flow == null ? null : new Found(flow, true, true);
    }

    /** Whether a packet belongs to a newer connection from the same client port, rather than to this flow. */
    private boolean yields(Reading packet, Flow flow) {
        if ((flow.flags & Flow.CONTESTED) == 0 || isOpening(packet)) {
            return false;
        }
        if (!unconfirmed.isBegunAnew(packet)) {
            if (memory.table.ofClient(packet.key(), Flow.HALF_OPEN, memory.now) == null) {
                flow.flags &= ~Flow.CONTESTED;
            }
            return false;
        }
        if ((packet.tcpFlags & RST) == 0) {
            memory.end(flow);
        }
        return true;
    }

    /**
     * Ends a UDP flow if its target is no longer allowed to serve it. Returns whether the flow was ended. Each flow is
     * checked at most once per second.
     */
    private boolean leavesTarget(Side side, Reading packet, Flow flow) {
        if (memory.now - flow.asked < Setup.HZ) {
            return false;
        }
        flow.asked = memory.now;
        boolean leaves = !choice.mayServe(packet, side, flow.target, Choice.How.DATAGRAMS);
        if (leaves) {
            memory.end(flow);
        }
        return leaves;
    }

    /**
     * Updates a known flow for a packet that matches it. Returns false if the flow has ended, in which case the packet
     * belongs to a new flow.
     */
    private boolean follow(Hook hook, Side side, Reading packet, Found known) {
        Flow flow = known.flow();
        boolean isPlain = (packet.tcpFlags & TELLING) == 0;
        if (flow.state == State.CLOSING && known.reply()) {
            boolean isDone = (flow.flags & Flow.OVER) != 0 || (packet.tcpFlags & (SYN | RST)) != 0;
            if (isDone && memory.table.ofTarget(packet.key(), Flow.HALF_OPEN, memory.now) != null) {
                return false;
            }
            if (isPlain
                    && (flow.flags & Flow.OVER) == 0
                    && takesFin(packet, flow)
                    && output.isFromTarget(hook, side, packet)) {
                flow.flags |= Flow.OVER;
            }
        }
        if (isPlain && memory.now - flow.seen >= Setup.HZ) {
            flow.revive();
            flow.seen = memory.now;
        }
        return true;
    }

    /** Updates a flow for a SYN, FIN or RST. Returns false if the packet is a SYN that needs a new flow. */
    private boolean change(Hook hook, Side side, Reading packet, Found known) {
        Flow flow = known.flow();
        boolean ends = (packet.tcpFlags & (FIN | RST)) != 0;
        if (!known.reply() && isOpening(packet)) {
            return reopens(side, packet, flow);
        }
        if (!known.reply() && !ends) {
            return true;
        }
        boolean proven = !known.reply() || output.isFromTarget(hook, side, packet);
        if (!ends) {
            boolean accepts = (packet.tcpFlags & ACK) != 0 && flow.state == State.CLOSING;
            if (accepts && (flow.flags & Flow.OVER) == 0 && proven) {
                flow.restart();
            }
            return true;
        }
        flow.seen = memory.now;
        if (proven) {
            close(packet, known);
        }
        return true;
    }

    private void close(Reading packet, Found known) {
        Flow flow = known.flow();
        boolean taken = known.reply() && takesFin(packet, flow);
        if (!known.reply() && (packet.tcpFlags & FIN) != 0) {
            flow.acknowledgment = behindFin(packet);
        }
        boolean early = flow.state == State.ESTABLISHED && memory.now - flow.created <= Setup.HZ;
        if (known.reply() && early && (packet.tcpFlags & RST) != 0) {
            memory.count(flow.target, Count.EARLY_RESETS, 1);
        }
        flow.become(flow.standing().closed(known.reply(), packet.tcpFlags, taken));
    }

    /**
     * Handles a SYN that matches an existing flow. Returns true if the SYN goes to that flow's target, and false if the
     * caller must choose a target.
     *
     * <p>A SYN alone never removes an open flow. The flow stays until the new handshake completes.
     */
    private boolean reopens(Side side, Reading packet, Flow flow) {
        boolean late = memory.isOver(flow);
        if ((flow.flags & Flow.OVER) != 0 || (late && flow.state == State.CLOSING)) {
            memory.end(flow);
            return false;
        }
        if (!choice.mayServe(packet, side, flow.target, late ? Choice.How.AFRESH : Choice.How.NEW)) {
            flow.flags |= Flow.CONTESTED;
            return false;
        }
        if ((flow.flags & Flow.RESET) != 0 && flow.state != State.CLOSING) {
            flow.restart();
        }
        flow.seen = memory.now;
        return true;
    }

    private Outcome carry(Hook hook, Side side, Reading packet, Found found) throws Refusal {
        Rewrite flow = Rewrite.of(found.flow(), found.reply());
        Way way = Way.to(flow.reply() ? packet.destination : flow.address());
        Reason obstacle = Output.obstacle(hook, side, packet, way, flow);
        boolean byXdp = hook == Hook.XDP && packet.isPlain() && way.side() != Side.UNLINKED;
        if (obstacle != Reason.REPLY_BY_STACK) {
            memory.count(flow.target(), flow.reply() ? Count.PACKETS_REPLY : Count.PACKETS_FORWARD, 1);
            memory.count(flow.target(), flow.reply() ? Count.BYTES_REPLY : Count.BYTES_FORWARD, packet.bytes());
            if (setup.totals() && found.confirmed()) {
                Memory.countTotals(found.flow(), found.reply(), packet.bytes());
            }
        }
        Output.requireNoRefusal(obstacle);
        Translation translation = new Translation(packet, byXdp && obstacle == Reason.NONE);
        translation.translate(flow);
        return output.leave(hook, flow, translation, way, obstacle);
    }

    /** Handles an ICMP error, which belongs to the flow of the packet that it quotes. */
    private Outcome error(Hook hook, Side side, Reading packet) throws Refusal {
        if (!Quote.isError(packet)) {
            throw new Refusal(Reason.PROTOCOL);
        }
        Quote quote = new Quote(packet);
        if (quote.refused != Reason.NONE) {
            throw new Refusal(quote.refused);
        }
        Key answer = quote.answer();
        if (!packet.destination.equals(answer.destination())) {
            throw new Refusal(Reason.ICMP_UNMATCHED);
        }
        if (!choice.isListened(answer.destinationPort(), answer.protocol())
                && !choice.isTargetPort(answer.sourcePort())) {
            throw new Refusal(Reason.ICMP_UNMATCHED);
        }
        Rewrite flow = quoted(hook, packet, answer);
        if (flow == null) {
            throw new Refusal(Reason.ICMP_UNMATCHED);
        }
        Way way = Way.to(flow.reply() ? packet.destination : flow.address());
        Reason obstacle = Output.obstacle(hook, side, packet, way, flow);
        Output.requireNoRefusal(obstacle);
        Translation translation = new Translation(packet, false);
        translation.translateError(quote, flow);
        return output.leave(hook, flow, translation, way, obstacle);
    }

    /**
     * Returns the translation for an ICMP error, based on the packet that it quotes. Returns null if no flow matches.
     */
    private Rewrite quoted(Hook hook, Reading packet, Key answer) {
        for (Set<State> states : List.of(Flow.CONFIRMED, Flow.HALF_OPEN, Flow.SHADOWED)) {
            Flow flow = memory.table.ofTarget(answer, states, memory.now);
            if (flow != null && (states != Flow.SHADOWED || Peers.resolve(flow, choice))) {
                return Output.isLeftToPeer(hook, packet, flow) ? null : Rewrite.of(flow, true);
            }
        }
        for (Set<State> states : List.of(Flow.CONFIRMED, Flow.HALF_OPEN, Flow.SHADOWED)) {
            Flow flow = hook == Hook.EGRESS ? null : memory.table.ofClient(answer, states, memory.now);
            if (flow != null && (states != Flow.SHADOWED || Peers.resolve(flow, choice))) {
                return Rewrite.of(flow, false);
            }
        }
        return null;
    }
}
