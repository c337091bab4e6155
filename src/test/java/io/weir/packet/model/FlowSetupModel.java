package io.weir.packet.model;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static io.weir.packet.model.Segments.acksFin;
import static io.weir.packet.model.Segments.isPureSyn;
import static io.weir.packet.model.Segments.payloadLength;
import static io.weir.packet.model.Segments.sequenceAfterFin;

import io.weir.packet.Counters.Count;
import io.weir.packet.Hook;
import io.weir.packet.Listener;
import io.weir.packet.Role;
import io.weir.packet.Setup;
import io.weir.packet.Side;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.Optional;

/** Models how the data path creates and establishes flows. */
final class FlowSetupModel {

    private final ModelState state;
    private final Output output;
    private final Setup setup;
    private final SelectionModel selection;

    FlowSetupModel(ModelState state, Output output, Setup setup, SelectionModel selection) {
        this.state = state;
        this.output = output;
        this.setup = setup;
        this.selection = selection;
    }

    FlowMatch open(Hook hook, Side side, ParsedPacket packet) throws Refusal {
        boolean checksReplicas = !isPureSyn(packet) && state.hasReplicas();
        FlowMatch match = null;
        if (selection.isTargetPort(packet.sourcePort)) {
            match = openReply(hook, side, packet);
            match = match == null && checksReplicas ? promoteReply(hook, side, packet) : match;
        }
        if (match != null) {
            return match;
        }
        if (hook == Hook.EGRESS || !selection.hasListener(packet.destinationPort, packet.protocol)) {
            throw new Refusal(Reason.NOT_SERVICE);
        }
        match = checksReplicas ? promoteForward(side, packet) : null;
        return match == null ? openForward(side, packet) : match;
    }

    /** Handles a target's reply in a half-open flow. Returns null if the packet belongs to no half-open flow. */
    private FlowMatch openReply(Hook hook, Side side, ParsedPacket packet) throws Refusal {
        Flow halfOpen = state.refresh(state.table.findReply(packet.key(), Flow.HALF_OPEN, state.now));
        if (halfOpen == null) {
            return null;
        }
        if (halfOpen.state == State.SYN_SENT
                && !halfOpen.unproven
                && !packet.isLaterFragment
                && (packet.tcpFlags & (SYN | RST)) == 0
                && payloadLength(packet) != 0) {
            // A target never sends data before its SYN-ACK. So this data must belong to a separate connection, which
            // the client opened directly to the target. (The BPF code treats empty ACKs the same way.)
            halfOpen.hasDirectConnection = true;
            return null;
        }
        boolean confirms = concernsHandshake(packet, halfOpen) && replyConfirms(hook, side, packet, halfOpen);
        return new FlowMatch(halfOpen, true, confirms && confirm(packet, halfOpen, true));
    }

    private static boolean isLeftToEgress(Hook hook, Side side, ParsedPacket reply, Flow flow) {
        return Output.routingReason(hook, side, reply, RouteModel.to(reply.destination), Rewrite.of(flow, true))
                == Reason.REPLY_BY_STACK;
    }

    private FlowMatch promoteReply(Hook hook, Side side, ParsedPacket packet) throws Refusal {
        Flow replica = state.table.findReply(packet.key(), Flow.REPLICATED, state.now);
        if (replica == null || !ReplicaModel.resolveTarget(replica, selection)) {
            return null;
        }
        if (Output.isLeftToPeer(hook, packet, replica)) {
            throw new Refusal(Reason.NOT_SERVICE);
        }
        boolean promotes = (packet.tcpFlags & SYN) == 0 && output.isFromTarget(hook, side, packet);
        return new FlowMatch(replica, true, promotes && confirm(packet, replica, true));
    }

    private FlowMatch promoteForward(Side side, ParsedPacket packet) throws Refusal {
        Flow replica = state.table.findForward(packet.key(), Flow.REPLICATED, state.now);
        if (replica == null || belongsToNewFlow(packet)) {
            return null;
        }
        boolean udp = packet.protocol == UDP;
        if (!ReplicaModel.resolveTarget(replica, selection)) {
            if (udp) {
                return null;
            }
            throw new Refusal(Reason.NO_TARGET);
        }
        if (udp && !selection.mayServe(packet, side, replica.target, SelectionModel.PacketKind.DATAGRAM)) {
            return null;
        }
        return new FlowMatch(replica, false, confirm(packet, replica, false));
    }

