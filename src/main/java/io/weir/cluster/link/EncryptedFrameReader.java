package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Reads frames from a stream, and throws {@link RefusedLinkException} for an invalid one. Not thread-safe. */
final class EncryptedFrameReader {

    /** If a frame fails to decrypt, this many earlier nonces are tried. If one of them works, the frame is a replay. */
    private static final int REPLAY_WINDOW = 64;

    private final InputStream in;
    private final Optional<SessionCipher> cipher;
    private final byte[] head = new byte[Integer.BYTES];
    private byte[] sealed = new byte[1024];
    private byte[] opened = new byte[1024];

    EncryptedFrameReader(InputStream in, Optional<SessionCipher> cipher) {
        this.in = in;
        this.cipher = cipher;
    }

    /** Reads a frame of at most {@code maxBytes} of content. Returns empty if the stream ends between two frames. */
    Optional<EncryptedFrame> next(int limit) throws IOException {
        int read = in.readNBytes(head, 0, head.length);
        if (read == 0) {
            return Optional.empty();
        }
        LinkRefusal.TRUNCATED.throwIf(read < head.length);
        int overhead = 1 + (cipher.isPresent() ? SessionCipher.TAG_BYTES : 0);
        int length = ByteBuffer.wrap(head).getInt();
        LinkRefusal.MALFORMED.throwIf(length < overhead);
        LinkRefusal.OVERSIZED.throwIf(length - overhead > limit);
        if (sealed.length < length) {
            sealed = new byte[length];
            opened = new byte[length];
        }
        LinkRefusal.TRUNCATED.throwIf(in.readNBytes(sealed, 0, length) < length);
        return Optional.of(cipher.isPresent() ? open(cipher.get(), length) : EncryptedFrame.read(sealed, length));
    }

    private EncryptedFrame open(SessionCipher key, int length) throws RefusedLinkException {
        int plain = key.open(sealed, length, opened);
        if (plain >= 0) {
            return EncryptedFrame.read(opened, plain);
        }
        LinkRefusal.WRONG_KEY.throwIf(key.frames() == 0);
        throw new RefusedLinkException(
                key.isReplay(sealed, length, REPLAY_WINDOW) ? LinkRefusal.REPLAYED : LinkRefusal.FORGED);
    }
}
