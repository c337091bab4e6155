package io.weir.bench;

/** Computes incremental checksum updates in the data path's format: one's complement sums in host byte order. */
final class ChecksumDelta {

    private ChecksumDelta() {}

    /** Returns the 16-bit checksum difference that results from replacing the bytes {@code from} with {@code to}. */
    static int of(byte[] from, byte[] to) {
        long sum = 0;
        for (int i = 0; i < from.length; i += 2) {
            sum += (~readU16(from, i) & 0xffff) + readU16(to, i);
        }
        return fold(sum);
    }

    static int ofPort(int from, int to) {
        return of(portBytes(from), portBytes(to));
    }

    static byte[] portBytes(int port) {
        return new byte[] {(byte) (port >> 8), (byte) port};
    }

    static int fold(long sum) {
        long folded = sum;
        while (folded >>> 16 != 0) {
            folded = (folded & 0xffff) + (folded >>> 16);
        }
        return (int) folded;
    }

    private static int readU16(byte[] bytes, int offset) {
        return java.nio.ByteOrder.nativeOrder() == java.nio.ByteOrder.LITTLE_ENDIAN
                ? (bytes[offset + 1] & 0xff) << 8 | bytes[offset] & 0xff
                : (bytes[offset] & 0xff) << 8 | bytes[offset + 1] & 0xff;
    }
}
