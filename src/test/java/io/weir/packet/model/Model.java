package io.weir.packet.model;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static io.weir.packet.model.Segments.acksFin;
import static io.weir.packet.model.Segments.isPureSyn;
import static io.weir.packet.model.Segments.sequenceAfterFin;

import io.weir.packet.Counters.Count;
import io.weir.packet.Hook;
import io.weir.packet.Setup;
import io.weir.packet.Side;
import io.weir.packet.Tables.FragmentKey;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Set;

/** Models how the data path handles a packet: it finds or creates the flow, translates the packet, and sends it. */
final class Model {

    private static final int FRAGMENT_TIMEOUT_SECONDS = 60;
    private static final int CONTROL_FLAGS = SYN | FIN | RST;

    final ModelState state;
    private final ReplicaModel peers;
    private final Output output;
    private Setup setup;
    private SelectionModel selection;
    private FlowSetupModel unconfirmed;

    /** @param capacity the maximum number of flows */
    Model(Setup setup, int capacity) {
        this.state = new ModelState(capacity, setup.buckets() == 1);
        this.peers = new ReplicaModel(state);
        this.output = new Output(state);
        install(setup);
    }

    /** The action taken on a packet, and the resulting frame. The frame is null if the packet was dropped. */
    record Outcome(Hook.Verdict verdict, byte[] frame) {}

    /**
     * Applies an update from a peer, unless it would give two flows the same reply 5-tuple. Returns true if it was
     * applied.
     */
    boolean applyPeerUpdate(TrafficGenerator.PeerUpdate update) {
        if (update.type() == TrafficGenerator.UpdateType.PUT && peers.isAmbiguous(update.flow())) {
            return false;
        }
        switch (update.type()) {
            case PUT -> peers.put(update.owner(), update.flow(), selection, setup);
            case REMOVE -> peers.remove(update.owner(), update.flow());
            case HAND_OVER -> peers.handOver(update.owner(), update.otherPeer(), update.flow());
            case CLAIM -> peers.claim(update.owner(), update.flow(), selection, setup);
        }
        return true;
    }

    void install(Setup changed) {
        setup = changed;
        selection = new SelectionModel(changed);
        unconfirmed = new FlowSetupModel(state, output, setup, selection);
    }

    Outcome run(Hook hook, Side side, byte[] frame) {
        ParsedPacket packet = new ParsedPacket(frame);
        try {
            if (hook != Hook.EGRESS && side != Side.LOOPBACK && packet.hasLoopbackAddress()) {
                throw new Refusal(Reason.LOOPBACK);
            }
            if (packet.refusal != Reason.NONE) {
                throw new Refusal(packet.refusal);
            }
            return packet.protocol == TCP || packet.protocol == UDP
                    ? balance(hook, side, packet)
                    : handleIcmpError(hook, side, packet);
        } catch (Refusal refusal) {
            state.count(refusal.reason);
            boolean dropped = refusal.reason.verdict() == Reason.Verdict.DROPPED;
            return new Outcome(dropped ? Hook.Verdict.DROPPED : Hook.Verdict.PASSED, frame);
        }
    }

    private Outcome balance(Hook hook, Side side, ParsedPacket packet) throws Refusal {
        if (packet.isFirstFragment) {
            state.fragments.put(
                    fragmentKey(packet), new ModelState.Fragment(packet.sourcePort, packet.destinationPort, state.now));
        }
        if (packet.isLaterFragment) {
            restoreFragmentPorts(packet);
        }
        if (!selection.hasListener(packet.destinationPort, packet.protocol)
                && !selection.isTargetPort(packet.sourcePort)) {
            throw new Refusal(Reason.NOT_SERVICE);
        }
        FlowMatch match = findConfirmed(hook, packet);
        boolean continues = match != null
                && !(!match.isReply() && isSuperseded(packet, match.flow()))
                && !(!match.isReply() && packet.protocol == UDP && endIfTargetRemoved(side, packet, match.flow()))
                && updateFlow(hook, side, packet, match)
                && ((packet.tcpFlags & CONTROL_FLAGS) == 0 || handleControlFlags(hook, side, packet, match));
        return forward(hook, side, packet, continues ? match : unconfirmed.open(hook, side, packet));
    }

    private void restoreFragmentPorts(ParsedPacket packet) throws Refusal {
        ModelState.Fragment fragment = state.fragments.get(fragmentKey(packet));
        // The data path marks an abandoned datagram with port 0, on which no proxy listens.
        if (fragment == null
                || fragment.destinationPort() == 0
                || state.now - fragment.seen() > (long) FRAGMENT_TIMEOUT_SECONDS * Setup.HZ) {
            throw new Refusal(Reason.FRAGMENT_UNKNOWN);
        }
        packet.sourcePort = fragment.sourcePort();
        packet.destinationPort = fragment.destinationPort();
    }

    private static FragmentKey fragmentKey(ParsedPacket packet) {
        return new FragmentKey(packet.source, packet.destination, packet.identification, packet.protocol);
    }

