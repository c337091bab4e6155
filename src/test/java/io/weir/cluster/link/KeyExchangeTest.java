package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests forward secrecy, and that unauthenticated callers cannot trigger expensive public key operations. */
class KeyExchangeTest {

    private static final int HELLO_BYTES = 4 + 3 + 32 + 8;
    private static final int REPLY_BYTES = 4 + 2 + 8 + 32;
    private static final int KEY_BYTES = 32 + 32;
    private static final int TAG_BYTES = 32;

    private final SecureRandom random = new SecureRandom();
    private final AtomicInteger publicKeyOperations = new AtomicInteger();

    private Handshake counting(Identity self) {
        return new Handshake(self, Pair.ONE, true, random, () -> {
            publicKeyOperations.incrementAndGet();
            return EphemeralKey.generate(random);
        });
    }

    private Pair pair(Pipe toCalled, Pipe toCaller) throws IOException {
        return Pair.of(counting(Pair.CALLER), counting(Pair.CALLED), new RecentNonces(), toCalled, toCaller);
    }

    @Test
    void each_side_generates_one_ephemeral_key_per_session() throws IOException {
        Pair pair = pair(new Pipe(), new Pipe());
        assertThat(pair.caller.forwardSecret()).isTrue();
        assertThat(pair.called.forwardSecret()).isTrue();
        assertThat(publicKeyOperations).hasValue(2);
    }

    /**
     * Tests forward secrecy. The test derives session keys from the pre-shared key and the recorded handshake, as an
     * attacker would. These keys must not decrypt the traffic.
     */
    @Test
    void a_leaked_pre_shared_key_cannot_decrypt_a_recorded_session() throws IOException {
        Pair pair = pair(new Pipe(), new Pipe());
        byte[] hello = Arrays.copyOf(pair.toCalled.all(), HELLO_BYTES);
        byte[] callers = pair.toCalled.all();
        byte[] calleds = pair.toCaller.all();
        Transcript transcript = greetings(hello, calleds);
        assertThat(opens(transcript, callers, HELLO_BYTES + KEY_BYTES)).isFalse();
        transcript.add(Arrays.copyOfRange(calleds, REPLY_BYTES, REPLY_BYTES + TAG_BYTES));
        transcript.add(Arrays.copyOfRange(callers, HELLO_BYTES, HELLO_BYTES + KEY_BYTES));
        transcript.add(Arrays.copyOfRange(calleds, REPLY_BYTES + TAG_BYTES, REPLY_BYTES + TAG_BYTES + KEY_BYTES));
        assertThat(opens(transcript, callers, HELLO_BYTES + KEY_BYTES)).isFalse();
    }

    /**
     * Another test asserts that {@link #opens} cannot decrypt a recorded session. That test would also pass if the
     * method were broken. So this test shows that it works on protocol version 1, which has no forward secrecy.
     */
    @Test
    void a_leaked_pre_shared_key_can_decrypt_a_recorded_session_of_protocol_version_1() throws Exception {
        Pipe toCalled = new Pipe();
        Pipe toCaller = new Pipe();
        Handshake called = Pair.handshake(Pair.CALLED, Pair.ONE);
        var answering =
                Pair.async(toCaller.in, () -> called.answer(new RecentNonces(), () -> {}, toCalled.out, toCaller.in));
        new FirstVersion(Pair.KEY_ONE, Pair.CALLER.bytes(), random, toCaller.out, toCalled.in).call(LinkKind.FLOWS);
        Pair.get(answering);
        Transcript transcript = greetings(Arrays.copyOf(toCalled.all(), HELLO_BYTES), toCaller.all());
        assertThat(opens(transcript, toCalled.all(), HELLO_BYTES)).isTrue();
    }

    private static Transcript greetings(byte[] hello, byte[] calleds) throws IOException {
        return new Transcript(
                Hello.read(new ByteArrayInputStream(hello)), Reply.read(new ByteArrayInputStream(calleds)));
    }

