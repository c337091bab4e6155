package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;

/**
 * The answer to {@link Hello}. It is unencrypted and contains {@code WEIR}, the version (1 byte), the result code (1),
 * the id of the chosen key (8) and a nonce (32). Connections without encryption always use version 1.
 */
record Reply(byte version, Verdict verdict, long key, byte[] nonce) {

    enum Verdict {
        /** The connection is accepted. If the caller offered keys, later frames are encrypted with the chosen key. */
        TAKEN,
        /**
         * The answering node has none of the caller's keys, or only one of the two nodes uses encryption. This reply is
         * not authenticated, so it could be forged.
         */
        NO_KEY,
        /**
         * The caller's protocol version is too old. This reply is not authenticated.
         *
         * <p>Protocol version 1 does not have this result code. A version 1 caller still fails the handshake, because
         * the reply carries a newer version number.
         */
        TOO_OLD
    }

    private static final int BYTES = Hello.MAGIC.length + 2 + Long.BYTES + Hello.NONCE_BYTES;

    static Reply noKey() {
        return new Reply(Hello.FIRST, Verdict.NO_KEY, 0, new byte[Hello.NONCE_BYTES]);
    }

    static Reply tooOld() {
        return new Reply(Hello.NEWEST, Verdict.TOO_OLD, 0, new byte[Hello.NONCE_BYTES]);
    }

    byte[] bytes() {
        return ByteBuffer.allocate(BYTES)
                .put(Hello.MAGIC)
                .put(version)
                .put((byte) verdict.ordinal())
                .putLong(key)
                .put(nonce)
                .array();
    }

    static Reply read(InputStream in) throws IOException {
        ByteBuffer bytes = Hello.exactly(in, BYTES);
        byte version = Hello.version(bytes);
        if (version < Hello.FIRST || version > Hello.NEWEST) {
            throw new RefusedLinkException(LinkRefusal.UNKNOWN_VERSION);
        }
        int verdict = bytes.get();
        if (verdict < 0 || verdict >= Verdict.values().length) {
            throw new RefusedLinkException(LinkRefusal.MALFORMED);
        }
        long key = bytes.getLong();
        byte[] nonce = new byte[Hello.NONCE_BYTES];
        bytes.get(nonce);
        return new Reply(version, Verdict.values()[verdict], key, nonce);
    }
}
