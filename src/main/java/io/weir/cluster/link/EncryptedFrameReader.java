package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Reads frames from a stream, and throws {@link RefusedLinkException} for an invalid one. Not thread-safe. */
final class EncryptedFrameReader {

    /**
     * If a frame fails to decrypt, this many earlier nonces are tried. If one of them works, the frame is reported as
     * replayed instead of forged.
     */
    private static final int REPLAY_WINDOW = 64;

    private final InputStream in;
    private final Optional<SessionCipher> cipher;
    private final byte[] header = new byte[Integer.BYTES];
    private byte[] received = new byte[1024];
    private byte[] plaintext = new byte[1024];

    EncryptedFrameReader(InputStream in, Optional<SessionCipher> cipher) {
        this.in = in;
        this.cipher = cipher;
    }

    /** Reads a frame of at most {@code maxBytes} of content. Returns empty if the stream ends between two frames. */
    Optional<EncryptedFrame> next(int maxBytes) throws IOException {
        int read = in.readNBytes(header, 0, header.length);
        if (read == 0) {
            return Optional.empty();
        }
        LinkRefusal.TRUNCATED.throwIf(read < header.length);
        int overhead = 1 + (cipher.isPresent() ? SessionCipher.TAG_BYTES : 0);
        int length = ByteBuffer.wrap(header).getInt();
        LinkRefusal.MALFORMED.throwIf(length < overhead);
        LinkRefusal.OVERSIZED.throwIf(length - overhead > maxBytes);
        if (received.length < length) {
            received = new byte[length];
            plaintext = new byte[length];
        }
        LinkRefusal.TRUNCATED.throwIf(in.readNBytes(received, 0, length) < length);
        return Optional.of(cipher.isPresent() ? decrypt(cipher.get(), length) : EncryptedFrame.read(received, length));
    }

    private EncryptedFrame decrypt(SessionCipher key, int length) throws RefusedLinkException {
        int plainLength = key.open(received, length, plaintext);
        if (plainLength >= 0) {
            return EncryptedFrame.read(plaintext, plainLength);
        }
        LinkRefusal.WRONG_KEY.throwIf(key.frames() == 0);
        throw new RefusedLinkException(
                key.isReplay(received, length, REPLAY_WINDOW) ? LinkRefusal.REPLAYED : LinkRefusal.FORGED);
    }
}
