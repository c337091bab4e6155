package io.weir.packet;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.util.Arrays;

/** Builds PROXY protocol headers. */
final class ProxyHeader {

    private static final String V2_SIGNATURE = "\r\n\r\n\0\r\nQUIT\n";
    private static final int V2_FIXED_BYTES = 16;
    private static final int V1_MAX_BYTES = 107;

    private ProxyHeader() {}

    static byte[] v1() {
        return "PROXY TCP4 198.51.100.7 192.0.2.80 40000 443\r\n".getBytes(ISO_8859_1);
    }

    /** A version 1 header of the given length. */
    static byte[] v1(int bytes) {
        return ("PROXY UNKNOWN " + "f".repeat(bytes - 16) + "\r\n").getBytes(ISO_8859_1);
    }

    /**
     * Builds a version 2 header for IPv4 with one TLV.
     *
     * @param tlvBytes the length of the TLV's value, in bytes
     */
    static byte[] v2(int tlvBytes) {
        return ByteBuffer.allocate(V2_FIXED_BYTES + 15 + tlvBytes)
                .put(V2_SIGNATURE.getBytes(ISO_8859_1))
                .putShort((short) 0x2111)
                .putShort((short) (15 + tlvBytes))
                .put(ClientHello.randomBytes(12))
                .put((byte) 4)
                .putShort((short) tlvBytes)
                .put(ClientHello.randomBytes(tlvBytes))
                .array();
    }

    /** Strips a leading PROXY header from the stream. If there is no complete header, returns the stream unchanged. */
    static byte[] strip(byte[] stream) {
        String text = new String(stream, ISO_8859_1);
        int end = 0;
        if (text.startsWith("PROXY ") && text.contains("\r\n") && text.indexOf("\r\n") + 2 <= V1_MAX_BYTES) {
            end = text.indexOf("\r\n") + 2;
        } else if (text.startsWith(V2_SIGNATURE) && stream.length >= V2_FIXED_BYTES && stream[12] >> 4 == 2) {
            end = V2_FIXED_BYTES + ByteBuffer.wrap(stream).getChar(V2_FIXED_BYTES - 2);
        }
        return Arrays.copyOfRange(stream, Math.min(end, stream.length), stream.length);
    }
}