    /**
     * Whether a client's packet belongs to a new, half-open flow rather than to an older connection with the same
     * ports.
     */
    boolean belongsToNewFlow(ParsedPacket packet) {
        Flow halfOpen = state.table.findForward(packet.key(), Flow.HALF_OPEN, state.now);
        if (halfOpen == null || isPickedUp(halfOpen)) {
            return false;
        }
        return !halfOpen.isInHandshake()
                || (packet.tcpFlags & RST) != 0
                || (halfOpen.state == State.SYN_RECEIVED && completesHandshake(packet, halfOpen));
    }

    private static boolean completesHandshake(ParsedPacket packet, Flow halfOpen) {
        if ((packet.tcpFlags & (ACK | SYN)) != ACK) {
            return false;
        }
        int ackOffset = packet.frame.u32(packet.l4Offset + 8) - halfOpen.acknowledgment;
        return ackOffset >= 0 && ackOffset < 65536;
    }

    /** Whether a reply passes the reverse path check and establishes the half-open flow. */
    private boolean replyConfirms(Hook hook, Side side, ParsedPacket packet, Flow halfOpen) {
        boolean proven = output.isFromTarget(hook, side, packet);
        if (!proven && !halfOpen.unproven && packet.protocol == TCP && (packet.tcpFlags & RST) == 0) {
            halfOpen.unproven = true;
            halfOpen.awaitsAck = halfOpen.isInHandshake();
        }
        // The egress hook needs the flow to translate an RST that the kernel forwards.
        boolean mustKeepFlow = (packet.tcpFlags & RST) != 0 && isLeftToEgress(hook, side, packet, halfOpen);
        return proven && !mustKeepFlow && targetConfirms(packet, halfOpen);
    }

    private FlowMatch openForward(Side side, ParsedPacket packet) throws Refusal {
        Optional<Listener> listener = selection.listener(packet, side);
        if (listener.isPresent() && !listener.get().acceptsMidStream() && packet.isNonUnicast()) {
            throw new Refusal(Reason.NOT_UNICAST);
        }
        boolean opens = packet.protocol == UDP || isPureSyn(packet);
        Flow halfOpen = opens && listener.isPresent() ? null : state.halfOpen(packet.key());
        if (halfOpen != null) {
            return advance(packet, halfOpen, false);
        }
        if (listener.isEmpty()) {
            throw new Refusal(Reason.NOT_SERVICE);
        }
        if (!opens && !listener.get().acceptsMidStream()) {
            throw new Refusal(Reason.NO_FLOW);
        }
        return openFlow(listener.get(), packet);
    }

    private static boolean isPickedUp(Flow halfOpen) {
        return halfOpen.state == State.PICKED_UP || halfOpen.state == State.PICKED_UP_FIN;
    }

    /** Handles a packet that opens a flow, or a retransmission of it. */
    private FlowMatch openFlow(Listener listener, ParsedPacket packet) throws Refusal {
        Flow existing = state.table.findForward(packet.key(), Flow.HALF_OPEN, state.now);
        SelectionModel.Result chosen = selection.choose(listener, packet);
        if (chosen.refusal() != Reason.NONE) {
            if (existing == null || isPureSyn(packet)) {
                throw new Refusal(chosen.refusal());
            }
            return advance(packet, state.refresh(existing), false); // an existing UDP flow needs no new target
        }
        if (existing != null) {
            return handleRetransmission(listener, packet, state.refresh(existing), chosen.target());
        }
        State initialState =
                packet.protocol == UDP ? State.UDP_NEW : isPureSyn(packet) ? State.SYN_SENT : State.PICKED_UP;
        if (initialState != State.PICKED_UP) {
            requireWithinLimits(packet, chosen.target());
        }
        Flow halfOpen = newFlow(packet.key(), listener, chosen.target(), initialState);
        if (state.table.findSlot(packet.family).isEmpty()) {
            throw new Refusal(Reason.NO_ROOM);
        }
        if (!state.hasHalfOpenConflict(halfOpen)) {
            state.addHalfOpen(halfOpen);
            return advance(packet, halfOpen, true);
        }
        Flow moved = packet.isLaterFragment || initialState == State.PICKED_UP
                ? null
                : moveToNextTarget(listener, packet, null);
        if (moved == null) {
            throw new Refusal(Reason.REPLY_TAKEN);
        }
        return advance(packet, moved, true);
    }

