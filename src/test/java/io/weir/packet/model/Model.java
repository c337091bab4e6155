package io.weir.packet.model;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;

import io.weir.dataplane.abi.Reason;
import io.weir.packet.Counters.Count;
import io.weir.packet.Hook;
import io.weir.packet.Role;
import io.weir.packet.Setup;
import io.weir.packet.Side;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.PieceKey;
import io.weir.packet.Tables.State;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Decides what happens to each packet, in the steps of the design: find the flow or open one, translate, send. */
final class Model {

    private static final int PIECE_SECONDS = 60;
    private static final int TELLING = SYN | FIN | RST;

    /** Obstacles for which the kernel's stack finds the next hop's MAC and sends the packet. */
    private static final Set<Reason> NEIGHBOUR_ASKED =
            Set.of(Reason.NO_NEIGHBOUR, Reason.REPLY_NO_NEIGHBOUR, Reason.LINK_LOCAL);

    final Memory memory;
    private final Peers peers;
    private Setup setup;
    private Choice choice;

    /** @param room the capacity of the flow tables */
    Model(Setup setup, int room) {
        this.memory = new Memory(room, setup.buckets() == 1);
        this.peers = new Peers(memory);
        install(setup);
    }

    /** @param frame the resulting packet; null if it is dropped and its bytes do not matter */
    record Outcome(Hook.Verdict verdict, byte[] frame) {}

    /** Applies a message from a peer about a flow. False: it could mean either of two flows, and nothing is done. */
    boolean told(Histories.Word word) {
        if (word.what() == Histories.What.CARRIES && peers.isAmbiguous(word.flow())) {
            return false;
        }
        switch (word.what()) {
            case CARRIES -> peers.put(word.owner(), word.flow(), setup);
            case ENDED -> peers.remove(word.owner(), word.flow());
            case SHARED -> peers.handOver(word.owner(), word.other(), word.flow());
            case LEFT -> peers.claim(word.owner(), word.flow(), choice, setup);
        }
        return true;
    }

    void install(Setup changed) {
        setup = changed;
        choice = new Choice(changed);
    }

    /** The flow of a packet, whether that goes to the client, and whether the flow is confirmed. */
    private record Found(Flow flow, boolean reply, boolean confirmed) {}

    /** The reason why a packet is not translated. */
    private static final class Refusal extends Exception {
        private static final long serialVersionUID = 1;
        private final transient Reason reason;

        Refusal(Reason reason) {
            super(reason.name(), null, false, false);
            this.reason = reason;
        }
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
                && !(!known.reply && yields(packet, known.flow))
                && !(!known.reply && packet.protocol == UDP && leavesTarget(side, packet, known.flow))
                && follow(hook, side, packet, known)
                && ((packet.tcpFlags & TELLING) == 0 || change(hook, side, packet, known));
        return carry(hook, side, packet, goesOn ? known : open(hook, side, packet));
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

    private static boolean isOpening(Reading packet) {
        return (packet.tcpFlags & (SYN | ACK | RST | FIN)) == SYN;
    }

    /** The confirmed flow of a packet, or null. */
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

