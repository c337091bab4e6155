package io.weir.packet.model;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;

/** Interprets TCP headers. */
final class Segments {

    private Segments() {}

    static boolean isPureSyn(ParsedPacket packet) {
        return (packet.tcpFlags & (SYN | ACK | RST | FIN)) == SYN;
    }

    /** Whether a target's packet acknowledges the client's FIN. */
    static boolean acksFin(ParsedPacket packet, Flow flow) {
        return (packet.tcpFlags & ACK) != 0
                && (flow.flags & Flow.FIN_CLIENT) != 0
                && ((packet.frame.u32(packet.l4Offset + 8) - flow.acknowledgment) & 0xffffff) == 0;
    }

    /** The acknowledgment number that covers a packet's data and its FIN. */
    static int sequenceAfterFin(ParsedPacket packet) {
        return packet.frame.u32(packet.l4Offset + 4) + payloadLength(packet) + 1;
    }

    static int payloadLength(ParsedPacket packet) {
        return packet.end - packet.l4Offset - (packet.frame.u8(packet.l4Offset + 12) >> 4) * 4;
    }
}
