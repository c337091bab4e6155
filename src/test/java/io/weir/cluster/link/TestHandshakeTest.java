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
                    () -> TestHandshake.to(
                            new PeerAddress("127.0.0.1", server.getLocalPort()),
                            IpAddress.parse("0.0.0.0"),
                            new LinkSecurity(Pair.ONE, false)),
                    Thread.ofPlatform()::start);
            try (Socket caller = server.accept()) {
                byte[] identity = new FirstVersion(
                                Pair.KEY_ONE,
                                Pair.CALLED.bytes(),
                                new SecureRandom(),
                                caller.getInputStream(),
                                caller.getOutputStream())
                        .answer();
                assertThat(Identity.of(identity).address()).isEqualTo(Pair.CALLED.address());
                assertThat(caller.getInputStream().readAllBytes()).isEmpty();
            }
            assertThat(result.get()).isEqualTo(new TestHandshake.Answered(Pair.CALLED, true));
        }
    }
}
