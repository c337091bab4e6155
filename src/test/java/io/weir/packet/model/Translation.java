package io.weir.packet.model;

import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Mac;
import io.weir.packet.Side;
import io.weir.stats.Reason;

/** Writes the addresses and ports of a flow into a packet. */
final class Translation {

    private final Reading packet;
    private final boolean byXdp;
    private final Frame frame;
    private final boolean v4;

    /** Starts the translation of a packet. It models the XDP program if {@code byXdp}, and otherwise the TC program. */
    Translation(Reading packet, boolean byXdp) {
        this.packet = packet;
        this.byXdp = byXdp;
        this.frame = new Frame(packet.frame.bytes());
        this.v4 = packet.family == Family.V4;
    }

    byte[] bytes() {
        return frame.bytes();
    }

    /** Rewrites the MAC addresses and decrements the TTL or hop limit, as a router does. */
    void route(Way way) {
        frame.put(0, way.next().bytes());
        frame.put(6, way.side().mac().bytes());
        int at = packet.network + (v4 ? 8 : 7);
        byte[] before = frame.slice(packet.network + 8, packet.network + 10);
        frame.put8(at, frame.u8(at) - 1);
        if (v4) {
            frame.adjust(packet.network + 10, before, frame.slice(packet.network + 8, packet.network + 10));
        }
    }

    /** Decrements the hop limit and zeroes the MAC addresses. The kernel's neighbour subsystem fills them in later. */
    void routeToNeighbour() {
        route(new Way(Reason.NONE, Side.LOOPBACK, Mac.NONE));
    }

    /** Sets the destination MAC to that of the loopback interface, which ignores frames for other addresses. */
    void toLoopback() {
        frame.put(0, Mac.NONE.bytes());
    }

    void translate(Rewrite flow) {
        byte[] before = address(packet.network, !flow.reply());
        address(packet.network, !flow.reply(), flow);
        if (packet.later) {
            return;
        }
        int port = packet.transport + (flow.reply() ? 0 : 2);
        byte[] oldPort = frame.slice(port, port + 2);
        frame.put16(port, flow.port());
        int check = packet.transport + (packet.protocol == TCP ? 16 : 6);
        if (packet.protocol == UDP && frame.u16(check) == 0) {
            return;
        }
        frame.adjust(check, before, flow.address().bytes());
        frame.adjust(check, oldPort, frame.slice(port, port + 2));
        // In UDP, a zero checksum means "no checksum", so write 0xffff instead. The XDP program also does this for TCP,
        // where the two values are equivalent.
        if (frame.u16(check) == 0 && (packet.protocol == UDP || byXdp)) {
            frame.put16(check, 0xffff);
        }
    }

    /**
     * Translates an ICMP error and the packet that it quotes. The quoted packet travelled in the opposite direction, so
     * its translation has source and destination swapped.
     */
    void translateError(Quote quote, Rewrite flow) {
        int from = packet.transport;
        int checksum = frame.u16(from + 2);
        byte[] message = frame.slice(from, packet.end);
        quoted(quote, flow);
        int fixed = Frame.adjusted(checksum, message, frame.slice(from, packet.end));
        frame.put16(from + 2, fixed);
        if (!flow.reply() || packet.source.equals(quote.destination())) {
            byte[] before = address(packet.network, !flow.reply());
            address(packet.network, !flow.reply(), flow);
            if (!v4) {
                frame.adjust(from + 2, before, flow.address().bytes());
            }
        }
    }

    private void quoted(Quote quote, Rewrite flow) {
        byte[] before = address(quote.network, flow.reply());
        address(quote.network, flow.reply(), flow);
        int port = quote.transport + (flow.reply() ? 2 : 0);
        byte[] oldPort = frame.slice(port, port + 2);
        frame.put16(port, flow.port());
        int check = quote.transport + (quote.protocol() == TCP ? 16 : 6);
        boolean there = packet.holds(check, 2) && !(quote.protocol() == UDP && frame.u16(check) == 0);
        if (there) {
            frame.adjust(check, before, flow.address().bytes());
            frame.adjust(check, oldPort, frame.slice(port, port + 2));
        }
    }

    private byte[] address(int network, boolean destination) {
        int at = addressAt(network, destination);
        return frame.slice(at, at + packet.family.bits() / 8);
    }

    private void address(int network, boolean destination, Rewrite flow) {
        byte[] before = address(network, destination);
        frame.put(addressAt(network, destination), flow.address().bytes());
        if (v4) {
            frame.adjust(network + 10, before, flow.address().bytes());
        }
    }

    private int addressAt(int network, boolean destination) {
        return network + (v4 ? destination ? 16 : 12 : destination ? 24 : 8);
    }
}
