package io.weir.cli.demo;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Random;

/**
 * The content of a download. Client and server generate the same bytes, so the checksum shows any lost, repeated or
 * changed byte.
 */
final class Payload {

    static final int CHUNK_BYTES = 64 * 1024;

    private static final long SEED = 0x57656972;

    private final Random random = new Random(SEED);

    void next(byte[] chunk) {
        random.nextBytes(chunk);
    }

    /** Returns the checksum of the payload's first {@code bytes} bytes, rounded up to whole chunks. */
    static String checksum(long bytes) {
        MessageDigest digest = digest();
        Payload payload = new Payload();
        byte[] chunk = new byte[CHUNK_BYTES];
        for (long sent = 0; sent < bytes; sent += CHUNK_BYTES) {
            payload.next(chunk);
            digest.update(chunk);
        }
        return hex(digest);
    }

    static MessageDigest digest() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException impossible) { // every Java platform must support SHA-256
            throw new AssertionError(impossible);
        }
    }

    static String hex(MessageDigest digest) {
        return HexFormat.of().formatHex(digest.digest());
    }
}
