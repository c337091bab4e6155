package io.weir.packet.model;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static io.weir.packet.model.Segments.behindFin;
import static io.weir.packet.model.Segments.isOpening;
import static io.weir.packet.model.Segments.payload;
import static io.weir.packet.model.Segments.takesFin;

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

/**
 * Models a packet that has no established local flow. Such a packet opens a flow, advances a handshake, or makes this
 * node take over a replicated flow.
 */
final class Unconfirmed {

    private final Memory memory;
    private final Output output;
    private final Setup setup;
    private final Choice choice;

    Unconfirmed(Memory memory, Output output, Setup setup, Choice choice) {
        this.memory = memory;
        this.output = output;
        this.setup = setup;
        this.choice = choice;
    }

    Found open(Hook hook, Side side, Reading packet) throws Refusal {
        boolean asksPeers = !isOpening(packet) && memory.hasShadows();
        Found found = null;
        if (choice.isTargetPort(packet.sourcePort)) {
            found = openReply(hook, side, packet);
            found = found == null && asksPeers ? promoteReply(hook, side, packet) : found;
        }
        if (found != null) {
            return found;
        }
        if (hook == Hook.EGRESS || !choice.isListened(packet.destinationPort, packet.protocol)) {
            throw new Refusal(Reason.NOT_SERVICE);
        }
        found = asksPeers ? promoteForward(side, packet) : null;
        return found == null ? openForward(side, packet) : found;
    }

    /** Handles a target's reply in a half-open flow. Returns null if the packet belongs to no half-open flow. */
    private Found openReply(Hook hook, Side side, Reading packet) throws Refusal {
        Flow half = memory.renewed(memory.table.ofTarget(packet.key(), Flow.HALF_OPEN, memory.now));
        if (half == null) {
            return null;
        }
        if (half.state == State.SYN_SENT
                && !packet.later
                && (packet.tcpFlags & (SYN | RST)) == 0
                && payload(packet) != 0) {
            // This flow still waits for a SYN-ACK, but the target has sent data. So the packet must belong to another
            // connection with the same addresses and ports.
            //
            // The BPF code draws the same conclusion from an empty ACK. This model omits that case, because no test
            // needs it.
            half.another = true;
            return null;
        }
        boolean confirms = concernsHandshake(packet, half) && answerConfirms(hook, side, packet, half);
        return new Found(half, true, confirms && confirm(packet, half, true));
    }

    private Found promoteReply(Hook hook, Side side, Reading packet) throws Refusal {
        Flow shadowed = memory.table.ofTarget(packet.key(), Flow.SHADOWED, memory.now);
        if (shadowed == null || !Peers.resolve(shadowed, choice)) {
            return null;
        }
        if (Output.isLeftToPeer(hook, packet, shadowed)) {
            throw new Refusal(Reason.NOT_SERVICE);
        }
        boolean takes = (packet.tcpFlags & SYN) == 0 && output.isFromTarget(hook, side, packet);
        return new Found(shadowed, true, takes && confirm(packet, shadowed, true));
    }

    private Found promoteForward(Side side, Reading packet) throws Refusal {
        Flow shadowed = memory.table.ofClient(packet.key(), Flow.SHADOWED, memory.now);
        if (shadowed == null || isBegunAnew(packet)) {
            return null;
        }
        boolean udp = packet.protocol == UDP;
        if (!Peers.resolve(shadowed, choice)) {
            if (udp) {
                return null;
            }
            throw new Refusal(Reason.NO_TARGET);
        }
        if (udp && !choice.mayServe(packet, side, shadowed.target, Choice.How.DATAGRAMS)) {
            return null;
        }
        return new Found(shadowed, false, confirm(packet, shadowed, false));
    }

    /**
     * Whether a client's packet belongs to a new, half-open flow rather than to an older connection with the same
     * ports.
     */
    boolean isBegunAnew(Reading packet) {
        Flow half = memory.table.ofClient(packet.key(), Flow.HALF_OPEN, memory.now);
        if (half == null || isPickedUp(half)) {
            return false;
        }
        boolean isHandshake = half.state == State.SYN_SENT || half.state == State.SYN_RECEIVED;
        return !isHandshake
                || (packet.tcpFlags & RST) != 0
                || (half.state == State.SYN_RECEIVED && completes(packet, half));
    }

    private static boolean completes(Reading packet, Flow half) {
        if ((packet.tcpFlags & (ACK | SYN)) != ACK) {
            return false;
        }
        int ahead = packet.frame.u32(packet.transport + 8) - half.acknowledgment;
        return ahead >= 0 && ahead < 65536;
    }

    /** Whether a reply passes the reverse path check and establishes the half-open flow. */
    private boolean answerConfirms(Hook hook, Side side, Reading packet, Flow half) {
        boolean proven = output.isFromTarget(hook, side, packet);
        half.unproven |= !proven && packet.protocol == TCP && (packet.tcpFlags & RST) == 0;
        return proven && targetConfirms(packet, half);
    }

