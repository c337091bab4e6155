package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.security.SecureRandom;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class TestHandshakeTest {

    @Test
    void a_diagnostic_handshake_succeeds_against_protocol_version_1() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"))) {
            server.setSoTimeout(30_000);
            // Use a new thread, because a common pool thread may be busy or be in another test's network namespace.
            var result = CompletableFuture.supplyAsync(
                    () -> TestHandshake.probe(
                            new PeerAddress("127.0.0.1", server.getLocalPort()),
                            IpAddress.parse("0.0.0.0"),
                            new LinkSecurity(SessionPair.KEYRING_1, false)),
                    Thread.ofPlatform()::start);
            try (Socket client = server.accept()) {
                byte[] identity = new Version1Peer(
                                SessionPair.KEY_1,
                                SessionPair.SERVER.bytes(),
                                new SecureRandom(),
                                client.getInputStream(),
                                client.getOutputStream())
                        .accept();
                assertThat(Identity.of(identity).address()).isEqualTo(SessionPair.SERVER.address());
                assertThat(client.getInputStream().readAllBytes()).isEmpty();
            }
            assertThat(result.get()).isEqualTo(new TestHandshake.Success(SessionPair.SERVER, true));
        }
    }
}
