package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cluster.link.KeyExchange.SessionKeys;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests the key exchange: forward secrecy, and protection against CPU exhaustion. */
class KeyExchangeTest {

    private static final int HELLO_BYTES = 4 + 3 + 32 + 8;
    private static final int REPLY_BYTES = 4 + 2 + 8 + 32;
    private static final int KEY_BYTES = 32 + 32;
    private static final int TAG_BYTES = 32;

    private final SecureRandom random = new SecureRandom();
    private final AtomicInteger publicKeyOperations = new AtomicInteger();

    private Handshake countingHandshake(Identity self) {
        return new Handshake(self, SessionPair.KEYRING_1, true, random, () -> {
            publicKeyOperations.incrementAndGet();
            return EphemeralKey.generate(random);
        });
    }

    private SessionPair pair(Pipe toServer, Pipe toClient) throws IOException {
        return SessionPair.of(
                countingHandshake(SessionPair.CLIENT),
                countingHandshake(SessionPair.SERVER),
                new RecentNonces(),
                toServer,
                toClient);
    }

    @Test
    void each_side_generates_one_ephemeral_key_per_session() throws IOException {
        SessionPair pair = pair(new Pipe(), new Pipe());
        assertThat(pair.client.forwardSecret()).isTrue();
        assertThat(pair.server.forwardSecret()).isTrue();
        assertThat(publicKeyOperations).hasValue(2);
    }

    /**
     * Tests forward secrecy. The test derives session keys from the pre-shared key and the recorded handshake, as an
     * attacker would. These keys must not decrypt the traffic.
     */
    @Test
    void a_leaked_pre_shared_key_cannot_decrypt_a_recorded_session() throws IOException {
        SessionPair pair = pair(new Pipe(), new Pipe());
        byte[] hello = Arrays.copyOf(pair.toServer.writtenBytes(), HELLO_BYTES);
        byte[] clientBytes = pair.toServer.writtenBytes();
        byte[] serverBytes = pair.toClient.writtenBytes();
        Transcript transcript = initialTranscript(hello, serverBytes);
        assertThat(canDecrypt(transcript, clientBytes, HELLO_BYTES + KEY_BYTES)).isFalse();
        transcript.add(Arrays.copyOfRange(serverBytes, REPLY_BYTES, REPLY_BYTES + TAG_BYTES));
        transcript.add(Arrays.copyOfRange(clientBytes, HELLO_BYTES, HELLO_BYTES + KEY_BYTES));
        transcript.add(Arrays.copyOfRange(serverBytes, REPLY_BYTES + TAG_BYTES, REPLY_BYTES + TAG_BYTES + KEY_BYTES));
        assertThat(canDecrypt(transcript, clientBytes, HELLO_BYTES + KEY_BYTES)).isFalse();
    }

    /**
     * Proves that the test helper {@link #canDecrypt} works, by running it on a protocol version without forward
     * secrecy. A broken helper would make the forward secrecy test pass by mistake.
     */
    @Test
    void a_leaked_pre_shared_key_can_decrypt_a_recorded_session_of_protocol_version_1() throws Exception {
        Pipe toServer = new Pipe();
        Pipe toClient = new Pipe();
        Handshake server = SessionPair.handshake(SessionPair.SERVER, SessionPair.KEYRING_1);
        var serverSession = SessionPair.async(
                toClient.sink, () -> server.accept(new RecentNonces(), () -> {}, toServer.source, toClient.sink));
        new Version1Peer(SessionPair.KEY_1, SessionPair.CLIENT.bytes(), random, toClient.source, toServer.sink)
                .connect(LinkKind.FLOWS);
        SessionPair.get(serverSession);
        Transcript transcript =
                initialTranscript(Arrays.copyOf(toServer.writtenBytes(), HELLO_BYTES), toClient.writtenBytes());
        assertThat(canDecrypt(transcript, toServer.writtenBytes(), HELLO_BYTES)).isTrue();
    }

    private static Transcript initialTranscript(byte[] hello, byte[] serverBytes) throws IOException {
        return new Transcript(
                Hello.read(new ByteArrayInputStream(hello)), Reply.read(new ByteArrayInputStream(serverBytes)));
    }

