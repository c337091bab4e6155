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

    private List<Integer> receivedNumbers() {
        synchronized (received) {
            return received.stream()
                    .map(frame -> ByteBuffer.wrap(frame).getInt())
                    .toList();
        }
    }

    @ParameterizedTest
    @EnumSource(LinkKind.class)
    void frames_arrive_in_order(LinkKind kind) throws IOException {
        Links receiver = listener(SessionPair.KEYRING_1);
        Links sender = sender(SessionPair.KEYRING_1);
        for (int i = 0; i < 1000; i++) {
            assertThat(sender.send(address(receiver), kind, numberedFrame(i))).isTrue();
        }
        Await.until("all frames arrive", () -> received.size() == 1000);
        assertThat(receivedNumbers()).isSorted();
    }

    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1", "::1"})
    void a_node_accepts_links_only_on_its_bind_address(String bindAddress) throws IOException {
        Links links = node(bindAddress, "one", SessionPair.KEYRING_1, (kind, peer, frame) -> {});
        new Socket(bindAddress, links.port()).close();
        for (String other : List.of("127.0.0.2", bindAddress.equals("::1") ? "127.0.0.1" : "::1")) {
            assertThat(canConnect(other, links.port())).as(other).isFalse();
        }
    }

    @Test
    void outgoing_connections_use_the_bind_address() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"))) {
            server.setSoTimeout(30_000);
            Links links = node("127.0.0.2", "one", SessionPair.KEYRING_1, (kind, peer, frame) -> {});
            links.send(
                    DialTarget.at(new PeerAddress("127.0.0.1", server.getLocalPort())),
                    LinkKind.CONTROL,
                    numberedFrame(1));
            try (Socket client = server.accept()) {
                assertThat(client.getInetAddress()).isEqualTo(InetAddress.ofLiteral("127.0.0.2"));
            }
        }
    }

    private static boolean canConnect(String host, int port) throws IOException {
        try (Socket socket = new Socket(host, port)) {
            return socket.isConnected();
        } catch (ConnectException refused) {
            return false;
        }
    }

    @Test
    void rotating_keys_under_traffic_loses_no_frame() throws Exception {
        Links receiver = listener(SessionPair.keys(1, 2));
        Links sender = sender(SessionPair.KEYRING_1);
        AtomicInteger downCount = new AtomicInteger();
        CountDownLatch up = new CountDownLatch(1);
        OutgoingLink link = sender.openPersistent(address(receiver), LinkKind.FLOWS, new OutgoingLink.Listener() {
            @Override
            public void up(Identity peer) {
                up.countDown();
            }

            @Override
            public void down() {
                downCount.incrementAndGet();
            }
        });
        up.await();
        int sent = 0;
        for (Keyring keyring : List.of(SessionPair.keys(1, 2), SessionPair.keys(2, 1), SessionPair.KEYRING_2)) {
            for (int i = 0; i < 5000; i++) {
                while (!link.offer(numberedFrame(sent))) {
                    Thread.onSpinWait();
                }
                sent++;
            }
            sender.setSecurity(new LinkSecurity(keyring, false));
            Optional<Long> firstKeyId = Optional.of(keyring.keys().getFirst().id());
            Await.until(
                    "the link uses the first key",
                    () -> link.session().map(Session::keyId).equals(firstKeyId));
        }
        receiver.setSecurity(new LinkSecurity(SessionPair.KEYRING_2, false));
        assertThat(link.offer(numberedFrame(sent++))).isTrue();
        int total = sent;
        Await.until("all frames arrive", () -> received.size() == total);
        assertThat(receivedNumbers()).isSorted();
        assertThat(downCount).hasValue(0);
    }

    @Test
    void sending_a_frame_fails_after_the_links_are_closed() throws Exception {
        Links receiver = listener(SessionPair.KEYRING_1);
        Links sender = sender(SessionPair.KEYRING_1);
        sender.close();
        assertThat(sender.send(address(receiver), LinkKind.CONTROL, numberedFrame(1)))
                .isFalse();
    }

    @Test
    void sending_fails_instead_of_blocking_if_the_peer_stops_reading() throws Exception {
        // The receiver blocks on this latch and stops reading, so the sender's bounded queue fills up.
        CountDownLatch release = new CountDownLatch(1);
        Links receiver = node("127.0.0.1", "listener", SessionPair.KEYRING_1, (kind, peer, frame) -> {
            try {
                release.await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
        Links sender = sender(SessionPair.KEYRING_1);
        byte[] frame = new byte[LinkKind.FLOWS.maxFrameBytes()];
        boolean refused = false;
        for (int i = 0; i < 1000 && !refused; i++) {
            refused = !sender.send(address(receiver), LinkKind.FLOWS, frame);
        }
        release.countDown();
        assertThat(refused).as("the send queue overflowed").isTrue();
    }

    @Test
    void a_link_to_a_peer_that_silently_vanished_is_reported_down() throws Exception {
        AtomicBoolean down = new AtomicBoolean();
        AtomicBoolean up = new AtomicBoolean();
        Links receiver = listener(SessionPair.KEYRING_1);
        try (Blackhole blackhole = new Blackhole(receiver.port())) {
            OutgoingLink link = sender(SessionPair.KEYRING_1)
                    .openPersistent(
                            DialTarget.at(new PeerAddress("127.0.0.1", blackhole.port())),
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
            blackhole.startDropping();
            Await.until("the link is down", () -> {
                link.offer(numberedFrame(1));
                return down.get();
            });
            assertThat(link.offer(numberedFrame(2))).isFalse();
        }
    }

    @Test
    void a_link_reconnects_after_its_callback_throws_an_exception() throws IOException {
        AtomicInteger upCount = new AtomicInteger();
        Links receiver = listener(SessionPair.KEYRING_1);
        OutgoingLink link = sender(SessionPair.KEYRING_1)
                .openPersistent(address(receiver), LinkKind.FLOWS, new OutgoingLink.Listener() {
                    @Override
                    public void up(Identity peer) {
                        if (upCount.incrementAndGet() == 1) {
                            throw new IllegalStateException("simulated listener failure");
                        }
                    }
                });
        Await.until("frames arrive after the reconnect", () -> link.offer(numberedFrame(1)) && !received.isEmpty());
        assertThat(upCount.get()).isEqualTo(2);
    }

    @Test
    void forgetting_a_dead_peer_closes_its_connections() throws Exception {
        AtomicReference<UUID> bootId = new AtomicReference<>();
        AtomicInteger downCount = new AtomicInteger();
        Links receiver =
                node("127.0.0.1", "listener", SessionPair.KEYRING_1, (kind, peer, frame) -> bootId.set(peer.bootId()));
        Links sender = sender(SessionPair.KEYRING_1);
        OutgoingLink link = sender.openPersistent(address(receiver), LinkKind.FLOWS, new OutgoingLink.Listener() {
            @Override
            public void down() {
                downCount.incrementAndGet();
            }
        });
        Await.until("the peer's first frame arrives", () -> {
            link.offer(numberedFrame(1));
            return bootId.get() != null;
        });
        receiver.forget(bootId.get(), address(sender).address());

        Await.until("the peer is disconnected", () -> downCount.get() == 1);
    }

    @Test
    void a_second_connection_from_the_same_peer_replaces_the_first() throws IOException {
        List<Optional<Integer>> receivedNumbers = Collections.synchronizedList(new ArrayList<>());
        Links receiver = node(
                "127.0.0.1",
                "listener",
                SessionPair.KEYRING_1,
                (kind, peer, frame) ->
                        receivedNumbers.add(Optional.of(ByteBuffer.wrap(frame).getInt())));
        Identity identity = SessionPair.identity("same");
        for (int i = 0; i < 2; i++) {
            Links sender = new Links(
                    IpAddress.parse("127.0.0.1"),
                    0,
                    new LinkSecurity(SessionPair.KEYRING_1, false),
                    () -> identity,
                    (kind, peer, frame) -> {});
            openLinks.add(sender);
            int number = i;
            sender.send(address(receiver), LinkKind.FACTS, numberedFrame(number));
            Await.until("the frame arrives", () -> receivedNumbers.contains(Optional.of(number)));
        }
    }
}
