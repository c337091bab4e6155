package io.weir.packet.model;

import static io.weir.packet.Transport.ICMP;
import static io.weir.packet.Transport.ICMPV6;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Packet;
import io.weir.packet.Tables.Key;
import io.weir.stats.Reason;

/** The possibly truncated packet that an ICMP error quotes. */
final class QuotedPacket {

    Reason refusal;
    final int ipOffset;
    int l4Offset;
    private final ParsedPacket packet;
    private IpAddress source = IpAddress.parse("0.0.0.0");
    private IpAddress destination = source;
    private int protocol;

    QuotedPacket(ParsedPacket packet) {
        this.packet = packet;
        this.ipOffset = packet.l4Offset + 8;
        try {
            this.refusal = parse();
        } catch (IndexOutOfBoundsException tooShort) {
            this.refusal = Reason.TRUNCATED;
        }
    }

    static boolean isError(ParsedPacket packet) {
        if (packet.isLaterFragment) {
            return false;
        }
        int type = packet.frame.u8(packet.l4Offset);
        return packet.family == Family.V4
                ? packet.protocol == ICMP && (type == 3 || type == 11 || type == 12)
                : packet.protocol == ICMPV6 && type >= 1 && type <= 4;
    }

    int protocol() {
        return protocol;
    }

    IpAddress destination() {
        return destination;
    }

    /** Returns the flow key of the quoted packet, with source and destination swapped. */
    Key reverseKey() {
        return new Key(destination, packet.frame.u16(l4Offset + 2), source, packet.frame.u16(l4Offset), protocol);
    }

    static boolean isExtension(int header) {
        return header == Packet.HOP_BY_HOP
                || header == Packet.DESTINATION
                || header == Packet.ROUTING
                || header == Packet.FRAGMENT;
    }

    private Reason parse() {
        Frame frame = packet.frame;
        boolean v4 = packet.family == Family.V4;
        frame.u8(ipOffset + (v4 ? 19 : 39));
        if (frame.u8(ipOffset) >>> 4 != (v4 ? 4 : 6) || (v4 && (frame.u8(ipOffset) & 15) < 5)) {
            return Reason.TRUNCATED;
        }
        if (v4 && (frame.u16(ipOffset + 6) & 0x1fff) != 0) {
            return Reason.ICMP_UNMATCHED;
        }
        protocol = frame.u8(ipOffset + (v4 ? 9 : 6));
        source = frame.address(ipOffset + (v4 ? 12 : 8), packet.family);
        destination = frame.address(ipOffset + (v4 ? 16 : 24), packet.family);
        l4Offset = ipOffset + (v4 ? (frame.u8(ipOffset) & 15) * 4 : 40);
        for (int count = 0; !v4 && count < ParsedPacket.MAX_EXTENSIONS && isExtension(protocol); count++) {
            if (l4Offset > ParsedPacket.MAX_OFFSET) {
                return Reason.TRUNCATED;
            }
            frame.u8(l4Offset + 7);
            boolean isFragment = protocol == Packet.FRAGMENT;
            if (isFragment && (frame.u16(l4Offset + 2) & 0xfff8) != 0) {
                return Reason.ICMP_UNMATCHED;
            }
            protocol = frame.u8(l4Offset);
            l4Offset += isFragment ? 8 : (frame.u8(l4Offset + 1) + 1) * 8;
        }
        if (protocol != TCP && protocol != UDP) {
            return Reason.ICMP_UNMATCHED;
        }
        return packet.canRead(l4Offset, 8) ? Reason.NONE : Reason.TRUNCATED;
    }
}