    private Flow newFlow(Key key, Listener listener, int target, State initialState) {
        Role role = selection.role(target);
        Flow flow = new Flow(key, listener.proxy(), role.address(key.family()), role.port(), initialState);
        flow.target = target;
        return flow;
    }

    private void requireWithinLimits(ParsedPacket packet, int target) throws Refusal {
        if (!state.sourceLimitAllows(packet.source, packet.protocol, setup)) {
            throw new Refusal(Reason.SOURCE_LIMITED);
        }
        if (!state.targetLimitAllows(target, packet.protocol, setup)) {
            throw new Refusal(Reason.TARGET_LIMITED);
        }
    }

    /**
     * Handles a retransmission of the client's first packet. Tries another target if the flow's current target is
     * unavailable or already has a connection from the same client port.
     */
    private FlowMatch handleRetransmission(Listener listener, ParsedPacket packet, Flow halfOpen, int chosen)
            throws Refusal {
        boolean isSyn = packet.protocol == TCP;
        boolean movable = !packet.isLaterFragment && !isPickedUp(halfOpen) && (halfOpen.state != State.GUEST || !isSyn);
        boolean replyKeyTaken = movable && state.isReplyKeyTaken(halfOpen);
        boolean keepsTarget = halfOpen.target == chosen
                || halfOpen.state == State.SYN_RECEIVED && state.now - halfOpen.created < 2 * Setup.HZ
                || selection.mayServe(
                        listener,
                        packet,
                        halfOpen.target,
                        isSyn ? SelectionModel.PacketKind.SYN : SelectionModel.PacketKind.DATAGRAM);
        if (keepsTarget && !replyKeyTaken && !halfOpen.hasDirectConnection) {
            return advance(packet, halfOpen, false);
        }
        Flow moved = movable ? moveToNextTarget(listener, packet, halfOpen) : null;
        if (moved != null) {
            return advance(packet, moved, true);
        }
        if (replyKeyTaken) {
            throw new Refusal(Reason.REPLY_TAKEN);
        }
        if (!keepsTarget && isPureSyn(packet)) {
            throw new Refusal(Reason.NO_TARGET);
        }
        return advance(packet, halfOpen, false);
    }

    /**
     * Moves a half-open flow to the next target. Skips each target that already has a connection from the same client
     * address and port. Returns null if no target is left.
     */
    private Flow moveToNextTarget(Listener listener, ParsedPacket packet, Flow oldFlow) {
        State initialState = packet.protocol == UDP ? State.UDP_NEW : State.SYN_SENT;
        return selection.candidates(listener, packet).stream()
                .map(target -> newFlow(packet.key(), listener, target, initialState))
                .filter(moved -> !state.isReplyKeyTaken(moved) && !state.hasHalfOpenConflict(moved))
                .filter(moved -> state.targetLimitAllows(moved.target, packet.protocol, setup))
                .findFirst()
                .filter(moved -> {
                    state.remove(oldFlow);
                    return state.addHalfOpen(moved);
                })
                .orElse(null);
    }

    /**
     * Handles a packet from the client of a half-open flow.
     *
     * @param isNew whether this packet created the flow
     */
    private FlowMatch advance(ParsedPacket packet, Flow halfOpen, boolean isNew) throws Refusal {
        if (packet.isLaterFragment) {
            return new FlowMatch(halfOpen, false, false);
        }
        if ((packet.tcpFlags & (FIN | RST)) == FIN && isPickedUp(halfOpen)) {
            halfOpen.state = State.PICKED_UP_FIN;
            halfOpen.acknowledgment = sequenceAfterFin(packet);
            halfOpen.flags = Flow.FIN_CLIENT;
        }
        if (isNew || !clientConfirms(packet, halfOpen)) {
            return new FlowMatch(halfOpen, false, false);
        }
        if (halfOpen.state == State.SYN_RECEIVED) {
            Reason refusal = state.chargeHandshake(halfOpen, setup);
            if (refusal != Reason.NONE) {
                throw new Refusal(refusal);
            }
        }
        return new FlowMatch(halfOpen, false, confirm(packet, halfOpen, false));
    }

