package io.weir.packet.model;

import static io.weir.packet.Transport.ICMP;
import static io.weir.packet.Transport.ICMPV6;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Packet;
import io.weir.packet.Tables;
import io.weir.stats.Reason;

/**
 * The result of parsing a frame in the test model of the data path. Holds the header fields, or the reason for skipping
 * or dropping the frame.
 */
final class ParsedPacket {

    /** The maximum offset that the data path reads in a packet. */
    static final int MAX_OFFSET = 1024;

    static final int MAX_EXTENSIONS = 6;

    final Frame frame;
    Reason refusal = Reason.NONE;
    boolean tagged;
    boolean hasOptions;
    boolean isFirstFragment;
    boolean isLaterFragment;
    boolean dontFragment;
    int ipOffset;
    int l4Offset;
    int end;
    Family family = Family.V4;
    IpAddress source = IpAddress.parse("0.0.0.0");
    IpAddress destination = source;
    int protocol;
    int ttl;
    int identification;
    int sourcePort;
    int destinationPort;
    int tcpFlags;

    ParsedPacket(byte[] bytes) {
        this.frame = new Frame(bytes);
        try {
            refusal = parse();
        } catch (IndexOutOfBoundsException tooShort) {
            refusal = Reason.TRUNCATED;
        }
    }

    /** Whether the destination MAC or IP address is a broadcast or multicast address. */
    boolean isNonUnicast() {
        boolean v4NonUnicast = family == Family.V4 && (destination.bytes()[0] & 0xff) >= 224;
        return (frame.u8(0) & 1) != 0 || v4NonUnicast || destination.isMulticast();
    }

    boolean hasLoopbackAddress() {
        return source.isLoopback() || destination.isLoopback();
    }

    int ipLength() {
        return end - ipOffset;
    }

    /**
     * Whether the frame has no VLAN tag, IP options or extension headers, and is not a fragment. XDP forwards only such
     * frames.
     */
    boolean isPlain() {
        return !tagged
                && !isFirstFragment
                && !isLaterFragment
                && l4Offset - ipOffset == (family == Family.V4 ? 20 : 40);
    }

    Tables.Key key() {
        return new Tables.Key(source, sourcePort, destination, destinationPort, protocol);
    }

    /**
     * Whether the data path can read this byte range. The range must fit in both the IP packet and the frame. Its
     * offset must not exceed {@link #MAX_OFFSET}.
     */
    boolean canRead(int offset, int size) {
        return offset <= MAX_OFFSET && offset + size <= end && offset + size <= frame.length();
    }

    private Reason parse() {
        int offset = 12;
        for (int tag = 0; tag < 2 && (frame.u16(offset) == 0x8100 || frame.u16(offset) == 0x88a8); tag++) {
            frame.u32(offset + 2);
            tagged = true;
            offset += 4;
        }
        ipOffset = offset + 2;
        Reason reason = switch (frame.u16(offset)) {
            case 0x0800 -> parseIpv4();
            case 0x86dd -> parseIpv6();
            default -> Reason.NOT_IP;
        };
        if (reason != Reason.NONE) {
            return reason;
        }
        if (l4Offset + 20 > MAX_OFFSET) {
            return Reason.EXTENSION_HEADER;
        }
        if (end > frame.length()) {
            return Reason.TRUNCATED;
        }
        return isLaterFragment ? Reason.NONE : parseTransport();
    }

    private Reason parseIpv4() {
        int headerLength = (frame.u8(ipOffset) & 15) * 4;
        frame.u8(ipOffset + 19);
        int totalLength = frame.u16(ipOffset + 2);
        if (frame.u8(ipOffset) >>> 4 != 4 || headerLength < 20 || totalLength < headerLength) {
            return Reason.TRUNCATED;
        }
        int fragmentField = frame.u16(ipOffset + 6);
        family = Family.V4;
        end = ipOffset + totalLength;
        l4Offset = ipOffset + headerLength;
        hasOptions = headerLength > 20;
        dontFragment = (fragmentField & 0x4000) != 0;
        isLaterFragment = (fragmentField & 0x1fff) != 0;
        isFirstFragment = !isLaterFragment && (fragmentField & 0x2000) != 0;
        identification = frame.u16(ipOffset + 4);
        ttl = frame.u8(ipOffset + 8);
        protocol = frame.u8(ipOffset + 9);
        source = frame.address(ipOffset + 12, family);
        destination = frame.address(ipOffset + 16, family);
        return Reason.NONE;
    }

    private Reason parseIpv6() {
        frame.u8(ipOffset + 39);
        if (frame.u8(ipOffset) >>> 4 != 6) {
            return Reason.TRUNCATED;
        }
        family = Family.V6;
        dontFragment = true;
        end = ipOffset + 40 + frame.u16(ipOffset + 4);
        ttl = frame.u8(ipOffset + 7);
        source = frame.address(ipOffset + 8, family);
        destination = frame.address(ipOffset + 24, family);
        l4Offset = ipOffset + 40;
        int nextHeader = frame.u8(ipOffset + 6);
        for (int count = 0; count < MAX_EXTENSIONS && !isTransport(nextHeader) && !isLaterFragment; count++) {
            int header = nextHeader;
            if (header == Packet.AUTHENTICATION) {
                return Reason.EXTENSION_HEADER;
            }
            if (!QuotedPacket.isExtension(header)) {
                return Reason.PROTOCOL;
            }
            frame.u8(l4Offset + 7);
            if (header == Packet.ROUTING && frame.u8(l4Offset + 3) != 0) {
                return Reason.EXTENSION_HEADER;
            }
            hasOptions |= header == Packet.HOP_BY_HOP;
            nextHeader = frame.u8(l4Offset);
            l4Offset += header == Packet.FRAGMENT ? parseFragmentHeader() : (frame.u8(l4Offset + 1) + 1) * 8;
        }
        protocol = nextHeader;
        if (isTransport(nextHeader)) {
            return Reason.NONE;
        }
        return isLaterFragment ? Reason.PROTOCOL : Reason.EXTENSION_HEADER;
    }

    private int parseFragmentHeader() {
        int fragmentField = frame.u16(l4Offset + 2);
        identification = frame.u32(l4Offset + 4);
        // Use |= because a packet may have several fragment headers.
        isLaterFragment |= (fragmentField & 0xfff8) != 0;
        isFirstFragment |= (fragmentField & 0xfff8) == 0 && (fragmentField & 1) != 0;
        return 8;
    }

    private static boolean isTransport(int protocol) {
        return protocol == TCP || protocol == UDP || protocol == ICMPV6;
    }

    private Reason parseTransport() {
        switch (protocol) {
            case TCP -> {
                if (!canRead(l4Offset, 20) || frame.u8(l4Offset + 12) >>> 4 < 5) {
                    return Reason.TRUNCATED;
                }
                tcpFlags = frame.u8(l4Offset + 13);
            }
            case UDP -> {
                if (!canRead(l4Offset, 8) || frame.u16(l4Offset + 4) < 8) {
                    return Reason.TRUNCATED;
                }
            }
            case ICMP, ICMPV6 -> {
                return canRead(l4Offset, 8) ? Reason.NONE : Reason.TRUNCATED;
            }
            default -> {
                return Reason.PROTOCOL;
            }
        }
        sourcePort = frame.u16(l4Offset);
        destinationPort = frame.u16(l4Offset + 2);
        return Reason.NONE;
    }
}
