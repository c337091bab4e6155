package io.weir.packet.model;

import io.weir.model.IpAddress;
import io.weir.packet.Checksum;
import java.util.Arrays;

/** Reads and writes numbers in network byte order. */
final class Frame {

    private final byte[] bytes;

    Frame(byte[] bytes) {
        this.bytes = bytes.clone();
    }

    byte[] bytes() {
        return bytes.clone();
    }

    int length() {
        return bytes.length;
    }

    int u8(int offset) {
        return bytes[offset] & 255;
    }

    int u16(int offset) {
        return u8(offset) << 8 | u8(offset + 1);
    }

    int u32(int offset) {
        return u16(offset) << 16 | u16(offset + 2);
    }

    IpAddress address(int offset, IpAddress.Family family) {
        return IpAddress.ofBytes(slice(offset, offset + family.bits() / 8));
    }

    byte[] slice(int from, int to) {
        return Arrays.copyOfRange(bytes, from, to);
    }

    void put8(int offset, int value) {
        bytes[offset] = (byte) value;
    }

    void put16(int offset, int value) {
        put8(offset, value >>> 8);
        put8(offset + 1, value);
    }

    void put(int offset, byte[] value) {
        System.arraycopy(value, 0, bytes, offset, value.length);
    }

    /** Adjusts a checksum for a change in the data, given the old and new bytes. See RFC 1624. */
    void updateChecksum(int offset, byte[] before, byte[] after) {
        put16(offset, updatedChecksum(u16(offset), before, after));
    }

    static int updatedChecksum(int checksum, byte[] before, byte[] after) {
        byte[] complement = before.clone();
        for (int i = 0; i < complement.length; i++) {
            complement[i] = (byte) ~complement[i];
        }
        // Odd-length data is padded with a zero byte, which must be complemented too (RFC 1624).
        int padding = before.length % 2 == 0 ? 0 : 0xff;
        return new Checksum()
                .add(~checksum & 0xffff)
                .add(complement)
                .add(padding)
                .add(after)
                .value();
    }
}
