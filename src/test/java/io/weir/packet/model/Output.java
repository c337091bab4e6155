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
    private static final Set<Reason> NEIGHBOUR_ASKED =
            Set.of(Reason.NO_NEIGHBOUR, Reason.REPLY_NO_NEIGHBOUR, Reason.LINK_LOCAL);

    private final Memory memory;

    Output(Memory memory) {
        this.memory = memory;
    }

    /**
     * Whether a reply passes the reverse path check: it must arrive on the interface that leads to its sender.
     *
     * <p>That interface may be a stacked device, such as a VLAN. The data path runs on the physical port below it, and
     * cannot tell which device will receive a VLAN-tagged packet. So for a sender behind such a device, every tagged
     * incoming reply passes.
     */
    boolean isFromTarget(Hook hook, Side side, Reading packet) {
        boolean isHidden = packet.tagged && hook != Hook.EGRESS && Way.mayBeTagged(packet.source);
        if (isHidden || Way.leadsTo(packet.source, side)) {
            return true;
        }
        memory.count(Reason.REPLY_UNPROVEN);
        return false;
    }

    /**
     * Whether this node leaves the translation of a reply to the peer that owns the flow. This happens if a server on
     * this host sends its reply through a gateway. The gateway is assumed to be that peer.
     *
     * <p>The real data path also checks whether this host has the VIP. The model omits that check, because the test
     * host never has the VIP.
     */
    static boolean isLeftToPeer(Hook hook, Reading packet, Flow flow) {
        return hook == Hook.EGRESS
                && flow.state == State.SHADOWED
                && packet.source.equals(Role.OWN_TARGET.address(packet.family))
                && Way.hasGateway(packet.destination);
    }

    static void requireNoRefusal(Reason obstacle) throws Refusal {
        if (obstacle.verdict() == Reason.Verdict.DROPPED || obstacle.verdict() == Reason.Verdict.PASSED) {
            throw new Refusal(obstacle);
        }
    }

    Outcome leave(Hook hook, Rewrite flow, Translation translation, Way way, Reason obstacle) {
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
     * Returns the reason code for a packet to a link-local address.
     *
     * <p>Weir cannot itself forward a packet that has a VLAN tag, has IP options or exceeds the MTU. Normally the
     * kernel forwards such packets, but it cannot find the right interface for a link-local address. So Weir drops
     * them, with LINK_UNREACHABLE.
     */
    private static Reason linkObstacle(Reading packet, Way way) {
        if (packet.tagged || packet.options || packet.bytes() > way.side().mtu()) {
            return Reason.LINK_UNREACHABLE;
        }
        return packet.hops <= 1 ? Reason.TTL_EXCEEDED : Reason.LINK_LOCAL;
    }

    static Reason obstacle(Hook hook, Side side, Reading packet, Way way, Rewrite flow) {
        if (hook == Hook.EGRESS) {
            return Reason.NONE;
        }
        Reason obstacle = obstacle(side, packet, way);
        return flow.reply() ? replyObstacle(packet, way, obstacle) : obstacle;
    }

    /**
     * Whether Weir can let the kernel route a packet first, and translate it afterwards at TC egress. This is
     * impossible if the packet leaves through a tunnel, or through an interface without Weir's programs.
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
}