    private static boolean canDecrypt(Transcript transcript, byte[] clientBytes, int offset) throws IOException {
        Optional<ClusterKey> key = Optional.of(SessionPair.KEYRING_1.keys().getFirst());
        byte[] frames = Arrays.copyOfRange(clientBytes, offset, clientBytes.length);
        try {
            return new EncryptedFrameReader(
                            new ByteArrayInputStream(frames),
                            SessionKeys.of(key, transcript).client())
                    .next(1024)
                    .isPresent();
        } catch (RefusedLinkException refused) {
            assertThat(refused.refusal()).isEqualTo(LinkRefusal.WRONG_KEY);
            return false;
        }
    }

    @Test
    void a_caller_without_the_shared_key_causes_no_public_key_operation() {
        byte[] hello = Hello.of(LinkKind.CONTROL, SessionPair.KEYRING_1, random).bytes();
        byte[] key = HandshakeTest.concat(EphemeralKey.generate(random).publicKey(), new byte[TAG_BYTES]);
        HandshakeTest.assertRefused(LinkRefusal.WRONG_KEY, () -> accept(HandshakeTest.concat(hello, key)));
        assertThat(publicKeyOperations).hasValue(0);
    }

    /** Public key operations are expensive, so a replayed handshake must fail authentication before they run. */
    @Test
    void a_replayed_session_causes_no_public_key_operation() throws IOException {
        byte[] recorded = pair(new Pipe(), new Pipe()).toServer.writtenBytes();
        publicKeyOperations.set(0);
        // This server has never seen the recorded nonce, so only authentication can stop the replay.
        HandshakeTest.assertRefused(LinkRefusal.WRONG_KEY, () -> accept(recorded));
        assertThat(publicKeyOperations).hasValue(0);
    }

    private void accept(byte[] clientBytes) throws IOException {
        countingHandshake(SessionPair.SERVER)
                .accept(
                        new RecentNonces(),
                        () -> {},
                        new ByteArrayInputStream(clientBytes),
                        new ByteArrayOutputStream());
    }

    @Test
    void an_unauthenticated_handshake_reply_causes_no_public_key_operation() throws IOException {
        byte[] recorded = pair(new Pipe(), new Pipe()).toClient.writtenBytes();
        publicKeyOperations.set(0);
        HandshakeTest.assertRefused(
                LinkRefusal.WRONG_KEY,
                () -> countingHandshake(SessionPair.CLIENT)
                        .connect(
                                LinkKind.FLOWS,
                                _ -> SessionPair.CLIENT,
                                new ByteArrayInputStream(recorded),
                                new ByteArrayOutputStream()));
        assertThat(publicKeyOperations).hasValue(0);
    }

    @Test
    void changing_any_byte_of_the_handshake_makes_it_fail() {
        for (int offset = 0; offset < HELLO_BYTES + KEY_BYTES; offset++) {
            Pipe corruptingPipe = new Pipe().corruptAt(offset);
            assertThatThrownBy(() -> pair(corruptingPipe, new Pipe()))
                    .as("byte %d from the client", offset)
                    .isInstanceOf(IOException.class);
        }
        for (int offset = 0; offset < REPLY_BYTES + TAG_BYTES + KEY_BYTES; offset++) {
            Pipe corruptingPipe = new Pipe().corruptAt(offset);
            assertThatThrownBy(() -> pair(new Pipe(), corruptingPipe))
                    .as("byte %d from the server", offset)
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    void a_server_replies_with_its_own_protocol_version_if_the_client_offers_a_newer_version() throws IOException {
        byte[] nonce = Hello.of(LinkKind.CONTROL, SessionPair.KEYRING_1, random).nonce();
        nonce[nonce.length - 1] = Hello.MAX_VERSION + 1;
        Hello newerHello = new Hello(
                LinkKind.CONTROL,
                nonce,
                SessionPair.KEYRING_1.keys().stream().map(ClusterKey::id).toList());
        ByteArrayOutputStream reply = new ByteArrayOutputStream();
        HandshakeTest.assertRefused(
                LinkRefusal.TRUNCATED,
                () -> countingHandshake(SessionPair.SERVER)
                        .accept(new RecentNonces(), () -> {}, new ByteArrayInputStream(newerHello.bytes()), reply));
        assertThat(Reply.read(new ByteArrayInputStream(reply.toByteArray())).version())
                .isEqualTo(Hello.MAX_VERSION);
    }
}
