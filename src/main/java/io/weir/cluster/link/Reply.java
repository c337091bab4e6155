package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;

/** The server's unencrypted response to {@link Hello}. */
record Reply(byte version, Verdict verdict, long keyId, byte[] nonce) {

    /** The result code. Refusals are not authenticated, so an attacker could forge one. */
    enum Verdict {
        ACCEPTED,
        /** The two nodes have no key in common, or only one of them uses encryption. */
        NO_KEY,
        /** The connecting node's protocol version is too old. */
        TOO_OLD
    }

    private static final int BYTES = Hello.MAGIC.length + 2 + Long.BYTES + Hello.NONCE_BYTES;

    static Reply noKey() {
        return new Reply(Hello.V1, Verdict.NO_KEY, 0, new byte[Hello.NONCE_BYTES]);
    }

    static Reply tooOld() {
        return new Reply(Hello.MAX_VERSION, Verdict.TOO_OLD, 0, new byte[Hello.NONCE_BYTES]);
    }

    byte[] bytes() {
        return ByteBuffer.allocate(BYTES)
                .put(Hello.MAGIC)
                .put(version)
                .put((byte) verdict.ordinal())
                .putLong(keyId)
                .put(nonce)
                .array();
    }

    static Reply read(InputStream in) throws IOException {
        ByteBuffer bytes = Hello.readFully(in, BYTES);
        byte version = Hello.readVersion(bytes);
        LinkRefusal.UNKNOWN_VERSION.throwIf(version < Hello.V1 || version > Hello.MAX_VERSION);
        Verdict verdict = Hello.constant(Verdict.values(), bytes.get());
        long keyId = bytes.getLong();
        byte[] nonce = new byte[Hello.NONCE_BYTES];
        bytes.get(nonce);
        return new Reply(version, verdict, keyId, nonce);
    }
}
