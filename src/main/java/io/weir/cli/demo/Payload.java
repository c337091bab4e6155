package io.weir.cli.demo;

import java.util.SplittableRandom;
import java.util.zip.CRC32C;

/** The content of a download. Client and server generate the same bytes, so the checksum shows any damage. */
final class Payload {

    static final int CHUNK_BYTES = 64 * 1024;

    private static final long SEED = 0x57656972;

    private final SplittableRandom random = new SplittableRandom(SEED);

    void next(byte[] chunk) {
        random.nextBytes(chunk);
    }

    /** Returns the expected checksum of a download of this size. The size is rounded up to whole chunks. */
    static long checksum(long bytes) {
        CRC32C checksum = new CRC32C();
        Payload payload = new Payload();
        byte[] chunk = new byte[CHUNK_BYTES];
        for (long sent = 0; sent < bytes; sent += CHUNK_BYTES) {
            payload.next(chunk);
            checksum.update(chunk);
        }
        return checksum.getValue();
    }
}
