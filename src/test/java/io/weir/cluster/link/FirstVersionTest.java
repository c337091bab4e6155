package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cluster.link.Identity.Capability;
import io.weir.model.NodeId;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests compatibility with nodes that use version 1 of the cluster protocol, which has no forward secrecy. */
class FirstVersionTest {

    private static final Path RECORDED = Path.of("src/test/resources/io/weir/cluster/link/session-0.1.0.txt");

    private final Pipe toCalled = new Pipe();
    private final Pipe toCaller = new Pipe();

    private static byte[] recorded(String direction) throws IOException {
        return Files.readAllLines(RECORDED).stream()
                .filter(line -> line.startsWith(direction + " "))
                .map(line -> HexFormat.of().parseHex(line.substring(direction.length() + 1)))
                .findFirst()
                .orElseThrow();
    }

    private static SecureRandom repeating(int value) {
        return new SecureRandom() {
            private static final long serialVersionUID = 1;

            @Override
            public void nextBytes(byte[] bytes) {
                Arrays.fill(bytes, (byte) value);
            }
        };
    }

    private static Identity identity(String name, int number) {
        return new Identity(
                new NodeId(name),
                new UUID(number, number),
                new PeerAddress("127.0.0.1", 7946),
                Duration.ofSeconds(number),
                Optional.empty(),
                Identity.Standing.UNKNOWN,
                Set.of());
    }

    @Test
    void the_identity_message_consists_of_the_version_1_fields_followed_by_capability_bytes() throws IOException {
        Identity first = identity("caller", 3);
        Identity present = new Identity(first.node(), first.boot(), first.address(), first.age());

        assertThat(present.bytes())
                .startsWith(first.bytes())
                .hasSize(first.bytes().length + 2)
                .endsWith((byte) 0b1100_1101, (byte) 1);
        assertThat(Identity.of(present.bytes()).has(Capability.PERSISTENCE)).isTrue();
        assertThat(Identity.of(first.bytes()).has(Capability.PERSISTENCE)).isFalse();
        assertThat(Identity.of(present.bytes()).has(Capability.CLOSE_FLAGS)).isTrue();
        assertThat(Identity.of(first.bytes()).has(Capability.CLOSE_FLAGS)).isFalse();
        assertThat(Identity.of(present.bytes()).has(Capability.SPLICING)).isTrue();
        assertThat(Identity.of(first.bytes()).has(Capability.SPLICING)).isFalse();
        assertThat(Identity.of(present.bytes()).has(Capability.SOURCE_NAT)).isTrue();
        byte[] second = present.bytes();
        second[second.length - 2] = 1;
        assertThat(Identity.of(second))
                .extracting(node -> node.has(Capability.SPLICING), node -> node.has(Capability.SOURCE_NAT))
                .containsExactly(true, false);
    }

    @Test
    void newer_capability_flags_are_appended_to_the_identity_message() throws IOException {
        Identity first = identity("caller", 3);
        Identity.Standing standing = new Identity.Standing(false, List.of(7), List.of());
        Identity present =
                new Identity(first.node(), first.boot(), first.address(), first.age(), Optional.of("lb"), standing);
        String earlier = HexFormat.of().formatHex(first.bytes()) + "ef" + "00026c62" + "0100000007" + "00";

        assertThat(HexFormat.of().formatHex(present.bytes())).isEqualTo(earlier + "01");
        for (String second : List.of("", "00", "fe", "0001")) {
            assertThat(Identity.of(HexFormat.of().parseHex(earlier + second)))
                    .as("second byte: %s", second)
                    .returns(false, node -> node.has(Capability.CROSS_FAMILY))
                    .returns(true, node -> node.has(Capability.CLOSE_FLAGS))
                    .returns(standing, Identity::standing);
        }
        for (String second : List.of("01", "ff", "01ff")) { // unknown flags and extra bytes are ignored
            assertThat(Identity.of(HexFormat.of().parseHex(earlier + second))).isEqualTo(present);
        }
    }

    @Test
    void new_fields_in_the_identity_message_do_not_break_protocol_version_1() throws IOException {
        Identity first = identity("n".repeat(64), 3);
        Identity.Standing standing = new Identity.Standing(
                true,
                IntStream.range(0, 500).boxed().toList(),
                IntStream.range(7, 500).boxed().toList());
        Identity present = new Identity(
                first.node(), first.boot(), first.address(), first.age(), Optional.of("h".repeat(64)), standing);

        assertThat(present.bytes()).startsWith(first.bytes()).hasSizeLessThan(900);
        assertThat(Identity.of(present.bytes())).isEqualTo(present);
        assertThat(Identity.of(first.bytes()).standing()).isEqualTo(Identity.Standing.UNKNOWN);
    }

    private static FirstVersion first(Identity self, int random, InputStream in, OutputStream out) {
        return new FirstVersion(Pair.KEY_ONE, self.bytes(), repeating(random), in, out);
    }

