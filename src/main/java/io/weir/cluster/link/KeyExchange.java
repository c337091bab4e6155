package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.MessageDigest;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The key exchange, which follows {@link Hello} and {@link Reply} from version 2 on:
 *
 * <pre>
 * accepting node sends     a tag
 * connecting node sends    an X25519 public key, a tag
 * accepting node sends     an X25519 public key, a tag
 * </pre>
 *
 * <p>Each tag (32 bytes) is an HMAC of all earlier messages, including the other side's nonce. The HMAC key is the
 * cluster key that both nodes share. Each side verifies a tag before it does any public-key computation. So neither
 * unauthenticated callers nor replayed messages can make a node do that expensive work.
 *
 * <p>The session keys are derived from the cluster key, the result of the X25519 exchange, and the hash of all
 * messages. Both private keys are discarded after the handshake, so recorded sessions cannot be decrypted later.
 */
record KeyExchange(
        ClusterKey clusterKey,
        Transcript transcript,
        Supplier<EphemeralKey> ephemeralKeys,
        InputStream in,
        OutputStream out) {

    private static final byte[] GREETING_LABEL = ClusterKey.ascii("weir link greeting");
    private static final byte[] CLIENT_LABEL = ClusterKey.ascii("weir link key of caller");
    private static final byte[] SERVER_LABEL = ClusterKey.ascii("weir link key of called");

    SessionKeys connect() throws IOException {
        readTag(GREETING_LABEL);
        EphemeralKey localKey = ephemeralKeys.get();
        write(localKey.publicKey(), CLIENT_LABEL);
        out.flush();
        return SessionKeys.derive(clusterKey, localKey.agree(readKey(SERVER_LABEL)), transcript);
    }

    /**
     * Runs the exchange on the side that accepted the connection. The last message is written but not flushed.
     *
     * @param onVerified called when the connecting node has proved that it has the shared key
     */
    SessionKeys accept(Runnable onVerified) throws IOException {
        writeTag(GREETING_LABEL);
        out.flush();
        byte[] clientKey = readKey(CLIENT_LABEL);
        onVerified.run();
        EphemeralKey localKey = ephemeralKeys.get();
        write(localKey.publicKey(), SERVER_LABEL);
        return SessionKeys.derive(clusterKey, localKey.agree(clientKey), transcript);
    }

    private void write(byte[] publicKey, byte[] purpose) throws IOException {
        out.write(publicKey);
        transcript.add(publicKey);
        writeTag(purpose);
    }

    private void writeTag(byte[] purpose) throws IOException {
        byte[] tag = clusterKey.tag(purpose, transcript.hash());
        out.write(tag);
        transcript.add(tag);
    }

    private byte[] readKey(byte[] purpose) throws IOException {
        byte[] publicKey = Hello.readFully(in, EphemeralKey.BYTES).array();
        transcript.add(publicKey);
        readTag(purpose);
        return publicKey;
    }

    private void readTag(byte[] purpose) throws IOException {
        byte[] tag = Hello.readFully(in, ClusterKey.TAG_BYTES).array();
        LinkRefusal.WRONG_KEY.throwIf(!MessageDigest.isEqual(tag, clusterKey.tag(purpose, transcript.hash())));
        transcript.add(tag);
    }

    /** The ciphers of a {@link Session}, one for each sender. Both are empty without encryption. */
    record SessionKeys(Optional<SessionCipher> client, Optional<SessionCipher> server, boolean forwardSecret) {

        private static final byte[] CLIENT_LABEL = ClusterKey.ascii("weir link by caller");
        private static final byte[] SERVER_LABEL = ClusterKey.ascii("weir link by called");
        private static final byte[] NO_SECRET = new byte[0];

        static SessionKeys of(Optional<ClusterKey> key, Transcript transcript) {
            return key.map(shared -> derive(shared, NO_SECRET, transcript))
                    .orElseGet(() -> new SessionKeys(Optional.empty(), Optional.empty(), false));
        }

        /** @param secret the result of the X25519 key exchange; empty for a session without forward secrecy */
        static SessionKeys derive(ClusterKey key, byte[] secret, Transcript transcript) {
            byte[] salt = transcript.hash();
            return new SessionKeys(
                    Optional.of(new SessionCipher(key.derive(secret, salt, CLIENT_LABEL))),
                    Optional.of(new SessionCipher(key.derive(secret, salt, SERVER_LABEL))),
                    secret.length > 0);
        }
    }
}
