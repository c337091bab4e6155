package io.weir.packet;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/** Writes ClientHellos (RFC 8446 section 4.1.2). */
public final class ClientHello {

    static final int MAX_RECORD_BYTES = 1 << 14;

    private static final int KEY_SHARE = 51;
    private static final int ENCRYPTED_HELLO = 0xfe0d;

    private ClientHello() {}

    /** Builds a short ClientHello whose only extension is the server name. */
    public static byte[] of(String name) {
        return records(message(sniExtension(name)), MAX_RECORD_BYTES);
    }

    /** Builds a ClientHello of the given length. Its last extension is the server name {@link SniFixture#NAME}. */
    static byte[] ofLength(int bytes) {
        int secondHeaderBytes = bytes > MAX_RECORD_BYTES + 5 ? 5 : 0;
        return records(
                message(
                        keyShareExtension(bytes - of(SniFixture.NAME).length - 4 - secondHeaderBytes),
                        sniExtension(SniFixture.NAME)),
                MAX_RECORD_BYTES);
    }

    /** Builds a browser-like ClientHello with shuffled extensions. One extension contains a decoy server name. */
    static byte[] ofBrowser(String name, int keyShareBytes, Random random) {
        List<byte[]> extensions = new ArrayList<>(List.of(
                extension(0x0a0a + 0x1010 * random.nextInt(8), new byte[0]),
                extension(0xfafa, new byte[1]),
                extension(43, new byte[] {4, 3, 4, 3, 3}),
                extension(
                        ENCRYPTED_HELLO,
                        sniExtension(name.equals(SniFixture.NAME) ? "inner.example.com" : SniFixture.NAME)),
                keyShareExtension(keyShareBytes),
                sniExtension(name)));
        Collections.shuffle(extensions, random);
        return message(extensions.toArray(byte[][]::new));
    }

    /**
     * Builds the handshake message. If there are no extensions, it also omits the extensions' length field, as clients
     * before TLS 1.2 did.
     */
    static byte[] message(byte[]... extensions) {
        byte[] ciphers = {0x2a, 0x2a, 0x13, 1, 0x13, 2};
        return join(
                new byte[] {1, 0},
                vector(join(
                        new byte[] {3, 3},
                        randomBytes(32),
                        new byte[] {32},
                        randomBytes(32),
                        vector(ciphers),
                        new byte[] {1, 0},
                        extensions.length == 0 ? new byte[0] : vector(join(extensions)))));
    }

    /** Splits a message into TLS records with at most {@code size} bytes of payload each. */
    static byte[] records(byte[] message, int size) {
        ByteArrayOutputStream records = new ByteArrayOutputStream();
        for (int offset = 0; offset < message.length; offset += size) {
            records.writeBytes(new byte[] {22, 3, 1});
            records.writeBytes(vector(Arrays.copyOfRange(message, offset, Math.min(message.length, offset + size))));
        }
        return records.toByteArray();
    }

    static byte[] sniExtension(String name) {
        return extension(0, vector(join(new byte[1], vector(name.getBytes(ISO_8859_1)))));
    }

    static byte[] keyShareExtension(int bytes) {
        return extension(KEY_SHARE, randomBytes(bytes));
    }

    /** Bytes without a repeating pattern, so that a misplaced byte is detected. */
    static byte[] randomBytes(int count) {
        byte[] bytes = new byte[count];
        new Random(count).nextBytes(bytes);
        return bytes;
    }

    static byte[] join(byte[]... parts) {
        ByteArrayOutputStream joined = new ByteArrayOutputStream();
        Stream.of(parts).forEach(joined::writeBytes);
        return joined.toByteArray();
    }

    private static byte[] extension(int type, byte[] body) {
        return join(new byte[] {(byte) (type >> 8), (byte) type}, vector(body));
    }

    private static byte[] vector(byte[] body) {
        return ByteBuffer.allocate(2 + body.length)
                .putChar((char) body.length)
                .put(body)
                .array();
    }
}
