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

    int u8(int at) {
        return bytes[at] & 255;
    }

    int u16(int at) {
        return u8(at) << 8 | u8(at + 1);
    }

    int u32(int at) {
        return u16(at) << 16 | u16(at + 2);
    }

    IpAddress address(int at, IpAddress.Family family) {
        return IpAddress.ofBytes(slice(at, at + family.bits() / 8));
    }

    byte[] slice(int from, int to) {
        return Arrays.copyOfRange(bytes, from, to);
    }

    void put8(int at, int value) {
        bytes[at] = (byte) value;
    }

    void put16(int at, int value) {
        put8(at, value >>> 8);
        put8(at + 1, value);
    }

    void put(int at, byte[] value) {
        System.arraycopy(value, 0, bytes, at, value.length);
    }

    /**
     * Updates the checksum at offset {@code at}, after the bytes {@code before} were replaced with {@code after} (RFC
     * 1624, equation 3).
     */
    void adjust(int at, byte[] before, byte[] after) {
        put16(at, adjusted(u16(at), before, after));
    }

    static int adjusted(int checksum, byte[] before, byte[] after) {
        byte[] complement = before.clone();
        for (int i = 0; i < complement.length; i++) {
            complement[i] = (byte) ~complement[i];
        }
        // To remove the old data from a checksum, add the data's complement (RFC 1624). A checksum pads data of odd
        // length with a zero byte, so that byte's complement (0xff) must be added too.
        int padding = before.length % 2 == 0 ? 0 : 0xff;
        return new Checksum()
                .add(~checksum & 0xffff)
                .add(complement)
                .add(padding)
                .add(after)
                .value();
    }
}
