package io.weir.model;

import java.util.regex.Pattern;

/**
 * An IP prefix, such as 10.0.0.0/8. The constructor clears the host bits of the address.
 *
 * @param prefixLength 0 to 32 for IPv4, 0 to 128 for IPv6
 */
public record Cidr(IpAddress address, int prefixLength) {

    private static final Pattern LENGTH = Pattern.compile("0|[1-9][0-9]{0,2}");

    public Cidr {
        int bits = address.family().bits();
        if (prefixLength < 0 || prefixLength > bits) {
            throw new IllegalArgumentException(
                    "a prefix length of " + address + " is 0 to " + bits + ", not " + prefixLength);
        }
        address = mask(address, prefixLength);
    }

    /** Parses {@code address/length}. A bare address becomes a /32 or /128. */
    public static Cidr parse(String text) {
        int slash = text.indexOf('/');
        if (slash < 0) {
            return of(IpAddress.parse(text));
        }
        String length = text.substring(slash + 1);
        if (!LENGTH.matcher(length).matches()) {
            throw new IllegalArgumentException("'" + text + "' is not a valid prefix");
        }
        return new Cidr(IpAddress.parse(text.substring(0, slash)), Integer.parseInt(length));
    }

    public static Cidr of(IpAddress address) {
        return new Cidr(address, address.family().bits());
    }

    public boolean contains(IpAddress other) {
        return other.family() == address.family() && mask(other, prefixLength).equals(address);
    }

    /** Overridden because a record's generated equals() is slow until the JIT compiler optimizes it. */
    @Override
    public boolean equals(Object other) {
        return this == other
                || other instanceof Cidr cidr && prefixLength == cidr.prefixLength && address.equals(cidr.address);
    }

    @Override
    public int hashCode() {
        return address.hashCode() * 31 + prefixLength;
    }

    @Override
    public String toString() {
        return address + "/" + prefixLength;
    }

    private static IpAddress mask(IpAddress address, int length) {
        if (address.family() == IpAddress.Family.V4) {
            return new IpAddress(IpAddress.Family.V4, 0, address.low() & leadingOnes(32 + length));
        }
        return new IpAddress(
                IpAddress.Family.V6, address.high() & leadingOnes(length), address.low() & leadingOnes(length - 64));
    }

    private static long leadingOnes(int count) {
        return count <= 0 ? 0 : -1L << (64 - Math.min(count, 64));
    }
}
