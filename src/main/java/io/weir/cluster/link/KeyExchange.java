package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.MessageDigest;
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
        ClusterKey shared,
        Transcript transcript,
        Supplier<EphemeralKey> ephemeralKeys,
        InputStream in,
        OutputStream out) {

    private static final byte[] GREETING = ClusterKey.ascii("weir link greeting");
    private static final byte[] BY_CALLER = ClusterKey.ascii("weir link key of caller");
    private static final byte[] BY_CALLED = ClusterKey.ascii("weir link key of called");

    SessionKeys call() throws IOException {
        readTag(GREETING);
        EphemeralKey own = ephemeralKeys.get();
        write(own.publicKey(), BY_CALLER);
        out.flush();
        return SessionKeys.derive(shared, own.agree(readKey(BY_CALLED)), transcript);
    }

    /**
     * Runs the exchange on the side that accepted the connection. The last message is written but not flushed.
     *
     * @param proved called when the connecting node has proved that it has the shared key
     */
    SessionKeys answer(Runnable proved) throws IOException {
        writeTag(GREETING);
        out.flush();
        byte[] callers = readKey(BY_CALLER);
        proved.run();
        EphemeralKey own = ephemeralKeys.get();
        write(own.publicKey(), BY_CALLED);
        return SessionKeys.derive(shared, own.agree(callers), transcript);
    }

    private void write(byte[] publicKey, byte[] purpose) throws IOException {
        out.write(publicKey);
        transcript.add(publicKey);
        writeTag(purpose);
    }

    private void writeTag(byte[] purpose) throws IOException {
        byte[] tag = shared.tag(purpose, transcript.hash());
        out.write(tag);
        transcript.add(tag);
    }

    private byte[] readKey(byte[] purpose) throws IOException {
        byte[] publicKey = Hello.exactly(in, EphemeralKey.BYTES).array();
        transcript.add(publicKey);
        readTag(purpose);
        return publicKey;
    }

    private void readTag(byte[] purpose) throws IOException {
        byte[] tag = Hello.exactly(in, ClusterKey.TAG_BYTES).array();
        LinkRefusal.WRONG_KEY.throwIf(!MessageDigest.isEqual(tag, shared.tag(purpose, transcript.hash())));
        transcript.add(tag);
    }
}
