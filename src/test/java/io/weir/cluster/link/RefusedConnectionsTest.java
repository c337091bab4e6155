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
        Links to = listener(Pair.ONE);
        Links from = sender(Pair.TWO);
        from.send(address(to), LinkKind.CONTROL, number(1));
        Await.until("both nodes count the refusal", () -> to.refused(LinkRefusal.NO_KEY) > 0 && from.refused(LinkRefusal.NO_KEY) > 0);
        assertThat(arrived).isEmpty();
    }

    @Test
    void a_malformed_frame_is_counted_and_later_frames_still_arrive() throws IOException {
        Links to = node("127.0.0.1", "listener", Pair.ONE, (kind, peer, frame) -> {
            if (frame.length == 0) {
                throw new IllegalArgumentException("malformed");
            }
            arrived.add(frame);
        });
        Links from = sender(Pair.ONE);
        DialTarget address = address(to);
        from.send(address, LinkKind.FACTS, new byte[0]);
        Await.until("the refusal is counted", () -> to.refused(LinkRefusal.MALFORMED) == 1);
        Await.until("later frames arrive", () -> {
            from.send(address, LinkKind.FACTS, number(7));
            return !arrived.isEmpty();
        });
    }

    @Test
    void invalid_handshakes_are_counted_by_reason_and_do_not_block_real_peers() throws IOException {
        Links to = listener(Pair.ONE);
        for (byte[] words : List.of("GET / HTTP/1.0\r\n\r\n".getBytes(), "WEIR\7".getBytes(), "WE".getBytes())) {
            try (Socket stranger = new Socket("127.0.0.1", to.port())) {
                stranger.getOutputStream().write(words);
                stranger.shutdownOutput();
                drain(stranger);
            }
        }
        Await.until(
                "all refusals are counted",
                () -> to.refused(LinkRefusal.MALFORMED) == 1
                        && to.refused(LinkRefusal.UNKNOWN_VERSION) == 1
                        && to.refused(LinkRefusal.TRUNCATED) == 1);
        sender(Pair.ONE).send(address(to), LinkKind.CONTROL, number(1));
        Await.until("the peer's frame arrives", () -> !arrived.isEmpty());
    }

    @Test
    void a_connection_abandoned_during_node_startup_is_not_counted_as_refused() throws IOException {
        Identity self = Pair.identity("listener");
        Links to = new Links(
                IpAddress.parse("127.0.0.1"),
                0,
                new LinkSecurity(Pair.ONE, false),
                () -> self,
                (kind, peer, frame) -> arrived.add(frame));
        open.add(to);
        try (Socket early = new Socket("127.0.0.1", to.port())) {
            early.getOutputStream().write("WE".getBytes());
        }
        Links waits = sender(Pair.ONE);
        waits.send(address(to), LinkKind.CONTROL, number(1));
        to.start();
        Await.until("the waiting peer's frame arrives", () -> !arrived.isEmpty());

        try (Socket stranger = new Socket("127.0.0.1", to.port())) {
            stranger.getOutputStream().write("WE".getBytes());
        }
        Await.until("the later caller is counted", () -> to.refused(LinkRefusal.TRUNCATED) > 0);
        assertThat(to.refused(LinkRefusal.TRUNCATED)).isEqualTo(1);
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
        Links to = listener(Pair.ONE);
        List<Socket> silent = new ArrayList<>();
        try {
            for (int i = 0; i < 3 * PendingHandshakes.LIMIT; i++) {
                silent.add(new Socket("127.0.0.1", to.port()));
            }
            sender(Pair.ONE).send(address(to), LinkKind.CONTROL, number(1));
            Await.until("the peer's frame arrives", () -> !arrived.isEmpty());
            assertThat(to.waiting()).isLessThanOrEqualTo(2 * PendingHandshakes.LIMIT);
            Await.until("no handshake is pending", () -> to.waiting() == 0);
            assertThat(to.refused(LinkRefusal.TIMED_OUT) + to.refused(LinkRefusal.CROWDED))
                    .isEqualTo(silent.size());
        } finally {
            for (Socket socket : silent) {
                socket.close();
            }
        }
    }

    @Test
    void each_connection_that_sends_random_bytes_is_refused_and_counted_once() throws IOException {
        Links to = listener(Pair.ONE);
        sender(Pair.ONE).send(address(to), LinkKind.CONTROL, number(1));
        Await.until("startup has finished, so refusals are counted", () -> !arrived.isEmpty());
        Seed.times(50, random -> {
            long before = total(to);
            try (Socket stranger = new Socket("127.0.0.1", to.port())) {
                stranger.getOutputStream().write(HandshakeTest.random(random, 500));
                stranger.shutdownOutput();
                drain(stranger);
            } catch (SocketException reset) {
                // Expected: if the node closes the connection without reading all our data, we get a reset.
            }
            Await.until("the refusal is counted", () -> total(to) == before + 1);
        });
    }

    private static long total(Links links) {
        long total = 0;
        for (LinkRefusal refusal : LinkRefusal.values()) {
            total += links.refused(refusal);
        }
        return total;
    }
}
