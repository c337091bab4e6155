package io.weir.cluster.link;

import io.weir.cluster.link.KeyExchange.SessionKeys;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.SecureRandom;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The handshake that starts a connection between two nodes:
 *
 * <pre>
 * connecting node sends    {@link Hello}: link kind, key ids, nonce    unencrypted
 * accepting node sends     {@link Reply}: chosen key id, nonce         unencrypted
 * both nodes run           {@link KeyExchange}                         authenticated
 * accepting node sends     {@link Identity}                            encrypted
 * connecting node sends    {@link Identity}                            encrypted, like all later frames
 * </pre>
 *
 * <p>HKDF derives one session key per direction from the cluster key and the result of the key exchange. The
 * salt is the hash of all unencrypted messages. So a valid frame proves that its sender has the cluster key and
 * saw the same handshake. An attacker cannot replay or reflect a session, or force another key or an older
 * version.
 *
 * <p>Protocol version 1 has no key exchange, so anyone who obtains the cluster key can decrypt recorded
 * sessions. If the cluster has no key, nothing is encrypted.
 */
record Handshake(
        Identity self,
        Keyring keyring,
        boolean requireForwardSecrecy,
        SecureRandom random,
        Supplier<EphemeralKey> ephemeralKeys) {

    /** The size limit for a peer's identity message. It is low, because the peer may not be authenticated yet. */
    private static final int MAX_IDENTITY_BYTES = 1024;

    /** Supplies the identity that this node sends to a peer. Throws if the peer is not the expected node. */
    interface IdentityProvider {
        Identity forPeer(Identity peer) throws IOException;
    }

    Handshake(Identity self, Keyring keyring, boolean requireForwardSecrecy, SecureRandom random) {
        this(self, keyring, requireForwardSecrecy, random, () -> EphemeralKey.generate(random));
    }

    /**
     * Runs the handshake on the side that opened the connection.
     *
     * @throws RefusedLinkException if the peer fails the handshake, or the two nodes share no key
     */
    Session connect(LinkKind kind, IdentityProvider provider, InputStream in, OutputStream out) throws IOException {
        Hello hello = Hello.of(kind, keyring, random);
        out.write(hello.bytes());
        out.flush();
        Reply reply = Reply.read(in);
        Optional<ClusterKey> key = keyring.byId(reply.keyId());
        LinkRefusal.UNKNOWN_VERSION.throwIf(reply.verdict() == Reply.Verdict.TOO_OLD);
        LinkRefusal.NO_KEY.throwIf(reply.verdict() != Reply.Verdict.ACCEPTED || key.isEmpty() && !keyring.isEmpty());
        boolean exchangesKeys = reply.version() > Hello.V1;
        LinkRefusal.NO_FORWARD_SECRECY.throwIf(requireForwardSecrecy && !exchangesKeys);
        LinkRefusal.NO_KEY.throwIf(exchangesKeys && key.isEmpty());
        Transcript transcript = new Transcript(hello, reply);
        SessionKeys keys = exchangesKeys
                ? new KeyExchange(key.orElseThrow(), transcript, ephemeralKeys, in, out).connect()
                : SessionKeys.of(key, transcript);
        EncryptedFrameReader reader = new EncryptedFrameReader(in, keys.server());
        EncryptedFrameWriter writer = new EncryptedFrameWriter(out, keys.client());
        Identity peer = identity(reader.next(MAX_IDENTITY_BYTES));
        Identity local = provider.forPeer(peer); // throws for an unexpected peer, which must not learn our identity
        writer.send(new EncryptedFrame(EncryptedFrame.Type.IDENTITY, local.bytes()));
        return new Session(kind, peer, reply.keyId(), keys.forwardSecret(), reader, writer);
    }

    /**
     * Runs the server side of the handshake.
     *
     * @param onVerified runs as soon as the client is authenticated
     * @throws RefusedLinkException if the handshake fails
     * @throws DeclinedLinkException if the client wanted a different node
     */
    Session accept(RecentNonces nonces, Runnable onVerified, InputStream in, OutputStream out) throws IOException {
        Hello hello = Hello.read(in);
        LinkRefusal.REPLAYED.throwIf(!nonces.isNew(hello.nonce()));
        Optional<ClusterKey> key =
                hello.keyIds().stream().flatMap(id -> keyring.byId(id).stream()).findFirst();
        if (key.isEmpty() && !(keyring.isEmpty() && hello.keyIds().isEmpty())) {
            throw refuse(Reply.noKey(), LinkRefusal.NO_KEY, out);
        }
        byte version = key.isPresent() ? hello.version() : Hello.V1;
        if (requireForwardSecrecy && version == Hello.V1) {
            throw refuse(Reply.tooOld(), LinkRefusal.NO_FORWARD_SECRECY, out);
        }
        byte[] nonce = new byte[Hello.NONCE_BYTES];
        random.nextBytes(nonce);
        Reply reply = new Reply(
                version, Reply.Verdict.ACCEPTED, key.map(ClusterKey::id).orElse(0L), nonce);
        out.write(reply.bytes());
        Transcript transcript = new Transcript(hello, reply);
        SessionKeys keys = version > Hello.V1
                ? new KeyExchange(key.orElseThrow(), transcript, ephemeralKeys, in, out).accept(onVerified)
                : SessionKeys.of(key, transcript);
        EncryptedFrameReader reader = new EncryptedFrameReader(in, keys.client());
        EncryptedFrameWriter writer = new EncryptedFrameWriter(out, keys.server());
        writer.send(new EncryptedFrame(EncryptedFrame.Type.IDENTITY, self.bytes()));
        Optional<EncryptedFrame> frame = reader.next(MAX_IDENTITY_BYTES);
        if (frame.isEmpty() && hello.version() > Hello.V1) { // the peer read our identity, and hung up
            throw new DeclinedLinkException("the peer expected another node");
        }
        return new Session(hello.kind(), identity(frame), reply.keyId(), keys.forwardSecret(), reader, writer);
    }

    private static RefusedLinkException refuse(Reply reply, LinkRefusal refusal, OutputStream out) throws IOException {
        out.write(reply.bytes());
        out.flush();
        return new RefusedLinkException(refusal);
    }

    private static Identity identity(Optional<EncryptedFrame> first) throws IOException {
        EncryptedFrame frame = first.orElseThrow(() -> new RefusedLinkException(LinkRefusal.TRUNCATED));
        LinkRefusal.MALFORMED.throwIf(frame.type() != EncryptedFrame.Type.IDENTITY);
        return Identity.of(frame.content());
    }
}
