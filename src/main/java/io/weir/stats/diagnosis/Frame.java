// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.model.IpAddress;
import java.util.Arrays;
import java.util.Base64;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

public final class Frame {

    private static final int ETHERNET_BYTES = 14;
    private static final int IPV4 = 0x0800;
    private static final int IPV6 = 0x86dd;
    private static final int IPV6_FRAGMENT = 44;
    private static final String TCP_FLAGS = "FSRP.";

    private final byte[] head;
    private final int length;

    /** @param length the length of the whole frame, of which {@code head} holds only the first bytes */
    public Frame(byte[] head, int length) {
        this.head = Arrays.copyOf(head, Math.min(head.length, length));
        this.length = length;
    }

    public String base64() {
        return Base64.getEncoder().encodeToString(head);
    }

    public int length() {
        return length;
    }

    /** A summary of addresses, ports and flags, similar to tcpdump's. */
    public String text() {
        try {
            int offset = ipHeaderOffset();
            return word(offset - 2) == IPV4 || word(offset - 2) == IPV6 ? ip(offset) : length + " bytes";
        } catch (IndexOutOfBoundsException truncated) {
            return length + " bytes";
        }
    }

    public boolean isIcmp() {
        try {
            int offset = ipHeaderOffset();
            return word(offset - 2) == IPV4
                    ? octet(offset + 9) == 1
                    : word(offset - 2) == IPV6 && octet(offset + 6) == 58;
        } catch (IndexOutOfBoundsException truncated) {
            return false;
        }
    }

    private int ipHeaderOffset() {
        int offset = ETHERNET_BYTES;
        while (word(offset - 2) == 0x8100 || word(offset - 2) == 0x88a8) {
            offset += 4;
        }
        return offset;
    }

    private String ip(int offset) {
        boolean isV4 = octet(offset) >> 4 == 4;
        IpAddress source = address(offset + (isV4 ? 12 : 8), isV4);
        IpAddress destination = address(offset + (isV4 ? 16 : 24), isV4);
        int protocol = octet(offset + (isV4 ? 9 : 6));
        int payload = offset + (isV4 ? Math.max(5, octet(offset) & 15) * 4 : 40);
        int end = isV4 ? offset + word(offset + 2) : payload + word(offset + 4);
        String hosts = source + " > " + destination;
        int fragmentOffset = isV4 ? word(offset + 6) & 0x1fff : 0;
        if (!isV4 && protocol == IPV6_FRAGMENT) {
            protocol = octet(payload);
            fragmentOffset = word(payload + 2) >> 3;
            payload += 8;
        }
        if (fragmentOffset != 0) {
            return hosts + " fragment";
        }
        return switch (protocol) {
            case 6 ->
                endpoints(source, destination, payload) + " [" + flags(octet(payload + 13)) + "]"
                        + bytes(end - payload - (octet(payload + 12) >> 4) * 4);
            case 17 -> endpoints(source, destination, payload) + " udp" + bytes(end - payload - 8);
            case 4, 41 -> hosts + " ipip (" + ip(payload) + ")";
            case 1, 58 -> hosts + " icmp type " + octet(payload) + " code " + octet(payload + 1);
            default -> hosts + " protocol " + protocol;
        };
    }

    private String endpoints(IpAddress source, IpAddress destination, int ports) {
        return source.beforePort() + ":" + word(ports) + " > " + destination.beforePort() + ":" + word(ports + 2);
    }

    private static String flags(int bits) {
        return IntStream.range(0, TCP_FLAGS.length())
                .filter(bit -> (bits >> bit & 1) != 0)
                .mapToObj(bit -> TCP_FLAGS.substring(bit, bit + 1))
                .collect(Collectors.joining());
    }

    private static String bytes(int payload) {
        return payload > 0 ? " " + payload + " B" : "";
    }

    private IpAddress address(int offset, boolean isV4) {
        return IpAddress.ofBytes(
                Arrays.copyOfRange(head, Objects.checkIndex(offset, head.length), offset + (isV4 ? 4 : 16)));
    }

    private int octet(int offset) {
        return head[offset] & 0xff;
    }

    private int word(int offset) {
        return octet(offset) << 8 | octet(offset + 1);
    }
}
