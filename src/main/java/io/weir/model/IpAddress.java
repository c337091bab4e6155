package io.weir.model;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.regex.Pattern;

/**
 * An IPv4 or IPv6 address.
 *
 * @param high the upper 64 bits of an IPv6 address; zero for IPv4
 * @param low the lower 64 bits of an IPv6 address, or the 32 bits of an IPv4 address
 */
public record IpAddress(Family family, long high, long low) implements Comparable<IpAddress> {

    private static final Pattern HEX_GROUPS = Pattern.compile("[0-9A-Fa-f:.]+");

    public enum Family {
        V4(32),
        V6(128);

        private final int bits;

        Family(int bits) {
            this.bits = bits;
        }

        public int bits() {
            return bits;
        }
    }

    public IpAddress {
        if (family == Family.V4 && (high != 0 || (low >>> 32) != 0)) {
            throw new IllegalArgumentException("an IPv4 address has 32 bits");
        }
    }

    /**
     * Parses an IP address literal without any DNS lookup.
     *
     * @throws IllegalArgumentException if the text is not an IP address, or if it is an IPv4-mapped IPv6 address
     */
    public static IpAddress parse(String text) {
        if (text.indexOf(':') < 0) {
            return parseDottedQuad(text);
        }
        if (!HEX_GROUPS.matcher(text).matches()) {
            throw parseError(text);
        }
        IpAddress address;
        try {
            address = of(InetAddress.ofLiteral(text));
        } catch (IllegalArgumentException notLiteral) {
            throw new IllegalArgumentException("'" + text + "' is not an IP address", notLiteral);
        }
        if (address.family == Family.V4) {
            // Refuse ::ffff:a.b.c.d as ambiguous: the JDK treats it as IPv4, but on the wire it is an IPv6 address.
            throw new AdvisingException("'" + text + "' is an IPv4-mapped address: write '" + address + "'");
        }
        return address;
    }

    public static Optional<IpAddress> tryParse(String text) {
        try {
            return Optional.of(parse(text));
        } catch (IllegalArgumentException invalid) {
            return Optional.empty();
        }
    }

    public static IpAddress of(InetAddress address) {
        return ofBytes(address.getAddress());
    }

    /** Creates an address from 4 or 16 bytes in network order. */
    public static IpAddress ofBytes(byte[] bytes) {
        ByteBuffer buffer = ByteBuffer.wrap(bytes);
        return switch (bytes.length) {
            case 4 -> new IpAddress(Family.V4, 0, buffer.getInt() & 0xffffffffL);
            case 16 -> new IpAddress(Family.V6, buffer.getLong(), buffer.getLong());
            default -> throw new IllegalArgumentException("an address has 4 or 16 bytes, not " + bytes.length);
        };
    }

    /** Returns the address as 4 or 16 bytes in network order. */
    public byte[] bytes() {
        return family == Family.V4
                ? ByteBuffer.allocate(4).putInt((int) low).array()
                : ByteBuffer.allocate(16).putLong(high).putLong(low).array();
    }

    public boolean isLoopback() {
        return family == Family.V4 ? (low >>> 24) == 127 : high == 0 && low == 1;
    }

    public boolean isUnspecified() {
        return high == 0 && low == 0;
    }

    public boolean isMulticast() {
        return family == Family.V4 ? (low >>> 28) == 0xe : (high >>> 56) == 0xff;
    }

    /** Whether the address is in fe80::/10. Such an address is only valid together with an interface. */
    public boolean isLinkLocal() {
        return family == Family.V6 && (high >>> 54) == 0x3fa;
    }

    /** The address as it is written before a port, with brackets for IPv6: {@code 10.0.0.1}, {@code [2001:db8::1]}. */
    public String beforePort() {
        return family == Family.V4 ? toString() : "[" + this + "]";
    }

    String withPort(int port) {
        return family == Family.V4 && port >= 0 ? dottedQuad(port) : beforePort() + ":" + port;
    }

