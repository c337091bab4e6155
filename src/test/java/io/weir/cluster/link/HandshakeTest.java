package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.Seed;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.function.UnaryOperator;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

class HandshakeTest {

    static void assertRefused(LinkRefusal refusal, ThrowingCallable call) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        RefusedLinkException.class, e -> assertThat(e.refusal()).isEqualTo(refusal));
    }

    private static LinkRefusal refusal(Keyring keyring, RecentNonces nonces, byte[] bytes) throws IOException {
        try {
            SessionPair.handshake(SessionPair.SERVER, keyring)
                    .accept(nonces, () -> {}, new ByteArrayInputStream(bytes), new ByteArrayOutputStream());
            throw new AssertionError("the handshake accepted: " + HexFormat.of().formatHex(bytes));
        } catch (RefusedLinkException refused) {
            return refused.refusal();
        }
    }

    @Test
    void two_nodes_learn_each_others_identity_if_they_have_a_key_in_common() throws IOException {
        SessionPair pair = SessionPair.of(SessionPair.keys(1, 2), SessionPair.keys(3, 2));
        assertThat(pair.client.peer()).isEqualTo(SessionPair.SERVER);
        assertThat(pair.server.peer()).isEqualTo(SessionPair.CLIENT);
        assertThat(pair.server.kind()).isEqualTo(LinkKind.FLOWS);
        assertThat(pair.client.keyId())
                .isEqualTo(SessionPair.KEYRING_2.keys().getFirst().id())
                .isEqualTo(pair.server.keyId());
    }

    @Test
    void the_handshake_uses_the_first_client_key_that_the_server_also_has() throws IOException {
        assertThat(SessionPair.of(SessionPair.keys(1, 2), SessionPair.keys(2, 1))
                        .client
                        .keyId())
                .isEqualTo(SessionPair.KEYRING_1.keys().getFirst().id());
    }

    @Test
    void frames_can_be_sent_in_both_directions_after_the_handshake() throws IOException {
        SessionPair pair = SessionPair.of(SessionPair.KEYRING_1, SessionPair.KEYRING_1);
        pair.client.writer().write(EncryptedFrame.data(new byte[] {1, 2, 3}));
        pair.client.writer().write(EncryptedFrame.ASK);
        pair.client.writer().flush();
        assertThat(pair.server.reader().next(3).orElseThrow().content()).containsExactly(1, 2, 3);
        assertThat(pair.server.reader().next(0).orElseThrow().type()).isEqualTo(EncryptedFrame.Type.ASK);
        pair.server.writer().write(EncryptedFrame.ANSWER);
        pair.server.writer().flush();
        assertThat(pair.client.reader().next(0).orElseThrow().type()).isEqualTo(EncryptedFrame.Type.ANSWER);
    }

    @Test
    void neither_frames_nor_identities_are_readable_on_the_wire() throws IOException {
        SessionPair pair = SessionPair.of(SessionPair.KEYRING_1, SessionPair.KEYRING_1);
        pair.client.writer().write(EncryptedFrame.data("a secret of the flows".getBytes()));
        pair.client.writer().flush();
        String sent = new String(pair.toServer.writtenBytes(), StandardCharsets.ISO_8859_1);
        assertThat(sent).startsWith("WEIR").doesNotContain("secret", "caller", "127.0.0.1");
    }

    @Test
    void frames_are_unencrypted_if_neither_node_has_a_keyring() throws IOException {
        SessionPair pair = SessionPair.of(Keyring.none(), Keyring.none());
        pair.client.writer().write(EncryptedFrame.data("plain".getBytes()));
        pair.client.writer().flush();
        assertThat(pair.server.reader().next(5).orElseThrow().content()).isEqualTo("plain".getBytes());
    }

    @Test
    void a_caller_without_a_common_key_is_refused() {
        assertRefused(LinkRefusal.NO_KEY, () -> SessionPair.of(SessionPair.KEYRING_2, SessionPair.KEYRING_1));
        assertRefused(LinkRefusal.NO_KEY, () -> SessionPair.of(Keyring.none(), SessionPair.KEYRING_1));
        assertRefused(LinkRefusal.NO_KEY, () -> SessionPair.of(SessionPair.KEYRING_1, Keyring.none()));
    }

    /** The id of a cluster key is sent unencrypted, so knowing the id must not be enough to authenticate. */
    @Test
    void a_client_that_knows_the_key_id_but_not_the_key_is_refused() throws IOException {
        Hello hello = new Hello(
                LinkKind.CONTROL,
                new byte[32],
                List.of(SessionPair.KEYRING_1.keys().getFirst().id()));
        byte[] frame = new byte[4 + 100];
        frame[3] = 100;
        assertThat(refusal(SessionPair.KEYRING_1, new RecentNonces(), concat(hello.bytes(), frame)))
                .isEqualTo(LinkRefusal.WRONG_KEY);
    }

    /** Simulates a man in the middle that answers the handshake in place of the real peer. */
    @Test
    void a_server_that_knows_the_key_id_but_not_the_key_is_refused() {
        byte[] reply = new Reply(
                        Hello.V1,
                        Reply.Verdict.ACCEPTED,
                        SessionPair.KEYRING_1.keys().getFirst().id(),
                        new byte[32])
                .bytes();
        byte[] frame = new byte[4 + 100];
        frame[3] = 100;
        assertRefused(
                LinkRefusal.WRONG_KEY,
                () -> SessionPair.handshake(SessionPair.CLIENT, SessionPair.KEYRING_1)
                        .connect(
                                LinkKind.CONTROL,
                                _ -> SessionPair.CLIENT,
                                new ByteArrayInputStream(concat(reply, frame)),
                                new ByteArrayOutputStream()));
    }

    @Test
    void a_server_cannot_downgrade_a_client_to_unencrypted_frames() {
        byte[] reply = new Reply(Hello.V1, Reply.Verdict.ACCEPTED, 0, new byte[32]).bytes();
        assertRefused(
                LinkRefusal.NO_KEY,
                () -> SessionPair.handshake(SessionPair.CLIENT, SessionPair.KEYRING_1)
                        .connect(
                                LinkKind.CONTROL,
                                _ -> SessionPair.CLIENT,
                                new ByteArrayInputStream(reply),
                                new ByteArrayOutputStream()));
    }

    /**
     * The session keys depend on the receiver's random nonce. Another node therefore cannot decrypt the recording, and
     * reports a wrong key.
     */
    @Test
    void a_session_that_is_replayed_to_a_different_node_is_refused() throws IOException {
        SessionPair pair = SessionPair.of(SessionPair.KEYRING_1, SessionPair.KEYRING_1);
        pair.client.writer().write(EncryptedFrame.data(new byte[100]));
        pair.client.writer().flush();
        assertThat(refusal(SessionPair.KEYRING_1, new RecentNonces(), pair.toServer.writtenBytes()))
                .isEqualTo(LinkRefusal.WRONG_KEY);
    }

    @Test
    void a_replayed_session_is_counted_as_a_replay_and_not_as_a_wrong_key() throws IOException {
        RecentNonces nonces = new RecentNonces();
        SessionPair pair = SessionPair.of(SessionPair.KEYRING_1, SessionPair.KEYRING_1, nonces);
        assertThat(refusal(SessionPair.KEYRING_1, nonces, pair.toServer.writtenBytes()))
                .isEqualTo(LinkRefusal.REPLAYED);
    }

    @Test
    void a_node_refuses_its_own_frame_if_it_is_reflected_back() throws IOException {
        SessionPair pair = SessionPair.of(SessionPair.KEYRING_1, SessionPair.KEYRING_1);
        pair.client.writer().write(EncryptedFrame.data(new byte[10]));
        byte[] sent = pair.toServer.writtenBytes();
        byte[] frame = Arrays.copyOfRange(sent, sent.length - (4 + 1 + 10 + 16), sent.length);
        pair.toClient.sink.write(frame);
        assertRefused(LinkRefusal.FORGED, () -> pair.client.reader().next(10));
    }

    @Test
    void unknown_trailing_fields_in_a_node_identity_are_ignored() throws IOException {
        assertThat(Identity.of(concat(SessionPair.CLIENT.bytes(), new byte[] {1, 2, 3})))
                .isEqualTo(SessionPair.CLIENT);
    }

    @Test
    void a_hello_message_that_is_cut_off_at_any_byte_is_refused_as_truncated() throws IOException {
        byte[] validHello = new Hello(
                        LinkKind.FACTS,
                        new byte[32],
                        List.of(SessionPair.KEYRING_1.keys().getFirst().id()))
                .bytes();
        for (int length = 0; length <= validHello.length; length++) {
            assertThat(refusal(SessionPair.KEYRING_1, new RecentNonces(), Arrays.copyOf(validHello, length)))
                    .as("%d bytes", length)
                    .isEqualTo(LinkRefusal.TRUNCATED);
        }
    }

    @Test
    void a_hello_message_with_an_invalid_field_is_refused() throws IOException {
        assertThat(refusal(SessionPair.KEYRING_1, new RecentNonces(), "GET / HTTP/1.1\r\n\r\n".getBytes()))
                .isEqualTo(LinkRefusal.MALFORMED);
        assertThat(refusalOfModifiedHello(bytes -> set(bytes, 4, 2))).isEqualTo(LinkRefusal.UNKNOWN_VERSION);
        assertThat(refusalOfModifiedHello(bytes -> set(bytes, 5, 9))).isEqualTo(LinkRefusal.MALFORMED);
        assertThat(refusalOfModifiedHello(bytes -> set(bytes, 6, 200))).isEqualTo(LinkRefusal.MALFORMED);
    }

    private static LinkRefusal refusalOfModifiedHello(UnaryOperator<byte[]> change) throws IOException {
        byte[] validHello = new Hello(
                        LinkKind.FACTS,
                        new byte[32],
                        List.of(SessionPair.KEYRING_1.keys().getFirst().id()))
                .bytes();
        return refusal(SessionPair.KEYRING_1, new RecentNonces(), change.apply(validHello));
    }

    private static byte[] set(byte[] bytes, int offset, int value) {
        bytes[offset] = (byte) value;
        return bytes;
    }

    @Test
    void random_bytes_never_complete_a_handshake() {
        RecentNonces nonces = new RecentNonces();
        Seed.runCases(2000, random -> {
            byte[] bytes = random.nextBoolean() ? randomBytes(random, 200) : helloWithGarbage(random);
            assertThat(refusal(SessionPair.KEYRING_1, nonces, bytes)).isNotNull();
        });
    }

    private static byte[] helloWithGarbage(Random random) {
        byte[] nonce = randomBytes(random, 32);
        byte[] hello = new Hello(
                        LinkKind.values()[random.nextInt(3)],
                        Arrays.copyOf(nonce, 32),
                        List.of(SessionPair.KEYRING_1.keys().getFirst().id()))
                .bytes();
        byte[] bytes = concat(hello, randomBytes(random, 400));
        if (random.nextInt(4) == 0) {
            bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
        }
        return bytes;
    }

    static byte[] randomBytes(Random random, int maxLength) {
        byte[] bytes = new byte[random.nextInt(maxLength + 1)];
        random.nextBytes(bytes);
        return bytes;
    }

    static byte[] concat(byte[] first, byte[] second) {
        byte[] result = Arrays.copyOf(first, first.length + second.length);
        System.arraycopy(second, 0, result, first.length, second.length);
        return result;
    }
}
