// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.model.IpAddress;
import io.weir.testing.Seed;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a node refuses and counts invalid connections and frames, and still accepts its peers. */
@Tag("cluster")
class RefusedConnectionsTest extends LinksFixture {

    @Test
    void a_connection_with_the_wrong_cluster_key_is_refused_and_counted() throws IOException {
        Links receiver = listener(SessionPair.KEYRING_1);
        Links sender = sender(SessionPair.KEYRING_2);
        sender.send(address(receiver), LinkKind.CONTROL, numberedFrame(1));
        Await.until(
                "both nodes count the refusal",
                () -> receiver.refusalCount(LinkRefusal.NO_KEY) > 0 && sender.refusalCount(LinkRefusal.NO_KEY) > 0);
        assertThat(received).isEmpty();
    }

    @Test
    void a_malformed_frame_is_counted_and_later_frames_still_arrive() throws IOException {
        Links receiver = node("127.0.0.1", "listener", SessionPair.KEYRING_1, (kind, peer, frame) -> {
            if (frame.length == 0) {
                throw new IllegalArgumentException("malformed");
            }
            received.add(frame);
        });
        Links sender = sender(SessionPair.KEYRING_1);
        DialTarget address = address(receiver);
        sender.send(address, LinkKind.FACTS, new byte[0]);
        Await.until("the refusal is counted", () -> receiver.refusalCount(LinkRefusal.MALFORMED) == 1);
        Await.until("later frames arrive", () -> {
            sender.send(address, LinkKind.FACTS, numberedFrame(7));
            return !received.isEmpty();
        });
    }

    @Test
    void invalid_handshakes_are_counted_by_reason_and_do_not_block_real_peers() throws IOException {
        Links receiver = listener(SessionPair.KEYRING_1);
        for (byte[] payload : List.of("GET / HTTP/1.0\r\n\r\n".getBytes(), "WEIR\7".getBytes(), "WE".getBytes())) {
            try (Socket client = new Socket("127.0.0.1", receiver.port())) {
                client.getOutputStream().write(payload);
                client.shutdownOutput();
                drain(client);
            }
        }
        Await.until(
                "all refusals are counted",
                () -> receiver.refusalCount(LinkRefusal.MALFORMED) == 1
                        && receiver.refusalCount(LinkRefusal.UNKNOWN_VERSION) == 1
                        && receiver.refusalCount(LinkRefusal.TRUNCATED) == 1);
        sender(SessionPair.KEYRING_1).send(address(receiver), LinkKind.CONTROL, numberedFrame(1));
        Await.until("the peer's frame arrives", () -> !received.isEmpty());
    }

    @Test
    void connections_that_close_during_startup_are_not_counted_as_refused() throws IOException {
        Identity self = SessionPair.identity("listener");
        Links receiver = new Links(
                IpAddress.parse("127.0.0.1"),
                0,
                new LinkSecurity(SessionPair.KEYRING_1, false),
                () -> self,
                (kind, peer, frame) -> received.add(frame));
        openLinks.add(receiver);
        try (Socket earlyClient = new Socket("127.0.0.1", receiver.port())) {
            earlyClient.getOutputStream().write("WE".getBytes());
        }
        Links waitingPeer = sender(SessionPair.KEYRING_1);
        waitingPeer.send(address(receiver), LinkKind.CONTROL, numberedFrame(1));
        receiver.start();
        Await.until("the waiting peer's frame arrives", () -> !received.isEmpty());

        try (Socket client = new Socket("127.0.0.1", receiver.port())) {
            client.getOutputStream().write("WE".getBytes());
        }
        Await.until("the later caller is counted", () -> receiver.refusalCount(LinkRefusal.TRUNCATED) > 0);
        assertThat(receiver.refusalCount(LinkRefusal.TRUNCATED)).isEqualTo(1);
    }

    private static void drain(Socket socket) throws IOException {
        try {
            InputStream in = socket.getInputStream();
            while (in.read() >= 0) {
                Thread.onSpinWait();
            }
        } catch (SocketException reset) {
            // Expected: if the node closes the connection without reading all our data, we get a reset.
        }
    }

    /**
     * The test opens enough idle connections to exceed the limit on pending handshakes. A real peer with the same
     * source address must still be able to connect.
     */
    @Test
    void many_idle_unauthenticated_connections_do_not_stop_a_peer_from_connecting() throws IOException {
        Links receiver = listener(SessionPair.KEYRING_1);
        List<Socket> idleSockets = new ArrayList<>();
        try {
            for (int i = 0; i < 3 * PendingHandshakes.LIMIT; i++) {
                idleSockets.add(new Socket("127.0.0.1", receiver.port()));
            }
            sender(SessionPair.KEYRING_1).send(address(receiver), LinkKind.CONTROL, numberedFrame(1));
            Await.until("the peer's frame arrives", () -> !received.isEmpty());
            assertThat(receiver.pendingCount()).isLessThanOrEqualTo(2 * PendingHandshakes.LIMIT);
            Await.until("no handshake is pending", () -> receiver.pendingCount() == 0);
            Await.until(
                    "every idle connection is counted as refused",
                    () -> receiver.refusalCount(LinkRefusal.TIMED_OUT) + receiver.refusalCount(LinkRefusal.CROWDED)
                            == idleSockets.size());
        } finally {
            for (Socket socket : idleSockets) {
                socket.close();
            }
        }
    }

    @Test
    void each_connection_that_sends_random_bytes_is_refused_and_counted_once() throws IOException {
        Links receiver = listener(SessionPair.KEYRING_1);
        sender(SessionPair.KEYRING_1).send(address(receiver), LinkKind.CONTROL, numberedFrame(1));
        Await.until("startup has finished, so refusals are counted", () -> !received.isEmpty());
        Seed.runCases(50, random -> {
            long before = totalRefused(receiver);
            try (Socket client = new Socket("127.0.0.1", receiver.port())) {
                client.getOutputStream().write(HandshakeTest.randomBytes(random, 500));
                client.shutdownOutput();
                drain(client);
            } catch (SocketException reset) {
                // Expected: if the node closes the connection without reading all our data, we get a reset.
            }
            Await.until("the refusal is counted", () -> totalRefused(receiver) == before + 1);
        });
    }

    private static long totalRefused(Links links) {
        long total = 0;
        for (LinkRefusal refusal : LinkRefusal.values()) {
            total += links.refusalCount(refusal);
        }
        return total;
    }
}