    /**
     * Formats the IPv4 address, followed by the port unless the port is negative. The text is built in a byte array,
     * because string concatenation is several times slower without the JVM's C2 compiler.
     */
    private String dottedQuad(int port) {
        byte[] text = new byte["255.255.255.255:2147483647 ".length()];
        int start = port < 0 ? text.length : prepend(text, text.length, ':', port);
        for (int shift = 0; shift < 32; shift += 8) {
            start = prepend(text, start, '.', (int) (low >>> shift) & 255);
        }
        return new String(text, start + 1, text.length - start - 1, StandardCharsets.ISO_8859_1);
    }

    /** Writes the separator and the decimal number just before index {@code end}. Returns the separator's index. */
    private static int prepend(byte[] text, int end, char separator, int number) {
        int start = end;
        int rest = number;
        do {
            // Compute rest / 10 by multiplication, because the JVM's C1 compiler would emit a slow division.
            int quotient = (int) (rest * 0xcccccccdL >>> 35);
            text[--start] = (byte) ('0' + rest - 10 * quotient);
            rest = quotient;
        } while (rest != 0);
        text[--start] = (byte) separator;
        return start;
    }

    public InetAddress toInetAddress() {
        try {
            return InetAddress.getByAddress(bytes());
        } catch (UnknownHostException impossible) {
            throw new AssertionError(impossible);
        }
    }

    /** Overridden to speed up map lookups. A record's default equals() is ten times slower until JIT-compiled. */
    @Override
    public boolean equals(Object other) {
        return this == other
                || other instanceof IpAddress address
                        && low == address.low
                        && high == address.high
                        && family == address.family;
    }

    /** Written by hand because the record's generated hash has too many collisions for nearby addresses. */
    @Override
    public int hashCode() {
        return Long.hashCode((high * 31 + low) * 0x9E3779B97F4A7C15L);
    }

    @Override
    public int compareTo(IpAddress other) {
        int byFamily = family.ordinal() - other.family.ordinal();
        int byHigh = byFamily != 0 ? byFamily : Long.compareUnsigned(high, other.high);
        return byHigh != 0 ? byHigh : Long.compareUnsigned(low, other.low);
    }

    /** Formats IPv4 as a dotted quad, and IPv6 as specified in RFC 5952. */
    @Override
    public String toString() {
        return family == Family.V4 ? dottedQuad(-1) : ipv6Notation();
    }

    /** Unlike {@link InetAddress#ofLiteral}, this refuses leading zeros and fewer than four parts. */
    private static IpAddress parseDottedQuad(String text) {
        long bits = 0;
        int octets = 0;
        int octet = -1; // -1 until the octet's first digit is read
        for (int i = 0; i <= text.length(); i++) {
            char next = i < text.length() ? text.charAt(i) : '.';
            if (next == '.' && octet >= 0) {
                bits = bits << 8 | octet;
                octets++;
                octet = -1;
            } else if (next >= '0' && next <= '9' && octet != 0) { // no digit may follow a leading zero
                octet = 10 * Math.max(octet, 0) + (next - '0');
            } else {
                throw parseError(text);
            }
            if (octet > 255) {
                throw parseError(text);
            }
        }
        if (octets != 4) {
            throw parseError(text);
        }
        return new IpAddress(Family.V4, 0, bits);
    }

    private static IllegalArgumentException parseError(String text) {
        return new IllegalArgumentException("'" + text + "' is not an IP address");
    }

    private String ipv6Notation() {
        int[] groups = new int[8];
        int start = -1;
        int length = 1;
        int run = 0;
        for (int i = 0; i < groups.length; i++) {
            groups[i] = (int) ((i < 4 ? high : low) >>> (48 - 16 * (i % 4))) & 0xffff;
            run = groups[i] == 0 ? run + 1 : 0;
            if (run > length) {
                start = i + 1 - run;
                length = run;
            }
        }
        if (start < 0) {
            return join(groups, 0, groups.length);
        }
        return join(groups, 0, start) + "::" + join(groups, start + length, groups.length);
    }

    private static String join(int[] groups, int from, int to) {
        StringJoiner text = new StringJoiner(":");
        for (int i = from; i < to; i++) {
            text.add(Integer.toHexString(groups[i]));
        }
        return text.toString();
    }
}
