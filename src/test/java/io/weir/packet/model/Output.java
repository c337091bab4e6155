package io.weir.packet.model;

import io.weir.packet.Hook;
import io.weir.packet.Role;
import io.weir.packet.Side;
import io.weir.packet.Tables.State;
import io.weir.packet.model.Model.Outcome;
import io.weir.stats.Reason;
import java.util.Set;

/** Models how the data path sends a packet, including the failures and the reverse path check. */
final class Output {

    /** These reason codes mean that the kernel resolves the next hop's MAC address and then sends the packet. */
    private static final Set<Reason> NEEDS_NEIGHBOUR =
            Set.of(Reason.NO_NEIGHBOUR, Reason.REPLY_NO_NEIGHBOUR, Reason.LINK_LOCAL);

    private final ModelState state;

    Output(ModelState state) {
        this.state = state;
    }

    /** Whether a reply passes the reverse path check: it must arrive on the interface that leads back to its sender. */
    boolean isFromTarget(Hook hook, Side side, ParsedPacket packet) {
        // Weir cannot tell which VLAN device will receive a tagged frame. So it accepts the frame if the sender is on
        // the test VLAN.
        boolean isDeviceUnknown = packet.tagged && hook != Hook.EGRESS && RouteModel.mayBeTagged(packet.source);
        if (isDeviceUnknown || RouteModel.usesInterface(packet.source, side)) {
            return true;
        }
        state.count(Reason.REPLY_UNPROVEN);
        return false;
    }

    /**
     * Whether this host should skip translating a reply, because a peer will translate it.
     *
     * <p>The model assumes that this host does not have the VIP. The real BPF program checks that.
     */
    static boolean isLeftToPeer(Hook hook, ParsedPacket packet, Flow flow) {
        // Plain NAT requires the load balancer to be the server's gateway. So a reply that goes to a gateway will reach
        // the peer.
        return hook == Hook.EGRESS
                && flow.state == State.SHADOWED
                && packet.source.equals(Role.LOCAL_TARGET.address(packet.family))
                && RouteModel.hasGateway(packet.destination);
    }

    static void requireNoRefusal(Reason reason) throws Refusal {
        if (reason.verdict() == Reason.Verdict.DROPPED || reason.verdict() == Reason.Verdict.PASSED) {
            throw new Refusal(reason);
        }
    }

    Outcome send(Hook hook, Rewrite rewrite, Translation translation, RouteModel route, Reason reason) {
        if (hook == Hook.EGRESS) {
            return new Outcome(Hook.Verdict.PASSED, translation.bytes());
        }
        if (reason == Reason.NONE) {
            translation.route(route);
            return new Outcome(Hook.Verdict.SENT, translation.bytes());
        }
        state.count(reason);
        if (NEEDS_NEIGHBOUR.contains(reason)) {
            translation.routeToNeighbour();
            return new Outcome(Hook.Verdict.SENT, translation.bytes());
        }
        boolean toLoopback6 = reason == Reason.LOCAL_TARGET
                && !rewrite.isReply()
                && rewrite.address().toString().equals("::1");
        if (toLoopback6) {
            translation.toLoopback();
            return new Outcome(Hook.Verdict.SENT, translation.bytes());
        }
        return new Outcome(Hook.Verdict.PASSED, translation.bytes());
    }

    /**
     * Decides what happens to a packet for a link-local address. The kernel cannot route it, so Weir must either
     * forward it directly or drop it.
     */
    private static Reason linkLocalReason(ParsedPacket packet, RouteModel route) {
        if (packet.tagged
                || packet.hasOptions
                || packet.ipLength() > route.side().mtu()) {
            return Reason.LINK_UNREACHABLE;
        }
        return packet.ttl <= 1 ? Reason.TTL_EXCEEDED : Reason.LINK_LOCAL;
    }

    static Reason routingReason(Hook hook, Side side, ParsedPacket packet, RouteModel route, Rewrite rewrite) {
        if (hook == Hook.EGRESS) {
            return Reason.NONE;
        }
        Reason reason = routingReason(side, packet, route);
        return rewrite.isReply() ? replyReason(packet, route, reason) : reason;
    }

    /** Whether a packet on this route can be translated later, at TC egress. */
    private static boolean isTranslatedLater(RouteModel route) {
        return switch (route.reason()) {
            case NOT_REDIRECTABLE -> false;
            case NO_ROUTE, LOCAL_TARGET -> true;
            default -> route.side() != Side.UNATTACHED;
        };
    }

    private static Reason replyReason(ParsedPacket packet, RouteModel route, Reason reason) {
        return switch (reason) {
            case NONE, LOCAL_TARGET -> reason;
            case NO_NEIGHBOUR -> Reason.REPLY_NO_NEIGHBOUR;
            case TTL_EXCEEDED -> Reason.REPLY_TTL_EXCEEDED;
            case MTU_EXCEEDED ->
                packet.dontFragment
                        ? Reason.REPLY_MTU_EXCEEDED
                        : isTranslatedLater(route) ? Reason.REPLY_BY_STACK : reason;
            default -> isTranslatedLater(route) ? Reason.REPLY_BY_STACK : reason;
        };
    }

    private static Reason routingReason(Side side, ParsedPacket packet, RouteModel route) {
        if (route.reason() == Reason.LINK_LOCAL) {
            return linkLocalReason(packet, route);
        }
        if (packet.tagged) {
            return Reason.VLAN;
        }
        if (packet.hasOptions) {
            return Reason.IP_OPTIONS;
        }
        if (route.reason() != Reason.NONE && route.reason() != Reason.NO_NEIGHBOUR) {
            return route.reason();
        }
        if (packet.ttl <= 1) {
            return Reason.TTL_EXCEEDED;
        }
        int mtu = Math.min(route.side().mtu(), 1500);
        boolean mayExceedMtu = (packet.isFirstFragment || packet.isLaterFragment)
                && !packet.dontFragment
                && (side == Side.LOOPBACK || mtu < side.mtu());
        return packet.ipLength() > mtu || mayExceedMtu ? Reason.MTU_EXCEEDED : route.reason();
    }
}
