package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.lab.Await;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import java.io.IOException;
import java.net.Socket;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the cases in which a peer is refused although it has the correct key. */
@Tag("cluster")
class LinkSecurityTest {

    private final List<Links> open = new ArrayList<>();
    private final List<byte[]> arrived = new CopyOnWriteArrayList<>();

    @AfterEach
    void close() {
        open.forEach(Links::close);
    }

    private Links node(String name) throws IOException {
        Identity self = Pair.identity(name);
        Links links = new Links(
                IpAddress.parse("127.0.0.1"),
                0,
                new LinkSecurity(Pair.ONE, false),
                () -> self,
                (_, _, frame) -> arrived.add(frame));
        open.add(links);
        links.start();
        return links;
    }

    private static DialTarget address(Links links) throws IOException {
        return DialTarget.at(new PeerAddress("127.0.0.1", links.port()));
    }

    private static byte[] number(int i) {
        return new byte[] {(byte) i};
    }

    @Test
    void a_peer_without_forward_secrecy_is_disconnected_once_forward_secrecy_is_required() throws Exception {
        Links to = node("listener");
        try (Socket old = new Socket("127.0.0.1", to.port())) {
            FirstVersion caller = firstVersion(old);
            caller.call(LinkKind.FACTS);
            caller.send(1, number(1));
            Await.until("the version 1 peer's frame arrives", () -> !arrived.isEmpty());
            assertThat(to.withoutForwardSecrecy()).containsExactly(Pair.CALLER.node());
            Links today = node("sender");
            today.send(address(to), LinkKind.CONTROL, number(2));
            Await.until("the current node's frame arrives", () -> arrived.size() == 2);
            assertThat(to.withoutForwardSecrecy()).containsExactly(Pair.CALLER.node());

            to.use(new LinkSecurity(Pair.ONE, true));
            assertThat(old.getInputStream().read()).as("the version 1 connection is closed").isNegative();
            Await.until("the version 1 peer is no longer listed", () -> to.withoutForwardSecrecy().isEmpty());
            try (Socket again = new Socket("127.0.0.1", to.port())) {
                assertThatThrownBy(() -> firstVersion(again).call(LinkKind.FACTS))
                        .isInstanceOf(IOException.class);
            }
            Await.until("the refusal is counted", () -> to.refused(LinkRefusal.NO_FORWARD_SECRECY) == 1);
            today.send(address(to), LinkKind.CONTROL, number(3));
            Await.until("the current node's frames still arrive", () -> arrived.size() == 3);
        }
    }

    private static FirstVersion firstVersion(Socket socket) throws IOException {
        return new FirstVersion(
                Pair.KEY_ONE,
                Pair.CALLER.bytes(),
                new SecureRandom(),
                socket.getInputStream(),
                socket.getOutputStream());
    }

    @Test
    void a_connection_that_reaches_the_wrong_node_fails_without_disturbing_other_links() throws Exception {
        Links to = node("listener");
        Links from = node("sender");
        AtomicInteger downs = new AtomicInteger();
        PeerAddress there = address(to).address();
        OutgoingLink right =
                from.keep(DialTarget.node(new NodeId("listener"), there), LinkKind.FLOWS, new OutgoingLink.Listener() {
                    @Override
                    public void down() {
                        downs.incrementAndGet();
                    }
                });
        Await.until("frames reach the member", () -> right.offer(number(1)) && !arrived.isEmpty());
        OutgoingLink wrong =
                from.keep(DialTarget.node(new NodeId("other"), there), LinkKind.FLOWS, new OutgoingLink.Listener() {});
        Await.until("the link is refused more than once", () -> from.refused(LinkRefusal.WRONG_NODE) > 1);
        assertThat(wrong.failure()).hasValue("is not the node that was called");
        assertThat(wrong.offer(number(2))).isFalse();
        assertThat(right.offer(number(3))).isTrue();
        assertThat(downs).hasValue(0);
        assertThat(Arrays.stream(LinkRefusal.values()).mapToLong(to::refused).sum())
                .isZero();
    }
}
