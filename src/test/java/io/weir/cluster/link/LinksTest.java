package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the TCP links between cluster nodes, using the loopback interface. */
@Tag("cluster")
class LinksTest extends LinksFixture {

    private List<Integer> numbers() {
        synchronized (arrived) {
            return arrived.stream()
                    .map(frame -> ByteBuffer.wrap(frame).getInt())
                    .toList();
        }
    }

    @ParameterizedTest
    @EnumSource(LinkKind.class)
    void frames_arrive_in_order(LinkKind kind) throws IOException {
        Links to = listener(Pair.ONE);
        Links from = sender(Pair.ONE);
        for (int i = 0; i < 1000; i++) {
            assertThat(from.send(address(to), kind, number(i))).isTrue();
        }
        Await.until("all frames arrive", () -> arrived.size() == 1000);
        assertThat(numbers()).isSorted();
    }

    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1", "::1"})
    void a_node_accepts_links_only_on_its_bind_address(String bind) throws IOException {
        Links links = node(bind, "one", Pair.ONE, (kind, peer, frame) -> {});
        new Socket(bind, links.port()).close();
        for (String other : List.of("127.0.0.2", bind.equals("::1") ? "127.0.0.1" : "::1")) {
            assertThat(reaches(other, links.port())).as(other).isFalse();
        }
    }

    @Test
    void outgoing_connections_use_the_bind_address() throws IOException {
        try (ServerSocket called = new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"))) {
            called.setSoTimeout(30_000);
            Links links = node("127.0.0.2", "one", Pair.ONE, (kind, peer, frame) -> {});
            links.send(DialTarget.at(new PeerAddress("127.0.0.1", called.getLocalPort())), LinkKind.CONTROL, number(1));
            try (Socket caller = called.accept()) {
                assertThat(caller.getInetAddress()).isEqualTo(InetAddress.ofLiteral("127.0.0.2"));
            }
        }
    }

    private static boolean reaches(String host, int port) throws IOException {
        try (Socket socket = new Socket(host, port)) {
            return socket.isConnected();
        } catch (ConnectException refused) {
            return false;
        }
    }

    @Test
    void rotating_keys_under_traffic_loses_no_frame() throws Exception {
        Links to = listener(Pair.keys(1, 2));
        Links from = sender(Pair.ONE);
        AtomicInteger downs = new AtomicInteger();
        CountDownLatch up = new CountDownLatch(1);
        OutgoingLink link = from.keep(address(to), LinkKind.FLOWS, new OutgoingLink.Listener() {
            @Override
            public void up(Identity peer) {
                up.countDown();
            }

            @Override
            public void down() {
                downs.incrementAndGet();
            }
        });
        up.await();
        int sent = 0;
        for (Keyring next : List.of(Pair.keys(1, 2), Pair.keys(2, 1), Pair.TWO)) {
            for (int i = 0; i < 5000; i++) {
                while (!link.offer(number(sent))) {
                    Thread.onSpinWait();
                }
                sent++;
            }
            from.use(new LinkSecurity(next, false));
            Optional<Long> first = Optional.of(next.keys().getFirst().id());
            Await.until(
                    "the link uses the first key",
                    () -> link.session().map(Session::key).equals(first));
        }
        to.use(new LinkSecurity(Pair.TWO, false));
        assertThat(link.offer(number(sent++))).isTrue();
        int all = sent;
        Await.until("all frames arrive", () -> arrived.size() == all);
        assertThat(numbers()).isSorted();
        assertThat(downs).hasValue(0);
    }

    @Test
    void sending_a_frame_fails_after_the_links_are_closed() throws Exception {
        Links to = listener(Pair.ONE);
        Links from = sender(Pair.ONE);
        from.close();
        assertThat(from.send(address(to), LinkKind.CONTROL, number(1))).isFalse();
    }

