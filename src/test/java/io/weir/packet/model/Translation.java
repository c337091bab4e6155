package io.weir.packet.model;

import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Mac;
import io.weir.packet.Side;
import io.weir.stats.Reason;

/** Writes the addresses and ports of a flow into a packet. */
final class Translation {

    private final ParsedPacket packet;
    private final boolean byXdp;
    private final Frame frame;
    private final boolean v4;

    /** @param byXdp true to model XDP, false to model TC */
    Translation(ParsedPacket packet, boolean byXdp) {
        this.packet = packet;
        this.byXdp = byXdp;
        this.frame = new Frame(packet.frame.bytes());
        this.v4 = packet.family == Family.V4;
    }

    byte[] bytes() {
        return frame.bytes();
    }

    /** Rewrites the MAC addresses and decrements the TTL or hop limit, as a router does. */
    void route(RouteModel route) {
        frame.put(0, route.nextHopMac().bytes());
        frame.put(6, route.side().mac().bytes());
        int offset = packet.ipOffset + (v4 ? 8 : 7);
        byte[] before = frame.slice(packet.ipOffset + 8, packet.ipOffset + 10);
        frame.put8(offset, frame.u8(offset) - 1);
        if (v4) {
            frame.updateChecksum(packet.ipOffset + 10, before, frame.slice(packet.ipOffset + 8, packet.ipOffset + 10));
        }
    }

    /** Decrements the hop limit and zeroes the MAC addresses. The kernel's neighbour subsystem fills them in later. */
    void routeToNeighbour() {
        route(new RouteModel(Reason.NONE, Side.LOOPBACK, Mac.NONE));
    }

    /** Zeroes the destination MAC, because the loopback interface ignores frames for any other address. */
    void toLoopback() {
        frame.put(0, Mac.NONE.bytes());
    }

    void translate(Rewrite rewrite) {
        byte[] before = address(packet.ipOffset, !rewrite.isReply());
        address(packet.ipOffset, !rewrite.isReply(), rewrite);
        if (packet.isLaterFragment) {
            return;
        }
        int portOffset = packet.l4Offset + (rewrite.isReply() ? 0 : 2);
        byte[] oldPort = frame.slice(portOffset, portOffset + 2);
        frame.put16(portOffset, rewrite.port());
        int checksumOffset = packet.l4Offset + (packet.protocol == TCP ? 16 : 6);
        if (packet.protocol == UDP && frame.u16(checksumOffset) == 0) {
            return;
        }
        frame.updateChecksum(checksumOffset, before, rewrite.address().bytes());
        frame.updateChecksum(checksumOffset, oldPort, frame.slice(portOffset, portOffset + 2));
        // In UDP, a zero checksum means "no checksum", so write 0xffff instead. The XDP program also does this for TCP,
        // where the two values are equivalent.
        if (frame.u16(checksumOffset) == 0 && (packet.protocol == UDP || byXdp)) {
            frame.put16(checksumOffset, 0xffff);
        }
    }

    /**
     * Translates an ICMP error and the packet that it quotes. The quoted packet travelled in the opposite direction, so
     * its translation has source and destination swapped.
     */
    void translateError(QuotedPacket quote, Rewrite rewrite) {
        int icmpOffset = packet.l4Offset;
        int checksum = frame.u16(icmpOffset + 2);
        byte[] message = frame.slice(icmpOffset, packet.end);
        translateQuote(quote, rewrite);
        int newChecksum = Frame.updatedChecksum(checksum, message, frame.slice(icmpOffset, packet.end));
        frame.put16(icmpOffset + 2, newChecksum);
        if (!rewrite.isReply() || packet.source.equals(quote.destination())) {
            byte[] before = address(packet.ipOffset, !rewrite.isReply());
            address(packet.ipOffset, !rewrite.isReply(), rewrite);
            if (!v4) {
                frame.updateChecksum(icmpOffset + 2, before, rewrite.address().bytes());
            }
        }
    }

    private void translateQuote(QuotedPacket quote, Rewrite rewrite) {
        byte[] before = address(quote.ipOffset, rewrite.isReply());
        address(quote.ipOffset, rewrite.isReply(), rewrite);
        int portOffset = quote.l4Offset + (rewrite.isReply() ? 2 : 0);
        byte[] oldPort = frame.slice(portOffset, portOffset + 2);
        frame.put16(portOffset, rewrite.port());
        int checksumOffset = quote.l4Offset + (quote.protocol() == TCP ? 16 : 6);
        boolean hasChecksum =
                packet.canRead(checksumOffset, 2) && !(quote.protocol() == UDP && frame.u16(checksumOffset) == 0);
        if (hasChecksum) {
            frame.updateChecksum(checksumOffset, before, rewrite.address().bytes());
            frame.updateChecksum(checksumOffset, oldPort, frame.slice(portOffset, portOffset + 2));
        }
    }

    private byte[] address(int ipOffset, boolean isDestination) {
        int offset = addressOffset(ipOffset, isDestination);
        return frame.slice(offset, offset + packet.family.bits() / 8);
    }

    private void address(int ipOffset, boolean isDestination, Rewrite rewrite) {
        byte[] before = address(ipOffset, isDestination);
        frame.put(addressOffset(ipOffset, isDestination), rewrite.address().bytes());
        if (v4) {
            frame.updateChecksum(ipOffset + 10, before, rewrite.address().bytes());
        }
    }

    private int addressOffset(int ipOffset, boolean isDestination) {
        return ipOffset + (v4 ? isDestination ? 16 : 12 : isDestination ? 24 : 8);
    }
}