    /** Whether a packet belongs to the connection that the client's port has begun since. */
    private boolean yields(Reading packet, Flow flow) {
        if ((flow.flags & Flow.CONTESTED) == 0 || isOpening(packet)) {
            return false;
        }
        if (!isBegunAnew(packet)) {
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

    /** A datagram asks once a second whether it still goes there. */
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

    /** What any packet does to its flow; false if that has ended and the packet is about another one. */
    private boolean follow(Hook hook, Side side, Reading packet, Found known) {
        Flow flow = known.flow;
        boolean isPlain = (packet.tcpFlags & TELLING) == 0;
        if (flow.state == State.CLOSING && known.reply) {
            boolean isDone = (flow.flags & Flow.OVER) != 0 || (packet.tcpFlags & (SYN | RST)) != 0;
            if (isDone && memory.table.ofTarget(packet.key(), Flow.HALF_OPEN, memory.now) != null) {
                return false;
            }
            if (isPlain
                    && (flow.flags & Flow.OVER) == 0
                    && takesFin(packet, flow)
                    && isFromTarget(hook, side, packet)) {
                flow.flags |= Flow.OVER;
            }
        }
        if (isPlain && memory.now - flow.seen >= Setup.HZ) {
            flow.revive();
            flow.seen = memory.now;
        }
        return true;
    }

    /** What SYN, FIN and RST do to their flow; false if that has ended and the packet is about another one. */
    private boolean change(Hook hook, Side side, Reading packet, Found known) {
        Flow flow = known.flow;
        boolean ends = (packet.tcpFlags & (FIN | RST)) != 0;
        if (!known.reply && isOpening(packet)) {
            return reopens(side, packet, flow);
        }
        if (!known.reply && !ends) {
            return true;
        }
        boolean proven = !known.reply || isFromTarget(hook, side, packet);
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
        Flow flow = known.flow;
        boolean taken = known.reply && takesFin(packet, flow);
        if (!known.reply && (packet.tcpFlags & FIN) != 0) {
            flow.acknowledgment = behindFin(packet);
        }
        boolean early = flow.state == State.ESTABLISHED && memory.now - flow.created <= Setup.HZ;
        if (known.reply && early && (packet.tcpFlags & RST) != 0) {
            memory.count(flow.target, Count.EARLY_RESETS, 1);
        }
        flow.become(flow.standing().closed(known.reply, packet.tcpFlags, taken));
    }

    /** Whether a SYN goes to the flow's target; else a target is chosen for it, and the flow stays until that is proven. */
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

    /**
     * Whether a packet with a target's address came from the interface that leads to the target. With a VLAN tag, this cannot
     * always be known.
     */
    private boolean isFromTarget(Hook hook, Side side, Reading packet) {
        boolean isHidden = packet.tagged && hook != Hook.EGRESS && Way.mayBeTagged(packet.source);
        if (isHidden || Way.leadsTo(packet.source, side)) {
            return true;
        }
        memory.count(Reason.REPLY_UNPROVEN);
        return false;
    }

    /** Whether a target's packet acknowledges the client's FIN. */
    private static boolean takesFin(Reading packet, Flow flow) {
        return (packet.tcpFlags & ACK) != 0
                && (flow.flags & Flow.FIN_CLIENT) != 0
                && ((packet.frame.u32(packet.transport + 8) - flow.acknowledgment) & 0xffffff) == 0;
    }

    /** The number that acknowledges a packet with FIN. */
    private static int behindFin(Reading packet) {
        return packet.frame.u32(packet.transport + 4) + payload(packet) + 1;
    }

    private static int payload(Reading packet) {
        return packet.end - packet.transport - (packet.frame.u8(packet.transport + 12) >> 4) * 4;
    }

    private Found open(Hook hook, Side side, Reading packet) throws Refusal {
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

    /** A target's packet that may answer a half-open flow. */
    private Found openReply(Hook hook, Side side, Reading packet) throws Refusal {
        Flow half = memory.renewed(memory.table.ofTarget(packet.key(), Flow.HALF_OPEN, memory.now));
        if (half == null) {
            return null;
        }
        if (half.state == State.SYN_SENT
                && !packet.later
                && (packet.tcpFlags & (SYN | RST)) == 0
                && payload(packet) != 0) {
            half.another =
                    true; // no data answer a SYN; no history has a direct connection that a bare ACK could belong to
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
        boolean takes = (packet.tcpFlags & SYN) == 0 && isFromTarget(hook, side, packet);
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
     * Whether a client's packet belongs to a newer connection that started on this node. Connections that were picked up did not
     * start here.
     */
    private boolean isBegunAnew(Reading packet) {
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

    /** Whether a packet comes from the half-open flow's target and confirms the flow. */
    private boolean answerConfirms(Hook hook, Side side, Reading packet, Flow half) {
        boolean proven = isFromTarget(hook, side, packet);
        half.unproven |= !proven && packet.protocol == TCP && (packet.tcpFlags & RST) == 0;
        return proven && targetConfirms(packet, half);
    }

    private Found openForward(Side side, Reading packet) throws Refusal {
        Optional<Setup.Listener> listener = choice.listener(packet, side);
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

    /** A packet that opens a flow, or does so again. */
    private Found begin(Setup.Listener listener, Reading packet) throws Refusal {
        Flow known = memory.table.ofClient(packet.key(), Flow.HALF_OPEN, memory.now);
        Choice.Result chosen = choice.choose(listener, packet);
        if (chosen.refused() != Reason.NONE) {
            if (known == null || isOpening(packet)) {
                throw new Refusal(chosen.refused());
            }
            return goOn(packet, memory.renewed(known), false); // datagrams that have their target keep it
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

    private Flow toward(Key key, Setup.Listener listener, int target, State state) {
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
     * The client sends its first packet again. Another target is chosen if this one takes no more, serves the client's port for
     * another VIP, or has a connection of its own with it.
     */
    private Found resume(Setup.Listener listener, Reading packet, Flow half, int chosen) throws Refusal {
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

    /** Begins the flow with the next target that has none of the client's port; null if there is no such target. */
    private Flow elsewhere(Setup.Listener listener, Reading packet, Flow before) {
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

    /** A client's packet whose flow is half open. @param isNew whether this packet began it */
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
     * Confirms a flow by a packet. Returns whether that succeeded.
     *
     * @throws Refusal if it is the client's, and its target's answers could not be told apart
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

    private Outcome carry(Hook hook, Side side, Reading packet, Found found) throws Refusal {
        Rewrite flow = Rewrite.of(found.flow, found.reply);
        Way way = Way.to(flow.reply() ? packet.destination : flow.address());
        Reason obstacle = obstacle(hook, side, packet, way, flow);
        boolean byXdp = hook == Hook.XDP && packet.isPlain() && way.side() != Side.UNLINKED;
        if (obstacle != Reason.REPLY_BY_STACK) {
            memory.count(flow.target(), flow.reply() ? Count.PACKETS_REPLY : Count.PACKETS_FORWARD, 1);
            memory.count(flow.target(), flow.reply() ? Count.BYTES_REPLY : Count.BYTES_FORWARD, packet.bytes());
            if (setup.totals() && found.confirmed) {
                Memory.countTotals(found.flow, found.reply, packet.bytes());
            }
        }
        requireNoRefusal(obstacle);
        Translation translation = new Translation(packet, byXdp && obstacle == Reason.NONE);
        translation.translate(flow);
        return leave(hook, flow, translation, way, obstacle);
    }

    /** Ends the translation for obstacles that drop the packet or pass it on unchanged. */
    private static void requireNoRefusal(Reason obstacle) throws Refusal {
        if (obstacle.verdict() == Reason.Verdict.DROPPED || obstacle.verdict() == Reason.Verdict.PASSED) {
            throw new Refusal(obstacle);
        }
    }

    private Outcome leave(Hook hook, Rewrite flow, Translation translation, Way way, Reason obstacle) {
        if (hook == Hook.EGRESS) {
            return new Outcome(Hook.Verdict.PASSED, translation.bytes());
        }
        if (obstacle == Reason.NONE) {
            translation.route(way);
            return new Outcome(Hook.Verdict.SENT, translation.bytes());
        }
        memory.count(obstacle);
        if (NEIGHBOUR_ASKED.contains(obstacle)) {
            translation.routeToNeighbour();
            return new Outcome(Hook.Verdict.SENT, translation.bytes());
        }
        boolean toLoopback6 = obstacle == Reason.LOCAL_TARGET
                && !flow.reply()
                && flow.address().toString().equals("::1");
        if (toLoopback6) {
            translation.toLoopback();
            return new Outcome(Hook.Verdict.SENT, translation.bytes());
        }
        return new Outcome(Hook.Verdict.PASSED, translation.bytes());
    }

    /**
     * Packets to a link-local address that need the kernel's stack are not sent: the stack would use another interface or none.
     */
    private static Reason linkObstacle(Reading packet, Way way) {
        if (packet.tagged || packet.options || packet.bytes() > way.side().mtu()) {
            return Reason.LINK_UNREACHABLE;
        }
        return packet.hops <= 1 ? Reason.TTL_EXCEEDED : Reason.LINK_LOCAL;
    }

    private static Reason obstacle(Hook hook, Side side, Reading packet, Way way, Rewrite flow) {
        if (hook == Hook.EGRESS) {
            return Reason.NONE;
        }
        Reason obstacle = obstacle(side, packet, way);
        return flow.reply() ? replyObstacle(packet, way, obstacle) : obstacle;
    }

    /**
     * Whether TC translates the packet later, when the kernel's stack sends it. That needs an attached interface, and no tunnel
     * that hides the header.
     */
    private static boolean isTranslatedLater(Way way) {
        return switch (way.obstacle()) {
            case NOT_REDIRECTABLE -> false;
            case NO_ROUTE, LOCAL_TARGET -> true;
            default -> way.side() != Side.QUIET;
        };
    }

    private static Reason replyObstacle(Reading packet, Way way, Reason obstacle) {
        return switch (obstacle) {
            case NONE, LOCAL_TARGET -> obstacle;
            case NO_NEIGHBOUR -> Reason.REPLY_NO_NEIGHBOUR;
            case TTL_EXCEEDED -> Reason.REPLY_TTL_EXCEEDED;
            case MTU_EXCEEDED ->
                packet.whole ? Reason.REPLY_MTU_EXCEEDED : isTranslatedLater(way) ? Reason.REPLY_BY_STACK : obstacle;
            default -> isTranslatedLater(way) ? Reason.REPLY_BY_STACK : obstacle;
        };
    }

    private static Reason obstacle(Side side, Reading packet, Way way) {
        if (way.obstacle() == Reason.LINK_LOCAL) {
            return linkObstacle(packet, way);
        }
        if (packet.tagged) {
            return Reason.VLAN;
        }
        if (packet.options) {
            return Reason.IP_OPTIONS;
        }
        if (way.obstacle() != Reason.NONE && way.obstacle() != Reason.NO_NEIGHBOUR) {
            return way.obstacle();
        }
        if (packet.hops <= 1) {
            return Reason.TTL_EXCEEDED;
        }
        int mtu = Math.min(way.side().mtu(), 1500);
        boolean isPieceOfLarger =
                (packet.first || packet.later) && !packet.whole && (side == Side.LOOPBACK || mtu < side.mtu());
        return packet.bytes() > mtu || isPieceOfLarger ? Reason.MTU_EXCEEDED : way.obstacle();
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
        Rewrite flow = quoted(hook, answer);
        if (flow == null) {
            throw new Refusal(Reason.ICMP_UNMATCHED);
        }
        Way way = Way.to(flow.reply() ? packet.destination : flow.address());
        Reason obstacle = obstacle(hook, side, packet, way, flow);
        requireNoRefusal(obstacle);
        Translation translation = new Translation(packet, false);
        translation.translateError(quote, flow);
        return leave(hook, flow, translation, way, obstacle);
    }

    /** What the quoted packet's flow makes of an answer to it; null if there is none. */
    private Rewrite quoted(Hook hook, Key answer) {
        for (Set<State> states : List.of(Flow.CONFIRMED, Flow.HALF_OPEN, Flow.SHADOWED)) {
            Flow flow = memory.table.ofTarget(answer, states, memory.now);
            if (flow != null && (states != Flow.SHADOWED || Peers.resolve(flow, choice))) {
                return Rewrite.of(flow, true);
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