    private static boolean opens(Transcript transcript, byte[] callers, int from) throws IOException {
        Optional<ClusterKey> key = Optional.of(Pair.ONE.keys().getFirst());
        byte[] frames = Arrays.copyOfRange(callers, from, callers.length);
        try {
            return new EncryptedFrameReader(
                            new ByteArrayInputStream(frames),
                            SessionKeys.of(key, transcript).byCaller())
                    .next(1024)
                    .isPresent();
        } catch (RefusedLinkException refused) {
            assertThat(refused.refusal()).isEqualTo(LinkRefusal.WRONG_KEY);
            return false;
        }
    }

    @Test
    void a_caller_without_the_shared_key_causes_no_public_key_operation() {
        byte[] hello = Hello.of(LinkKind.CONTROL, Pair.ONE, random).bytes();
        byte[] key = HandshakeTest.join(EphemeralKey.generate(random).publicKey(), new byte[TAG_BYTES]);
        HandshakeTest.refused(LinkRefusal.WRONG_KEY, () -> answer(HandshakeTest.join(hello, key)));
        assertThat(publicKeyOperations).hasValue(0);
    }

    /**
     * A node refuses a session whose nonce it has seen before. To get past that check, this test replays the session to
     * a node that has seen no nonces.
     */
    @Test
    void a_replayed_session_causes_no_public_key_operation() throws IOException {
        byte[] recorded = pair(new Pipe(), new Pipe()).toCalled.all();
        publicKeyOperations.set(0);
        HandshakeTest.refused(LinkRefusal.WRONG_KEY, () -> answer(recorded));
        assertThat(publicKeyOperations).hasValue(0);
    }

    private void answer(byte[] caller) throws IOException {
        counting(Pair.CALLED)
                .answer(new RecentNonces(), () -> {}, new ByteArrayInputStream(caller), new ByteArrayOutputStream());
    }

    @Test
    void an_unauthenticated_handshake_reply_causes_no_public_key_operation() throws IOException {
        byte[] recorded = pair(new Pipe(), new Pipe()).toCaller.all();
        publicKeyOperations.set(0);
        HandshakeTest.refused(
                LinkRefusal.WRONG_KEY,
                () -> counting(Pair.CALLER)
                        .call(
                                LinkKind.FLOWS,
                                _ -> Pair.CALLER,
                                new ByteArrayInputStream(recorded),
                                new ByteArrayOutputStream()));
        assertThat(publicKeyOperations).hasValue(0);
    }

    @Test
    void changing_any_byte_of_the_handshake_makes_it_fail() {
        for (int place = 0; place < HELLO_BYTES + KEY_BYTES; place++) {
            Pipe changed = new Pipe().change(place);
            assertThatThrownBy(() -> pair(changed, new Pipe()))
                    .as("byte %d from the client", place)
                    .isInstanceOf(IOException.class);
        }
        for (int place = 0; place < REPLY_BYTES + TAG_BYTES + KEY_BYTES; place++) {
            Pipe changed = new Pipe().change(place);
            assertThatThrownBy(() -> pair(new Pipe(), changed))
                    .as("byte %d from the server", place)
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    void a_server_replies_with_its_own_protocol_version_if_the_client_offers_a_newer_version() throws IOException {
        byte[] nonce = Hello.of(LinkKind.CONTROL, Pair.ONE, random).nonce();
        nonce[nonce.length - 1] = Hello.NEWEST + 1;
        Hello later = new Hello(
                LinkKind.CONTROL,
                nonce,
                Pair.ONE.keys().stream().map(ClusterKey::id).toList());
        ByteArrayOutputStream answer = new ByteArrayOutputStream();
        HandshakeTest.refused(
                LinkRefusal.TRUNCATED,
                () -> counting(Pair.CALLED)
                        .answer(new RecentNonces(), () -> {}, new ByteArrayInputStream(later.bytes()), answer));
        assertThat(Reply.read(new ByteArrayInputStream(answer.toByteArray())).version())
                .isEqualTo(Hello.NEWEST);
    }
}
