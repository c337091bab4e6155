package io.weir.packet;

import io.weir.model.IpAddress;

/** The internet checksum (RFC 1071), in its simplest form. */
public final class Checksum {

    private int sum;

    /** Adds a range of bytes. A range of odd length is padded with a zero byte. */
    public Checksum add(byte[] bytes, int from, int to) {
        for (int i = from; i < to; i += 2) {
            add((bytes[i] & 255) << 8 | (i + 1 < to ? bytes[i + 1] & 255 : 0));
        }
        return this;
    }

    public Checksum add(byte[] bytes) {
        return add(bytes, 0, bytes.length);
    }

    /** Adds one 16-bit word. */
    public Checksum add(int word) {
        sum += word;
        sum = (sum & 0xffff) + (sum >>> 16);
        return this;
    }

    /** Adds the pseudo header of TCP, UDP and ICMPv6 (RFC 9293 section 3.1, RFC 8200 section 8.1). */
    public Checksum addPseudoHeader(IpAddress source, IpAddress destination, int protocol, int length) {
        return add(source.bytes())
                .add(destination.bytes())
                .add(length >>> 16)
                .add(length & 0xffff)
                .add(protocol);
    }

    /** Returns the checksum of the added bytes. The checksum field within those bytes must be zero. */
    public int value() {
        return ~sum & 0xffff;
    }

    /** Whether the checksum is valid. Call this after summing all the data, including its checksum field. */
    public boolean isValid() {
        return sum == 0xffff;
    }
}
