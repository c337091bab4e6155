package io.weir.packet;

import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Parses a frame and verifies its IP, TCP, UDP and ICMP checksums. If an ICMP error quotes a complete packet, that
 * packet is verified too.
 *
 * <p>This parser is deliberately independent of the frame builder {@link Packet}, so that it can catch the builder's
 * bugs. The two share only the checksum arithmetic.
 */
public final class Dissector {

    private final byte[] frame;
    private final List<String> lines = new ArrayList<>();
    private final List<String> badChecksums = new ArrayList<>();

    private Dissector(byte[] frame) {
        this.frame = frame;
    }

    /** Returns the names of the frame's incorrect checksums, or an empty list if all are correct. */
    public static List<String> wrongChecksums(byte[] frame) {
        return dissect(frame).badChecksums;
    }

    /** Describes a frame as text, with one line for each header. */
    public static String describe(byte[] frame) {
        Dissector dissector = dissect(frame);
        return String.join("\n", dissector.lines)
                + (dissector.badChecksums.isEmpty() ? "" : "\n" + dissector.badChecksums);
    }

    private static Dissector dissect(byte[] frame) {
        Dissector dissector = new Dissector(frame);
        try {
            dissector.ethernet();
        } catch (IndexOutOfBoundsException truncated) {
            dissector.lines.add("ends here");
        }
        return dissector;
    }

    private void ethernet() {
        lines.add("ethernet to " + mac(0) + " from " + mac(6));
        int typeOffset = 12;
        while (u16(typeOffset) == 0x8100 || u16(typeOffset) == 0x88a8) {
            lines.add("vlan " + (u16(typeOffset + 2) & 0xfff));
            typeOffset += 4;
        }
        int type = u16(typeOffset);
        if (type == 0x0800) {
            ipv4(typeOffset + 2, frame.length, "");
        } else if (type == 0x86dd) {
            ipv6(typeOffset + 2, frame.length, "");
        } else {
            lines.add("type " + Integer.toHexString(type));
        }
    }

    /**
     * Parses an IPv4 header. A packet that is quoted in an ICMP error may be truncated.
     *
     * @param prefix a prefix for the output: "quoted " for a quoted packet, and otherwise empty
     */
    private void ipv4(int start, int end, String prefix) {
        int headerBytes = (u8(start) & 15) * 4;
        int totalBytes = u16(start + 2);
        int fragmentOffset = (u16(start + 6) & 0x1fff) * 8;
        boolean hasMoreFragments = (u16(start + 6) & 0x2000) != 0;
        IpAddress source = address(start + 12, 4);
        IpAddress destination = address(start + 16, 4);
        lines.add(prefix + "ipv4 " + source + " > " + destination + " hops " + u8(start + 8) + " id " + u16(start + 4)
                + " bytes " + totalBytes + (headerBytes > 20 ? " options" : "")
                + (fragmentOffset > 0 || hasMoreFragments ? " piece at " + fragmentOffset : ""));
        if (start + headerBytes <= end
                && !new Checksum().add(frame, start, start + headerBytes).isValid()) {
            badChecksums.add(prefix + "ipv4 checksum");
        }
        transport(
                u8(start + 9),
                start + headerBytes,
                start + totalBytes,
                end,
                source,
                destination,
                fragmentOffset > 0,
                hasMoreFragments,
                prefix);
    }

    private void ipv6(int start, int end, String prefix) {
        IpAddress source = address(start + 8, 16);
        IpAddress destination = address(start + 24, 16);
        lines.add(prefix + "ipv6 " + source + " > " + destination + " hops " + u8(start + 7) + " bytes "
                + (40 + u16(start + 4)));
        int packetEnd = start + 40 + u16(start + 4);
        int nextHeader = u8(start + 6);
        int position = start + 40;
        boolean isLaterFragment = false;
        boolean hasMoreFragments = false;
        while (nextHeader == 0 || nextHeader == 43 || nextHeader == 44 || nextHeader == 60) {
            lines.add(prefix + "extension " + nextHeader);
            if (nextHeader == 44) {
                isLaterFragment = (u16(position + 2) & 0xfff8) != 0;
                hasMoreFragments = (u16(position + 2) & 1) != 0;
            }
            int length = nextHeader == 44 ? 8 : (u8(position + 1) + 1) * 8;
            nextHeader = u8(position);
            position += length;
        }
        transport(nextHeader, position, packetEnd, end, source, destination, isLaterFragment, hasMoreFragments, prefix);
    }

    private void transport(
            int protocol,
            int start,
            int packetEnd,
            int end,
            IpAddress source,
            IpAddress destination,
            boolean isLaterFragment,
            boolean hasMoreFragments,
            String prefix) {
        boolean isComplete = packetEnd <= end && !isLaterFragment && !hasMoreFragments;
        if (isLaterFragment) {
            lines.add(prefix + "later piece of protocol " + protocol);
            return;
        }
        Checksum sum = new Checksum();
        if (protocol != 1) {
            sum.addPseudoHeader(source, destination, protocol, packetEnd - start);
        }
        boolean isValid = !isComplete || sum.add(frame, start, packetEnd).isValid();
        switch (protocol) {
            case 6 -> {
                lines.add(prefix + "tcp " + u16(start) + " > " + u16(start + 2)
                        + (start + 14 <= end ? " flags " + u8(start + 13) : ""));
                recordIfInvalid(isValid, prefix + "tcp checksum");
            }
            case 17 -> {
                lines.add(prefix + "udp " + u16(start) + " > " + u16(start + 2)
                        + (u16(start + 6) == 0 ? " without checksum" : ""));
                boolean isChecksumOptional =
                        source.family() == IpAddress.Family.V4 || u16(start + 2) == DsrVariant.GUE_PORT;
                recordIfInvalid(isValid || u16(start + 6) == 0 && isChecksumOptional, prefix + "udp checksum");
            }
            case 1, 58 -> {
                lines.add(prefix + "icmp type " + u8(start) + " code " + u8(start + 1));
                recordIfInvalid(isValid, prefix + "icmp checksum");
                quotedPacket(protocol, start, packetEnd, prefix);
            }
            default -> lines.add(prefix + "protocol " + protocol);
        }
    }

    private void quotedPacket(int protocol, int start, int packetEnd, String prefix) {
        int type = u8(start);
        if (!prefix.isEmpty()) {
            return;
        }
        if (protocol == 1 && (type == 3 || type == 11 || type == 12)) {
            ipv4(start + 8, packetEnd, "quoted ");
        } else if (protocol == 58 && type < 128) {
            ipv6(start + 8, packetEnd, "quoted ");
        }
    }

    private void recordIfInvalid(boolean isValid, String name) {
        if (!isValid) {
            badChecksums.add(name);
        }
    }

    private int u8(int offset) {
        return frame[offset] & 255;
    }

    private int u16(int offset) {
        return u8(offset) << 8 | u8(offset + 1);
    }

    private IpAddress address(int offset, int bytes) {
        if (offset + bytes > frame.length) {
            throw new IndexOutOfBoundsException(offset);
        }
        return IpAddress.ofBytes(Arrays.copyOfRange(frame, offset, offset + bytes));
    }

    private Mac mac(int offset) {
        return new Mac((long) u16(offset) << 32 | (long) u16(offset + 2) << 16 | u16(offset + 4));
    }
}