    /**
     * Establishes a flow, unless the table is full or the flow conflicts with another. Returns whether it succeeded.
     */
    private boolean confirm(ParsedPacket packet, Flow flow, boolean fromTarget) throws Refusal {
        State oldState = flow.state;
        boolean isClientFin = !fromTarget && (packet.tcpFlags & FIN) != 0;
        int acknowledgment = isClientFin ? sequenceAfterFin(packet) : flow.acknowledgment;
        boolean acksFin = fromTarget && acksFin(packet, flow);
        Flow.Status status = new Flow.Status(State.ESTABLISHED, flow.flags);
        if ((packet.tcpFlags & (FIN | RST)) != 0) {
            status = status.afterFinOrRst(fromTarget, packet.tcpFlags, acksFin);
        }
        ModelState.Confirmation result = state.confirm(flow, status, setup);
        if (result == ModelState.Confirmation.REPLY_TAKEN) {
            if (fromTarget) {
                return false;
            }
            throw new Refusal(Reason.REPLY_TAKEN);
        }
        if (oldState == State.SYN_RECEIVED && result != ModelState.Confirmation.DUPLICATE) {
            state.count(flow.target, Count.HANDSHAKES, 1);
        }
        if (result == ModelState.Confirmation.FULL) {
            state.count(Reason.TABLE_FULL);
            if (oldState != State.SHADOWED && oldState != State.GUEST) {
                flow.state = State.GUEST;
                flow.acknowledgment = acknowledgment;
                state.table.touch(flow);
            }
        }
        if (result != ModelState.Confirmation.DONE) {
            return false;
        }
        flow.acknowledgment = acknowledgment;
        if (oldState == State.SHADOWED) {
            state.count(Reason.PROMOTED);
        }
        return true;
    }

    private boolean clientConfirms(ParsedPacket packet, Flow halfOpen) {
        if (packet.protocol == UDP) {
            return halfOpen.state != State.UDP_NEW || state.isOneSecondOld(halfOpen);
        }
        if (halfOpen.unproven && (halfOpen.isInHandshake() || isPickedUp(halfOpen))) {
            if (isPureSyn(packet) && halfOpen.hasUnprovenHandshake()) {
                state.count(halfOpen.target, Count.SYNS, 1);
            }
            boolean closes = (packet.tcpFlags & (FIN | RST)) != 0;
            halfOpen.awaitsAck = (packet.tcpFlags & SYN) != 0 || closes && halfOpen.awaitsAck;
        }
        if ((packet.tcpFlags & RST) != 0) {
            if (halfOpen.isInHandshake()) {
                state.remove(halfOpen);
            }
            return false;
        }
        return halfOpen.state == State.GUEST
                || (halfOpen.state == State.SYN_RECEIVED && completesHandshake(packet, halfOpen));
    }

    /** Whether a target's packet changes the state of a half-open flow. */
    private boolean concernsHandshake(ParsedPacket packet, Flow halfOpen) {
        if (packet.isLaterFragment) {
            return false;
        }
        if (packet.protocol == UDP) {
            return halfOpen.state != State.UDP_ANSWERED || state.isOneSecondOld(halfOpen);
        }
        return (packet.tcpFlags & (SYN | RST)) != 0 || isPickedUp(halfOpen) || halfOpen.state == State.GUEST;
    }

    private boolean targetConfirms(ParsedPacket packet, Flow halfOpen) {
        if (packet.protocol == UDP) {
            if (halfOpen.state == State.GUEST || state.isOneSecondOld(halfOpen)) {
                return true;
            }
            halfOpen.state = State.UDP_ANSWERED;
            return false;
        }
        if ((packet.tcpFlags & RST) != 0) {
            if (halfOpen.isInHandshake() && !halfOpen.hasUnprovenHandshake()) {
                state.count(halfOpen.target, Count.HANDSHAKE_RESETS, 1);
            }
            state.remove(halfOpen);
            return false;
        }
        if ((packet.tcpFlags & SYN) != 0) {
            if (halfOpen.state != State.GUEST) {
                halfOpen.state = State.SYN_RECEIVED;
                halfOpen.acknowledgment = packet.frame.u32(packet.l4Offset + 4) + 1;
            }
            return false;
        }
        if ((packet.tcpFlags & FIN) != 0 && halfOpen.state == State.GUEST) {
            halfOpen.state = State.GUEST_CLOSING;
            return false;
        }
        return isPickedUp(halfOpen) || halfOpen.state == State.GUEST;
    }
}