    @Test
    void the_simulated_version_1_node_sends_the_same_bytes_as_in_a_recorded_session() throws Exception {
        ByteArrayOutputStream byCaller = new ByteArrayOutputStream();
        FirstVersion caller =
                first(identity("caller", 3), 0x11, new ByteArrayInputStream(recorded("toCaller")), byCaller);
        assertThat(caller.call(LinkKind.FLOWS)).isEqualTo(identity("called", 4).bytes());
        caller.send(1, "flows".getBytes());
        caller.send(2, new byte[0]);
        assertThat(caller.receive(3)).isEmpty();
        assertThat(byCaller.toByteArray()).isEqualTo(recorded("toCalled"));

        ByteArrayOutputStream byCalled = new ByteArrayOutputStream();
        FirstVersion called =
                first(identity("called", 4), 0x22, new ByteArrayInputStream(recorded("toCalled")), byCalled);
        assertThat(called.answer()).isEqualTo(identity("caller", 3).bytes());
        assertThat(called.receive(1)).isEqualTo("flows".getBytes());
        called.send(3, new byte[0]);
        assertThat(byCalled.toByteArray()).isEqualTo(recorded("toCaller"));
    }

    @Test
    void the_reply_to_a_version_1_handshake_matches_the_recorded_bytes() throws IOException {
        ByteArrayOutputStream answer = new ByteArrayOutputStream();
        Session session = new Handshake(identity("called", 4), Pair.ONE, false, repeating(0x22), () -> {
                    throw new AssertionError("version 1 has no ephemeral keys");
                })
                .answer(new RecentNonces(), () -> {}, new ByteArrayInputStream(recorded("toCalled")), answer);
        assertThat(session.peer()).isEqualTo(identity("caller", 3));
        assertThat(session.lacksForwardSecrecy()).isTrue();
        assertThat(session.reader().next(5).orElseThrow().content()).isEqualTo("flows".getBytes());
        session.writer().write(EncryptedFrame.ANSWER);
        assertThat(answer.toByteArray()).isEqualTo(recorded("toCaller"));
    }

    @Test
    void a_current_node_can_connect_to_a_node_with_protocol_version_1() throws Exception {
        FirstVersion called = first(Pair.CALLED, 0x22, toCalled.out, toCaller.in);
        CompletableFuture<Session> calling = Pair.async(toCalled.in, () -> caller(false));
        assertThat(called.answer()).isEqualTo(Pair.CALLER.bytes());
        Session session = Pair.get(calling);
        assertThat(session.peer()).isEqualTo(Pair.CALLED);
        assertThat(session.lacksForwardSecrecy()).isTrue();
        session.writer().write(EncryptedFrame.data(new byte[] {7}));
        session.writer().flush();
        assertThat(called.receive(1)).containsExactly(7);
        called.send(3, new byte[0]);
        assertThat(session.reader().next(0).orElseThrow().type()).isEqualTo(EncryptedFrame.Type.ANSWER);
    }

    private Session caller(boolean requireForwardSecrecy) throws IOException {
        return Pair.handshake(Pair.CALLER, Pair.ONE, requireForwardSecrecy)
                .call(LinkKind.FLOWS, _ -> Pair.CALLER, toCaller.out, toCalled.in);
    }

    @Test
    void a_client_refuses_a_version_1_server_if_forward_secrecy_is_required() throws Exception {
        FirstVersion called = first(Pair.CALLED, 0x22, toCalled.out, toCaller.in);
        CompletableFuture<Session> calling = Pair.async(toCalled.in, () -> caller(true));
        assertThatThrownBy(called::answer).isInstanceOf(IOException.class);
        HandshakeTest.refused(LinkRefusal.NO_FORWARD_SECRECY, () -> Pair.get(calling));
    }

    @Test
    void a_server_that_requires_forward_secrecy_refuses_a_client_with_protocol_version_1() throws Exception {
        CompletableFuture<Session> answering = Pair.async(
                toCaller.in,
                () -> Pair.handshake(Pair.CALLED, Pair.ONE, true)
                        .answer(new RecentNonces(), () -> {}, toCalled.out, toCaller.in));
        FirstVersion caller = first(Pair.CALLER, 0x11, toCaller.out, toCalled.in);
        assertThatThrownBy(() -> caller.call(LinkKind.FACTS)).hasMessageContaining("a node of version 2");
        HandshakeTest.refused(LinkRefusal.NO_FORWARD_SECRECY, () -> Pair.get(answering));
    }

    /**
     * The connecting node announces its protocol version in the last bytes of its nonce. The attacker corrupts those
     * bytes.
     */
    @Test
    void a_man_in_the_middle_cannot_downgrade_two_nodes_to_version_1() {
        int lastOfNonce = 4 + 3 + 31;
        for (int place = lastOfNonce - 7; place < lastOfNonce; place++) {
            Pipe changed = new Pipe().change(place);
            HandshakeTest.refused(
                    LinkRefusal.TRUNCATED, // the connecting node detects the tampering and hangs up
                    () -> Pair.of(
                            Pair.handshake(Pair.CALLER, Pair.ONE),
                            Pair.handshake(Pair.CALLED, Pair.ONE),
                            new RecentNonces(),
                            changed,
                            new Pipe()));
        }
    }
}
