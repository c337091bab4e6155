package io.weir.cli.demo;

import java.util.SplittableRandom;
import java.util.zip.CRC32C;

/** The content of a download. Client and server generate the same bytes, so the checksum shows any damage. */
final class Payload {

    static final int CHUNK_BYTES = 64 * 1024;

    private Payload() {}

    static byte[] chunkAt(long offset) {
        byte[] chunk = new byte[CHUNK_BYTES];
        new SplittableRandom(offset).nextBytes(chunk);
        return chunk;
    }

    /** Returns the expected checksum of a download of this size. The size is rounded up to whole chunks. */
    static long checksum(long bytes) {
        CRC32C checksum = new CRC32C();
        for (long sent = 0; sent < bytes; sent += CHUNK_BYTES) {
            checksum.update(chunkAt(sent));
        }
        return checksum.getValue();
    }
}
