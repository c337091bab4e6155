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
class Version1CompatibilityTest {

    private static final Path RECORDING = Path.of("src/test/resources/io/weir/cluster/link/session-0.1.0.txt");

    private final Pipe toServer = new Pipe();
    private final Pipe toClient = new Pipe();

    private static byte[] recorded(String direction) throws IOException {
        return Files.readAllLines(RECORDING).stream()
                .filter(line -> line.startsWith(direction + " "))
                .map(line -> HexFormat.of().parseHex(line.substring(direction.length() + 1)))
                .findFirst()
                .orElseThrow();
    }

    private static SecureRandom constantRandom(int value) {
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
                Identity.Readiness.UNKNOWN,
                Set.of());
    }

    @Test
    void the_identity_message_consists_of_the_version_1_fields_followed_by_capability_bytes() throws IOException {
        Identity version1 = identity("caller", 3);
        Identity current = new Identity(version1.node(), version1.bootId(), version1.address(), version1.uptime());

        assertThat(current.bytes())
                .startsWith(version1.bytes())
                .hasSize(version1.bytes().length + 2)
                .endsWith((byte) 0b1100_1101, (byte) 1);
        assertThat(Identity.of(current.bytes()).has(Capability.PERSISTENCE)).isTrue();
        assertThat(Identity.of(version1.bytes()).has(Capability.PERSISTENCE)).isFalse();
        assertThat(Identity.of(current.bytes()).has(Capability.CLOSE_FLAGS)).isTrue();
        assertThat(Identity.of(version1.bytes()).has(Capability.CLOSE_FLAGS)).isFalse();
        assertThat(Identity.of(current.bytes()).has(Capability.SPLICING)).isTrue();
        assertThat(Identity.of(version1.bytes()).has(Capability.SPLICING)).isFalse();
        assertThat(Identity.of(current.bytes()).has(Capability.SOURCE_NAT)).isTrue();
        byte[] splicingOnly = current.bytes();
        splicingOnly[splicingOnly.length - 2] = 1;
        assertThat(Identity.of(splicingOnly))
                .extracting(node -> node.has(Capability.SPLICING), node -> node.has(Capability.SOURCE_NAT))
                .containsExactly(true, false);
    }

    @Test
    void newer_capability_flags_are_appended_to_the_identity_message() throws IOException {
        Identity version1 = identity("caller", 3);
        Identity.Readiness standing = new Identity.Readiness(false, List.of(7), List.of());
        Identity current = new Identity(
                version1.node(), version1.bootId(), version1.address(), version1.uptime(), Optional.of("lb"), standing);
        String prefixHex = HexFormat.of().formatHex(version1.bytes()) + "ef" + "00026c62" + "0100000007" + "00";

        assertThat(HexFormat.of().formatHex(current.bytes())).isEqualTo(prefixHex + "01");
        for (String suffixHex : List.of("", "00", "fe", "0001")) {
            assertThat(Identity.of(HexFormat.of().parseHex(prefixHex + suffixHex)))
                    .as("second byte: %s", suffixHex)
                    .returns(false, node -> node.has(Capability.CROSS_FAMILY))
                    .returns(true, node -> node.has(Capability.CLOSE_FLAGS))
                    .returns(standing, Identity::readiness);
        }
        for (String suffixHex : List.of("01", "ff", "01ff")) { // unknown flags and extra bytes are ignored
            assertThat(Identity.of(HexFormat.of().parseHex(prefixHex + suffixHex)))
                    .isEqualTo(current);
        }
    }

    @Test
    void new_fields_in_the_identity_message_do_not_break_protocol_version_1() throws IOException {
        Identity version1 = identity("n".repeat(64), 3);
        Identity.Readiness standing = new Identity.Readiness(
                true,
                IntStream.range(0, 500).boxed().toList(),
                IntStream.range(7, 500).boxed().toList());
        Identity current = new Identity(
                version1.node(),
                version1.bootId(),
                version1.address(),
                version1.uptime(),
                Optional.of("h".repeat(64)),
                standing);

        assertThat(current.bytes()).startsWith(version1.bytes()).hasSizeLessThan(900);
        assertThat(Identity.of(current.bytes())).isEqualTo(current);
        assertThat(Identity.of(version1.bytes()).readiness()).isEqualTo(Identity.Readiness.UNKNOWN);
    }

    private static Version1Peer version1Peer(Identity self, int randomByte, InputStream in, OutputStream out) {
        return new Version1Peer(SessionPair.KEY_1, self.bytes(), constantRandom(randomByte), in, out);
    }

    @Test
    void the_simulated_version_1_node_reproduces_a_recorded_session() throws Exception {
        ByteArrayOutputStream clientOutput = new ByteArrayOutputStream();
        Version1Peer client =
                version1Peer(identity("caller", 3), 0x11, new ByteArrayInputStream(recorded("toCaller")), clientOutput);
        assertThat(client.connect(LinkKind.FLOWS))
                .isEqualTo(identity("called", 4).bytes());
        client.send(1, "flows".getBytes());
        client.send(2, new byte[0]);
        assertThat(client.receive(3)).isEmpty();
        assertThat(clientOutput.toByteArray()).isEqualTo(recorded("toCalled"));

        ByteArrayOutputStream serverOutput = new ByteArrayOutputStream();
        Version1Peer server =
                version1Peer(identity("called", 4), 0x22, new ByteArrayInputStream(recorded("toCalled")), serverOutput);
        assertThat(server.accept()).isEqualTo(identity("caller", 3).bytes());
        assertThat(server.receive(1)).isEqualTo("flows".getBytes());
        server.send(3, new byte[0]);
        assertThat(serverOutput.toByteArray()).isEqualTo(recorded("toCaller"));
    }

    @Test
    void the_reply_to_a_version_1_handshake_matches_the_recorded_bytes() throws IOException {
        ByteArrayOutputStream reply = new ByteArrayOutputStream();
        Session session = new Handshake(
                        identity("called", 4), SessionPair.KEYRING_1, false, constantRandom(0x22), () -> {
                            throw new AssertionError("version 1 has no ephemeral keys");
                        })
                .accept(new RecentNonces(), () -> {}, new ByteArrayInputStream(recorded("toCalled")), reply);
        assertThat(session.peer()).isEqualTo(identity("caller", 3));
        assertThat(session.lacksForwardSecrecy()).isTrue();
        assertThat(session.reader().next(5).orElseThrow().content()).isEqualTo("flows".getBytes());
        session.writer().write(EncryptedFrame.ANSWER);
        assertThat(reply.toByteArray()).isEqualTo(recorded("toCaller"));
    }

    @Test
    void a_current_node_can_connect_to_a_node_with_protocol_version_1() throws Exception {
        Version1Peer server = version1Peer(SessionPair.SERVER, 0x22, toServer.source, toClient.sink);
        CompletableFuture<Session> clientSession = SessionPair.async(toServer.sink, () -> connect(false));
        assertThat(server.accept()).isEqualTo(SessionPair.CLIENT.bytes());
        Session session = SessionPair.get(clientSession);
        assertThat(session.peer()).isEqualTo(SessionPair.SERVER);
        assertThat(session.lacksForwardSecrecy()).isTrue();
        session.writer().write(EncryptedFrame.data(new byte[] {7}));
        session.writer().flush();
        assertThat(server.receive(1)).containsExactly(7);
        server.send(3, new byte[0]);
        assertThat(session.reader().next(0).orElseThrow().type()).isEqualTo(EncryptedFrame.Type.ANSWER);
    }

    private Session connect(boolean requireForwardSecrecy) throws IOException {
        return SessionPair.handshake(SessionPair.CLIENT, SessionPair.KEYRING_1, requireForwardSecrecy)
                .connect(LinkKind.FLOWS, _ -> SessionPair.CLIENT, toClient.source, toServer.sink);
    }

    @Test
    void a_client_refuses_a_version_1_server_if_forward_secrecy_is_required() throws Exception {
        Version1Peer server = version1Peer(SessionPair.SERVER, 0x22, toServer.source, toClient.sink);
        CompletableFuture<Session> clientSession = SessionPair.async(toServer.sink, () -> connect(true));
        assertThatThrownBy(server::accept).isInstanceOf(IOException.class);
        HandshakeTest.assertRefused(LinkRefusal.NO_FORWARD_SECRECY, () -> SessionPair.get(clientSession));
    }

    @Test
    void a_server_that_requires_forward_secrecy_refuses_a_client_with_protocol_version_1() throws Exception {
        CompletableFuture<Session> serverSession = SessionPair.async(
                toClient.sink,
                () -> SessionPair.handshake(SessionPair.SERVER, SessionPair.KEYRING_1, true)
                        .accept(new RecentNonces(), () -> {}, toServer.source, toClient.sink));
        Version1Peer client = version1Peer(SessionPair.CLIENT, 0x11, toClient.source, toServer.sink);
        assertThatThrownBy(() -> client.connect(LinkKind.FACTS)).hasMessageContaining("a node of version 2");
        HandshakeTest.assertRefused(LinkRefusal.NO_FORWARD_SECRECY, () -> SessionPair.get(serverSession));
    }

    /**
     * A connecting node offers a newer protocol version through a marker at the end of its handshake nonce. The test
     * corrupts that marker in transit, so that the node appears to support only version 1.
     */
    @Test
    void a_man_in_the_middle_cannot_downgrade_two_nodes_to_version_1() {
        int lastNonceOffset = 4 + 3 + 31;
        for (int offset = lastNonceOffset - 7; offset < lastNonceOffset; offset++) {
            Pipe corruptingPipe = new Pipe().corruptAt(offset);
            HandshakeTest.assertRefused(
                    LinkRefusal.TRUNCATED, // the connecting node detects the tampering and hangs up
                    () -> SessionPair.of(
                            SessionPair.handshake(SessionPair.CLIENT, SessionPair.KEYRING_1),
                            SessionPair.handshake(SessionPair.SERVER, SessionPair.KEYRING_1),
                            new RecentNonces(),
                            corruptingPipe,
                            new Pipe()));
        }
    }
}
