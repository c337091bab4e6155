// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class InvitationsTest {

    @Test
    void a_node_cannot_join_with_an_unknown_token() throws Exception {
        assertThat(failureAfter(Reply.noKey().bytes())).hasMessageContaining("refused the token");
    }

    @Test
    void a_disconnect_during_the_join_handshake_is_reported_as_an_interruption() throws Exception {
        assertThat(failureAfter(new byte[0])).hasMessageContaining("timed out or was interrupted");
    }

    @Test
    void joining_fails_with_a_protocol_error_if_the_port_belongs_to_another_service() throws Exception {
        assertThat(failureAfter(new byte[200])).hasMessageContaining("does not use the cluster protocol");
    }

    /**
     * Tries to fetch the cluster keys from a mock server, and returns the resulting exception. The server sends
     * {@code reply}, and then closes its side of the connection.
     */
    private static Throwable failureAfter(byte[] reply) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"))) {
            server.setSoTimeout(30_000);
            PeerAddress address = new PeerAddress("127.0.0.1", server.getLocalPort());
            var failure = CompletableFuture.supplyAsync(
                    () -> catchThrowable(() -> Invitations.fetch(address, "5a".repeat(32))),
                    Thread.ofPlatform()::start);
            try (Socket client = server.accept()) {
                client.getOutputStream().write(reply);
                client.shutdownOutput();
                return failure.get();
            }
        }
    }
}
