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

    static void refused(LinkRefusal refusal, ThrowingCallable call) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        RefusedLinkException.class, e -> assertThat(e.refusal()).isEqualTo(refusal));
    }

    private static LinkRefusal refusal(Keyring keyring, RecentNonces nonces, byte[] bytes) throws IOException {
        try {
            Pair.handshake(Pair.CALLED, keyring)
                    .answer(nonces, () -> {}, new ByteArrayInputStream(bytes), new ByteArrayOutputStream());
            throw new AssertionError("the handshake accepted: " + HexFormat.of().formatHex(bytes));
        } catch (RefusedLinkException refused) {
            return refused.refusal();
        }
    }

    @Test
    void two_nodes_learn_each_others_identity_if_they_have_a_key_in_common() throws IOException {
        Pair pair = Pair.of(Pair.keys(1, 2), Pair.keys(3, 2));
        assertThat(pair.caller.peer()).isEqualTo(Pair.CALLED);
        assertThat(pair.called.peer()).isEqualTo(Pair.CALLER);
        assertThat(pair.called.kind()).isEqualTo(LinkKind.FLOWS);
        assertThat(pair.caller.key()).isEqualTo(Pair.TWO.keys().getFirst().id()).isEqualTo(pair.called.key());
    }

    @Test
    void the_handshake_uses_the_first_client_key_that_the_server_also_has() throws IOException {
        assertThat(Pair.of(Pair.keys(1, 2), Pair.keys(2, 1)).caller.key())
                .isEqualTo(Pair.ONE.keys().getFirst().id());
    }

    @Test
    void frames_can_be_sent_in_both_directions_after_the_handshake() throws IOException {
        Pair pair = Pair.of(Pair.ONE, Pair.ONE);
        pair.caller.writer().write(EncryptedFrame.data(new byte[] {1, 2, 3}));
        pair.caller.writer().write(EncryptedFrame.ASK);
        pair.caller.writer().flush();
        assertThat(pair.called.reader().next(3).orElseThrow().content()).containsExactly(1, 2, 3);
        assertThat(pair.called.reader().next(0).orElseThrow().type()).isEqualTo(EncryptedFrame.Type.ASK);
        pair.called.writer().write(EncryptedFrame.ANSWER);
        pair.called.writer().flush();
        assertThat(pair.caller.reader().next(0).orElseThrow().type()).isEqualTo(EncryptedFrame.Type.ANSWER);
    }

    @Test
    void neither_frames_nor_identities_are_readable_on_the_wire() throws IOException {
        Pair pair = Pair.of(Pair.ONE, Pair.ONE);
        pair.caller.writer().write(EncryptedFrame.data("a secret of the flows".getBytes()));
        pair.caller.writer().flush();
        String sent = new String(pair.toCalled.all(), StandardCharsets.ISO_8859_1);
        assertThat(sent).startsWith("WEIR").doesNotContain("secret", "caller", "127.0.0.1");
    }

    @Test
    void frames_are_unencrypted_if_neither_node_has_a_keyring() throws IOException {
        Pair pair = Pair.of(Keyring.none(), Keyring.none());
        pair.caller.writer().write(EncryptedFrame.data("plain".getBytes()));
        pair.caller.writer().flush();
        assertThat(pair.called.reader().next(5).orElseThrow().content()).isEqualTo("plain".getBytes());
    }

    @Test
    void a_caller_without_a_common_key_is_refused() {
        refused(LinkRefusal.NO_KEY, () -> Pair.of(Pair.TWO, Pair.ONE));
        refused(LinkRefusal.NO_KEY, () -> Pair.of(Keyring.none(), Pair.ONE));
        refused(LinkRefusal.NO_KEY, () -> Pair.of(Pair.ONE, Keyring.none()));
    }

    /** The id of a cluster key is sent unencrypted, so knowing the id must not be enough to authenticate. */
    @Test
    void a_client_that_knows_the_key_id_but_not_the_key_is_refused() throws IOException {
        Hello hello = new Hello(
                LinkKind.CONTROL,
                new byte[32],
                List.of(Pair.ONE.keys().getFirst().id()));
        byte[] frame = new byte[4 + 100];
        frame[3] = 100;
        assertThat(refusal(Pair.ONE, new RecentNonces(), join(hello.bytes(), frame)))
                .isEqualTo(LinkRefusal.WRONG_KEY);
    }

    /** Simulates a man in the middle that answers the handshake in place of the real peer. */
    @Test
    void a_server_that_knows_the_key_id_but_not_the_key_is_refused() {
        byte[] reply = new Reply(
                        Hello.FIRST,
                        Reply.Verdict.ACCEPTED,
                        Pair.ONE.keys().getFirst().id(),
                        new byte[32])
                .bytes();
        byte[] frame = new byte[4 + 100];
        frame[3] = 100;
        refused(
                LinkRefusal.WRONG_KEY,
                () -> Pair.handshake(Pair.CALLER, Pair.ONE)
                        .call(
                                LinkKind.CONTROL,
                                _ -> Pair.CALLER,
                                new ByteArrayInputStream(join(reply, frame)),
                                new ByteArrayOutputStream()));
    }

    @Test
    void a_server_cannot_downgrade_a_client_to_unencrypted_frames() {
        byte[] reply = new Reply(Hello.FIRST, Reply.Verdict.ACCEPTED, 0, new byte[32]).bytes();
        refused(
                LinkRefusal.NO_KEY,
                () -> Pair.handshake(Pair.CALLER, Pair.ONE)
                        .call(
                                LinkKind.CONTROL,
                                _ -> Pair.CALLER,
                                new ByteArrayInputStream(reply),
                                new ByteArrayOutputStream()));
    }

    /**
     * Records a session with node A, and replays it to node B. The messages are new to B, so they pass its check for
     * repeated nonces. The replay fails at the next step: B's own random nonce goes into the session keys, so they
     * differ from the recorded session's keys. B therefore reports WRONG_KEY.
     */
    @Test
    void a_session_that_is_replayed_to_a_different_node_is_refused() throws IOException {
        Pair pair = Pair.of(Pair.ONE, Pair.ONE);
        pair.caller.writer().write(EncryptedFrame.data(new byte[100]));
        pair.caller.writer().flush();
        assertThat(refusal(Pair.ONE, new RecentNonces(), pair.toCalled.all())).isEqualTo(LinkRefusal.WRONG_KEY);
    }

    @Test
    void a_replayed_session_is_counted_as_a_replay_and_not_as_a_wrong_key() throws IOException {
        RecentNonces nonces = new RecentNonces();
        Pair pair = Pair.of(Pair.ONE, Pair.ONE, nonces);
        assertThat(refusal(Pair.ONE, nonces, pair.toCalled.all())).isEqualTo(LinkRefusal.REPLAYED);
    }

    @Test
    void a_node_refuses_its_own_frame_if_it_is_reflected_back() throws IOException {
        Pair pair = Pair.of(Pair.ONE, Pair.ONE);
        pair.caller.writer().write(EncryptedFrame.data(new byte[10]));
        byte[] sent = pair.toCalled.all();
        byte[] frame = Arrays.copyOfRange(sent, sent.length - (4 + 1 + 10 + 16), sent.length);
        pair.toCaller.in.write(frame);
        refused(LinkRefusal.FORGED, () -> pair.caller.reader().next(10));
    }

    @Test
    void unknown_trailing_fields_in_a_node_identity_are_ignored() throws IOException {
        assertThat(Identity.of(join(Pair.CALLER.bytes(), new byte[] {1, 2, 3}))).isEqualTo(Pair.CALLER);
    }

    @Test
    void a_hello_message_that_is_cut_off_at_any_byte_is_refused_as_truncated() throws IOException {
        byte[] good = new Hello(
                        LinkKind.FACTS,
                        new byte[32],
                        List.of(Pair.ONE.keys().getFirst().id()))
                .bytes();
        for (int length = 0; length <= good.length; length++) {
            assertThat(refusal(Pair.ONE, new RecentNonces(), Arrays.copyOf(good, length)))
                    .as("%d bytes", length)
                    .isEqualTo(LinkRefusal.TRUNCATED);
        }
    }

    @Test
    void a_hello_message_with_an_invalid_field_is_refused() throws IOException {
        assertThat(refusal(Pair.ONE, new RecentNonces(), "GET / HTTP/1.1\r\n\r\n".getBytes()))
                .isEqualTo(LinkRefusal.MALFORMED);
        assertThat(changed(bytes -> set(bytes, 4, 2))).isEqualTo(LinkRefusal.UNKNOWN_VERSION);
        assertThat(changed(bytes -> set(bytes, 5, 9))).isEqualTo(LinkRefusal.MALFORMED);
        assertThat(changed(bytes -> set(bytes, 6, 200))).isEqualTo(LinkRefusal.MALFORMED);
    }

    private static LinkRefusal changed(UnaryOperator<byte[]> change) throws IOException {
        byte[] good = new Hello(
                        LinkKind.FACTS,
                        new byte[32],
                        List.of(Pair.ONE.keys().getFirst().id()))
                .bytes();
        return refusal(Pair.ONE, new RecentNonces(), change.apply(good));
    }

    private static byte[] set(byte[] bytes, int place, int value) {
        bytes[place] = (byte) value;
        return bytes;
    }

    @Test
    void random_bytes_never_complete_a_handshake() {
        RecentNonces nonces = new RecentNonces();
        Seed.times(2000, random -> {
            byte[] bytes = random.nextBoolean() ? random(random, 200) : almost(random);
            assertThat(refusal(Pair.ONE, nonces, bytes)).isNotNull();
        });
    }

    private static byte[] almost(Random random) {
        byte[] nonce = random(random, 32);
        byte[] call = new Hello(
                        LinkKind.values()[random.nextInt(3)],
                        Arrays.copyOf(nonce, 32),
                        List.of(Pair.ONE.keys().getFirst().id()))
                .bytes();
        byte[] bytes = join(call, random(random, 400));
        if (random.nextInt(4) == 0) {
            bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
        }
        return bytes;
    }

    static byte[] random(Random random, int atMost) {
        byte[] bytes = new byte[random.nextInt(atMost + 1)];
        random.nextBytes(bytes);
        return bytes;
    }

    static byte[] join(byte[] one, byte[] other) {
        byte[] both = Arrays.copyOf(one, one.length + other.length);
        System.arraycopy(other, 0, both, one.length, other.length);
        return both;
    }
}