    private Found openForward(Side side, Reading packet) throws Refusal {
        Optional<Listener> listener = choice.listener(packet, side);
        if (listener.isPresent() && !listener.get().pickUp() && packet.isForMany()) {
            throw new Refusal(Reason.NOT_UNICAST);
        }
        boolean opens = packet.protocol == UDP || isOpening(packet);
        Flow half = opens && listener.isPresent() ? null : memory.halfOpen(packet.key());
        if (half != null) {
            return goOn(packet, half, false);
        }
        if (listener.isEmpty()) {
            throw new Refusal(Reason.NOT_SERVICE);
        }
        if (!opens && !listener.get().pickUp()) {
            throw new Refusal(Reason.NO_FLOW);
        }
        return begin(listener.get(), packet);
    }

    private static boolean isPickedUp(Flow half) {
        return half.state == State.PICKED_UP || half.state == State.PICKED_UP_FIN;
    }

    /** Handles a packet that opens a flow, or a retransmission of it. */
    private Found begin(Listener listener, Reading packet) throws Refusal {
        Flow known = memory.table.ofClient(packet.key(), Flow.HALF_OPEN, memory.now);
        Choice.Result chosen = choice.choose(listener, packet);
        if (chosen.refused() != Reason.NONE) {
            if (known == null || isOpening(packet)) {
                throw new Refusal(chosen.refused());
            }
            return goOn(packet, memory.renewed(known), false); // an existing UDP flow needs no new target
        }
        if (known != null) {
            return resume(listener, packet, memory.renewed(known), chosen.target());
        }
        State state = packet.protocol == UDP ? State.UDP_NEW : isOpening(packet) ? State.SYN_SENT : State.PICKED_UP;
        if (state != State.PICKED_UP) {
            requireWithinLimits(packet, chosen.target());
        }
        Flow half = toward(packet.key(), listener, chosen.target(), state);
        if (memory.table.place(packet.family).isEmpty()) {
            throw new Refusal(Reason.NO_ROOM);
        }
        if (!memory.isShared(half)) {
            memory.begin(half);
            return goOn(packet, half, true);
        }
        Flow other = packet.later || state == State.PICKED_UP ? null : elsewhere(listener, packet, null);
        if (other == null) {
            throw new Refusal(Reason.REPLY_TAKEN);
        }
        return goOn(packet, other, true);
    }

    private Flow toward(Key key, Listener listener, int target, State state) {
        Role role = choice.role(target);
        Flow flow = new Flow(key, listener.proxy(), role.address(key.family()), role.port(), state);
        flow.target = target;
        return flow;
    }

    private void requireWithinLimits(Reading packet, int target) throws Refusal {
        if (!memory.takesSource(packet.source, packet.protocol, setup)) {
            throw new Refusal(Reason.SOURCE_LIMITED);
        }
        if (!memory.takesTarget(target, packet.protocol, setup)) {
            throw new Refusal(Reason.TARGET_LIMITED);
        }
    }

    /**
     * Handles a retransmission of the client's first packet. Tries another target if the flow's current target is
     * unavailable or already has a connection from the same client port.
     */
    private Found resume(Listener listener, Reading packet, Flow half, int chosen) throws Refusal {
        boolean isSyn = packet.protocol == TCP;
        boolean movable = !packet.later && !isPickedUp(half) && (half.state != State.GUEST || !isSyn);
        boolean taken = movable && memory.isTaken(half);
        boolean served = half.target == chosen
                || choice.mayServe(listener, packet, half.target, isSyn ? Choice.How.NEW : Choice.How.DATAGRAMS);
        if (served && !taken && !half.another) {
            return goOn(packet, half, false);
        }
        Flow other = movable ? elsewhere(listener, packet, half) : null;
        if (other != null) {
            return goOn(packet, other, true);
        }
        if (taken) {
            throw new Refusal(Reason.REPLY_TAKEN);
        }
        if (!served && isOpening(packet)) {
            throw new Refusal(Reason.NO_TARGET);
        }
        return goOn(packet, half, false);
    }

    /**
     * Moves a half-open flow to the next target. Skips each target that already has a connection from the same client
     * address and port. Returns null if no target is left.
     */
    private Flow elsewhere(Listener listener, Reading packet, Flow before) {
        State state = packet.protocol == UDP ? State.UDP_NEW : State.SYN_SENT;
        return choice.inTurn(listener, packet).stream()
                .map(target -> toward(packet.key(), listener, target, state))
                .filter(other -> !memory.isTaken(other) && !memory.isShared(other))
                .filter(other -> memory.takesTarget(other.target, packet.protocol, setup))
                .findFirst()
                .filter(other -> {
                    memory.forget(before);
                    return memory.begin(other);
                })
                .orElse(null);
    }