    /** Returns the packet's flow if that flow is past its handshake, or else null. */
    private FlowMatch findConfirmed(Hook hook, ParsedPacket packet) {
        Flow flow = null;
        if (hook != Hook.EGRESS && selection.hasListener(packet.destinationPort, packet.protocol)) {
            flow = state.table.findForward(packet.key(), Flow.CONFIRMED, state.now);
        }
        if (flow != null) {
            return new FlowMatch(flow, false, true);
        }
        if (selection.isTargetPort(packet.sourcePort)) {
            flow = state.table.findReply(packet.key(), Flow.CONFIRMED, state.now);
        }
        return flow == null ? null : new FlowMatch(flow, true, true);
    }

    /** Whether a packet belongs to a newer connection from the same client port, rather than to this flow. */
    private boolean isSuperseded(ParsedPacket packet, Flow flow) {
        if ((flow.flags & Flow.CONTESTED) == 0 || isPureSyn(packet)) {
            return false;
        }
        if (!unconfirmed.belongsToNewFlow(packet)) {
            if (state.table.findForward(packet.key(), Flow.HALF_OPEN, state.now) == null) {
                flow.flags &= ~Flow.CONTESTED;
            }
            return false;
        }
        if ((packet.tcpFlags & RST) == 0) {
            state.end(flow);
        }
        return true;
    }

    /**
     * Ends a UDP flow if its target is no longer allowed to serve it. Returns whether the flow was ended. Each flow is
     * checked at most once per second.
     */
    private boolean endIfTargetRemoved(Side side, ParsedPacket packet, Flow flow) {
        if (state.now - flow.targetCheckedAt < Setup.HZ) {
            return false;
        }
        flow.targetCheckedAt = state.now;
        boolean mustEnd = !selection.mayServe(packet, side, flow.target, SelectionModel.PacketKind.DATAGRAM);
        if (mustEnd) {
            state.end(flow);
        }
        return mustEnd;
    }

    /**
     * Updates a known flow for a packet that matches it. Returns false if the flow has ended, in which case the packet
     * belongs to a new flow.
     */
    private boolean updateFlow(Hook hook, Side side, ParsedPacket packet, FlowMatch match) {
        Flow flow = match.flow();
        boolean isPlain = (packet.tcpFlags & CONTROL_FLAGS) == 0;
        if (match.isReply() && replyBelongsToNewFlow(packet, flow)) {
            return false;
        }
        if (flow.state == State.CLOSING
                && match.isReply()
                && isPlain
                && (flow.flags & Flow.OVER) == 0
                && acksFin(packet, flow)
                && output.isFromTarget(hook, side, packet)) {
            flow.flags |= Flow.OVER;
        }
        if (isPlain && state.now - flow.lastSeen >= Setup.HZ) {
            flow.undoReset();
            flow.lastSeen = state.now;
        }
        return true;
    }

    /** Whether a reply belongs to the handshake of a client that has reconnected after this flow closed or was reset. */
    private boolean replyBelongsToNewFlow(ParsedPacket packet, Flow flow) {
        boolean reconnectedAfterReset = (flow.flags & Flow.RESET) != 0 && (flow.flags & Flow.CONTESTED) != 0;
        return (flow.state == State.CLOSING || reconnectedAfterReset)
                && ((flow.flags & Flow.OVER) != 0 || (packet.tcpFlags & (SYN | RST)) != 0)
                && state.table.findReply(packet.key(), Flow.HALF_OPEN, state.now) != null;
    }

    /** Updates a flow for a SYN, FIN or RST. Returns false if the packet is a SYN that needs a new flow. */
    private boolean handleControlFlags(Hook hook, Side side, ParsedPacket packet, FlowMatch match) {
        Flow flow = match.flow();
        boolean isFinOrRst = (packet.tcpFlags & (FIN | RST)) != 0;
        if (!match.isReply() && isPureSyn(packet)) {
            return tryReopen(side, packet, flow);
        }
        if (!match.isReply() && !isFinOrRst) {
            return true;
        }
        boolean proven = !match.isReply() || output.isFromTarget(hook, side, packet);
        if (!isFinOrRst) {
            boolean accepts = (packet.tcpFlags & ACK) != 0 && flow.state == State.CLOSING;
            if (accepts && (flow.flags & Flow.OVER) == 0 && proven) {
                flow.restart();
            }
            return true;
        }
        flow.lastSeen = state.now;
        if (proven) {
            close(packet, match);
        }
        return true;
    }

    private void close(ParsedPacket packet, FlowMatch match) {
        Flow flow = match.flow();
        boolean acksFin = match.isReply() && acksFin(packet, flow);
        if (!match.isReply() && (packet.tcpFlags & FIN) != 0) {
            flow.acknowledgment = sequenceAfterFin(packet);
        }
        boolean early = flow.state == State.ESTABLISHED && state.now - flow.created <= Setup.HZ;
        if (match.isReply() && early && (packet.tcpFlags & RST) != 0) {
            state.count(flow.target, Count.EARLY_RESETS, 1);
        }
        flow.setStatus(flow.status().afterFinOrRst(match.isReply(), packet.tcpFlags, acksFin));
    }