    @Test
    void sending_fails_instead_of_blocking_if_the_peer_stops_reading() throws Exception {
        // The receiver blocks on this latch and stops reading, so the sender's bounded queue fills up.
        CountDownLatch release = new CountDownLatch(1);
        Links to = node("127.0.0.1", "listener", Pair.ONE, (kind, peer, frame) -> {
            try {
                release.await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
        Links from = sender(Pair.ONE);
        byte[] frame = new byte[LinkKind.FLOWS.frameBytes()];
        boolean refused = false;
        for (int i = 0; i < 1000 && !refused; i++) {
            refused = !from.send(address(to), LinkKind.FLOWS, frame);
        }
        release.countDown();
        assertThat(refused).as("the send queue overflowed").isTrue();
    }

    @Test
    void a_link_to_a_peer_that_silently_vanished_is_reported_down() throws Exception {
        AtomicBoolean down = new AtomicBoolean();
        AtomicBoolean up = new AtomicBoolean();
        Links to = listener(Pair.ONE);
        try (Blackhole between = new Blackhole(to.port())) {
            OutgoingLink link = sender(Pair.ONE)
                    .keep(
                            DialTarget.at(new PeerAddress("127.0.0.1", between.port())),
                            LinkKind.FLOWS,
                            new OutgoingLink.Listener() {
                                @Override
                                public void up(Identity peer) {
                                    up.set(true);
                                }

                                @Override
                                public void down() {
                                    down.set(true);
                                }
                            });
            Await.until("the link is up", up::get);
            between.swallow();
            Await.until("the link is down", () -> {
                link.offer(number(1));
                return down.get();
            });
            assertThat(link.offer(number(2))).isFalse();
        }
    }

    @Test
    void an_exception_in_a_link_callback_ends_only_the_current_connection() throws IOException {
        AtomicInteger ups = new AtomicInteger();
        Links to = listener(Pair.ONE);
        OutgoingLink link = sender(Pair.ONE).keep(address(to), LinkKind.FLOWS, new OutgoingLink.Listener() {
            @Override
            public void up(Identity peer) {
                if (ups.incrementAndGet() == 1) {
                    throw new IllegalStateException("simulated listener failure");
                }
            }
        });
        Await.until("frames arrive after the reconnect", () -> link.offer(number(1)) && !arrived.isEmpty());
        assertThat(ups.get()).isEqualTo(2);
    }

    @Test
    void forgetting_a_dead_peer_closes_its_connections() throws Exception {
        AtomicReference<UUID> boot = new AtomicReference<>();
        AtomicInteger downs = new AtomicInteger();
        Links to = node("127.0.0.1", "listener", Pair.ONE, (kind, peer, frame) -> boot.set(peer.boot()));
        Links from = sender(Pair.ONE);
        OutgoingLink link = from.keep(address(to), LinkKind.FLOWS, new OutgoingLink.Listener() {
            @Override
            public void down() {
                downs.incrementAndGet();
            }
        });
        Await.until("the peer's first frame arrives", () -> {
            link.offer(number(1));
            return boot.get() != null;
        });
        to.forget(boot.get(), address(from).address());

        Await.until("the peer is disconnected", () -> downs.get() == 1);
    }

    @Test
    void a_second_connection_of_a_peer_replaces_the_first() throws IOException {
        List<Optional<Integer>> heard = Collections.synchronizedList(new ArrayList<>());
        Links to = node(
                "127.0.0.1",
                "listener",
                Pair.ONE,
                (kind, peer, frame) ->
                        heard.add(Optional.of(ByteBuffer.wrap(frame).getInt())));
        Identity same = Pair.identity("same");
        for (int i = 0; i < 2; i++) {
            Links from = new Links(
                    IpAddress.parse("127.0.0.1"),
                    0,
                    new LinkSecurity(Pair.ONE, false),
                    () -> same,
                    (kind, peer, frame) -> {});
            open.add(from);
            int number = i;
            from.send(address(to), LinkKind.FACTS, number(number));
            Await.until("the frame arrives", () -> heard.contains(Optional.of(number)));
        }
    }
}