    /**
     * Handles a client's packet whose flow is half open.
     *
     * @param isNew whether this packet created the flow
     */
    private Found goOn(Reading packet, Flow half, boolean isNew) throws Refusal {
        if (packet.later) {
            return new Found(half, false, false);
        }
        if ((packet.tcpFlags & (FIN | RST)) == FIN && isPickedUp(half)) {
            half.state = State.PICKED_UP_FIN;
            half.acknowledgment = behindFin(packet);
            half.flags = Flow.FIN_CLIENT;
        }
        if (isNew || !clientConfirms(packet, half)) {
            return new Found(half, false, false);
        }
        if (half.state == State.SYN_RECEIVED) {
            Reason limited = memory.completes(half, setup);
            if (limited != Reason.NONE) {
                throw new Refusal(limited);
            }
        }
        return new Found(half, false, confirm(packet, half, false));
    }

    /**
     * Tries to mark a flow as established, and returns whether that worked. It can fail in two ways:
     *
     * <ul>
     * <li>The flow table is full. The method returns false.
     * <li>The flow's replies would also match another flow. The method returns false for a target's packet, and
     *     throws {@link Refusal} for a client's packet.
     * </ul>
     */
    private boolean confirm(Reading packet, Flow flow, boolean byTarget) throws Refusal {
        State before = flow.state;
        boolean noted = !byTarget && (packet.tcpFlags & FIN) != 0;
        int acknowledgment = noted ? behindFin(packet) : flow.acknowledgment;
        boolean taken = byTarget && takesFin(packet, flow);
        Flow.Standing standing = new Flow.Standing(State.ESTABLISHED, flow.flags);
        if ((packet.tcpFlags & (FIN | RST)) != 0) {
            standing = standing.closed(byTarget, packet.tcpFlags, taken);
        }
        Memory.Confirmation result = memory.confirm(flow, standing, setup);
        if (result == Memory.Confirmation.TAKEN) {
            if (byTarget) {
                return false;
            }
            throw new Refusal(Reason.REPLY_TAKEN);
        }
        if (before == State.SYN_RECEIVED && result != Memory.Confirmation.ALREADY) {
            memory.count(flow.target, Count.HANDSHAKES, 1);
        }
        if (result == Memory.Confirmation.FULL) {
            memory.count(Reason.TABLE_FULL);
            if (before != State.SHADOWED && before != State.GUEST) {
                flow.state = State.GUEST;
                flow.acknowledgment = acknowledgment;
                memory.table.turn(flow);
            }
        }
        if (result != Memory.Confirmation.DONE) {
            return false;
        }
        flow.acknowledgment = acknowledgment;
        if (before == State.SHADOWED) {
            memory.count(Reason.PROMOTED);
        }
        return true;
    }

    private boolean clientConfirms(Reading packet, Flow half) {
        if (packet.protocol == UDP) {
            return half.state != State.UDP_NEW || memory.isLasting(half);
        }
        if ((packet.tcpFlags & RST) != 0) {
            if (half.state == State.SYN_SENT || half.state == State.SYN_RECEIVED) {
                memory.forget(half);
            }
            return false;
        }
        return half.state == State.GUEST || (half.state == State.SYN_RECEIVED && completes(packet, half));
    }

    /** Whether a target's packet changes the state of a half-open flow. */
    private boolean concernsHandshake(Reading packet, Flow half) {
        if (packet.later) {
            return false;
        }
        if (packet.protocol == UDP) {
            return half.state != State.UDP_ANSWERED || memory.isLasting(half);
        }
        return (packet.tcpFlags & (SYN | RST)) != 0 || isPickedUp(half) || half.state == State.GUEST;
    }

    private boolean targetConfirms(Reading packet, Flow half) {
        if (packet.protocol == UDP) {
            if (half.state == State.GUEST || memory.isLasting(half)) {
                return true;
            }
            half.state = State.UDP_ANSWERED;
            return false;
        }
        if ((packet.tcpFlags & RST) != 0) {
            if (half.state == State.SYN_SENT || half.state == State.SYN_RECEIVED) {
                memory.count(half.target, Count.HANDSHAKE_RESETS, 1);
            }
            memory.forget(half);
            return false;
        }
        if ((packet.tcpFlags & SYN) != 0) {
            if (half.state != State.GUEST) {
                half.state = State.SYN_RECEIVED;
                half.acknowledgment = packet.frame.u32(packet.transport + 4) + 1;
            }
            return false;
        }
        if ((packet.tcpFlags & FIN) != 0 && half.state == State.GUEST) {
            half.state = State.GUEST_CLOSING;
            return false;
        }
        return isPickedUp(half) || half.state == State.GUEST;
    }
}