    /** Handles a SYN for an existing flow. Returns false if the caller must choose a new target. */
    private boolean tryReopen(Side side, ParsedPacket packet, Flow flow) {
        boolean isExpired = state.isExpired(flow);
        if ((flow.flags & Flow.OVER) != 0 || (isExpired && flow.state == State.CLOSING)) {
            state.end(flow);
            return false;
        }
        if (!selection.mayServe(
                packet,
                side,
                flow.target,
                isExpired ? SelectionModel.PacketKind.SYN_AFTER_TIMEOUT : SelectionModel.PacketKind.SYN)) {
            flow.flags |= Flow.CONTESTED;
            return false;
        }
        if ((flow.flags & Flow.RESET) != 0 && flow.state != State.CLOSING) {
            flow.restart();
        }
        flow.lastSeen = state.now;
        return true;
    }

    private Outcome forward(Hook hook, Side side, ParsedPacket packet, FlowMatch match) throws Refusal {
        Rewrite rewrite = Rewrite.of(match.flow(), match.isReply());
        RouteModel route = RouteModel.to(rewrite.isReply() ? packet.destination : rewrite.address());
        Reason reason = Output.routingReason(hook, side, packet, route, rewrite);
        boolean byXdp = hook == Hook.XDP && packet.isPlain() && route.side() != Side.UNLINKED;
        if (reason != Reason.REPLY_BY_STACK) {
            state.count(rewrite.target(), rewrite.isReply() ? Count.PACKETS_REPLY : Count.PACKETS_FORWARD, 1);
            state.count(
                    rewrite.target(), rewrite.isReply() ? Count.BYTES_REPLY : Count.BYTES_FORWARD, packet.ipLength());
            if (setup.totals() && match.isConfirmed()) {
                ModelState.countTotals(match.flow(), match.isReply(), packet.ipLength());
            }
        }
        Output.requireNoRefusal(reason);
        Translation translation = new Translation(packet, byXdp && reason == Reason.NONE);
        translation.translate(rewrite);
        return output.send(hook, rewrite, translation, route, reason);
    }

    /** Handles an ICMP error, which belongs to the flow of the packet that it quotes. */
    private Outcome handleIcmpError(Hook hook, Side side, ParsedPacket packet) throws Refusal {
        if (!QuotedPacket.isError(packet)) {
            throw new Refusal(Reason.PROTOCOL);
        }
        QuotedPacket quote = new QuotedPacket(packet);
        if (quote.refusal != Reason.NONE) {
            throw new Refusal(quote.refusal);
        }
        Key reverseKey = quote.reverseKey();
        if (!packet.destination.equals(reverseKey.destination())) {
            throw new Refusal(Reason.ICMP_UNMATCHED);
        }
        if (!selection.hasListener(reverseKey.destinationPort(), reverseKey.protocol())
                && !selection.isTargetPort(reverseKey.sourcePort())) {
            throw new Refusal(Reason.ICMP_UNMATCHED);
        }
        Rewrite rewrite = rewriteForQuote(hook, packet, reverseKey);
        if (rewrite == null) {
            throw new Refusal(Reason.ICMP_UNMATCHED);
        }
        RouteModel route = RouteModel.to(rewrite.isReply() ? packet.destination : rewrite.address());
        Reason reason = Output.routingReason(hook, side, packet, route, rewrite);
        Output.requireNoRefusal(reason);
        Translation translation = new Translation(packet, false);
        translation.translateError(quote, rewrite);
        return output.send(hook, rewrite, translation, route, reason);
    }

    /**
     * Returns the translation for an ICMP error, based on the packet that it quotes. Returns null if no flow matches.
     */
    private Rewrite rewriteForQuote(Hook hook, ParsedPacket packet, Key reverseKey) {
        for (Set<State> states : List.of(Flow.CONFIRMED, Flow.HALF_OPEN, Flow.REPLICATED)) {
            Flow flow = state.table.findReply(reverseKey, states, state.now);
            if (flow != null && (states != Flow.REPLICATED || ReplicaModel.resolveTarget(flow, selection))) {
                return Output.isLeftToPeer(hook, packet, flow) ? null : Rewrite.of(flow, true);
            }
        }
        for (Set<State> states : List.of(Flow.CONFIRMED, Flow.HALF_OPEN, Flow.REPLICATED)) {
            Flow flow = hook == Hook.EGRESS ? null : state.table.findForward(reverseKey, states, state.now);
            if (flow != null && (states != Flow.REPLICATED || ReplicaModel.resolveTarget(flow, selection))) {
                return Rewrite.of(flow, false);
            }
        }
        return null;
    }
}
