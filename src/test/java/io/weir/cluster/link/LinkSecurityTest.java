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

    private final List<Links> openLinks = new ArrayList<>();
    private final List<byte[]> received = new CopyOnWriteArrayList<>();

    @AfterEach
    void close() {
        openLinks.forEach(Links::close);
    }

    private Links node(String name) throws IOException {
        Identity self = SessionPair.identity(name);
        Links links = new Links(
                IpAddress.parse("127.0.0.1"),
                0,
                new LinkSecurity(SessionPair.KEYRING_1, false),
                () -> self,
                (_, _, frame) -> received.add(frame));
        openLinks.add(links);
        links.start();
        return links;
    }

    private static DialTarget address(Links links) throws IOException {
        return DialTarget.at(new PeerAddress("127.0.0.1", links.port()));
    }

    private static byte[] numberedFrame(int i) {
        return new byte[] {(byte) i};
    }

    @Test
    void a_peer_without_forward_secrecy_is_disconnected_once_forward_secrecy_is_required() throws Exception {
        Links receiver = node("listener");
        try (Socket version1Socket = new Socket("127.0.0.1", receiver.port())) {
            Version1Peer client = version1Peer(version1Socket);
            client.connect(LinkKind.FACTS);
            client.send(1, numberedFrame(1));
            Await.until("the version 1 peer's frame arrives", () -> !received.isEmpty());
            assertThat(receiver.withoutForwardSecrecy()).containsExactly(SessionPair.CLIENT.node());
            Links currentNode = node("sender");
            currentNode.send(address(receiver), LinkKind.CONTROL, numberedFrame(2));
            Await.until("the current node's frame arrives", () -> received.size() == 2);
            assertThat(receiver.withoutForwardSecrecy()).containsExactly(SessionPair.CLIENT.node());

            receiver.setSecurity(new LinkSecurity(SessionPair.KEYRING_1, true));
            assertThat(version1Socket.getInputStream().read())
                    .as("the version 1 connection is closed")
                    .isNegative();
            Await.until(
                    "the version 1 peer is no longer listed",
                    () -> receiver.withoutForwardSecrecy().isEmpty());
            try (Socket retrySocket = new Socket("127.0.0.1", receiver.port())) {
                assertThatThrownBy(() -> version1Peer(retrySocket).connect(LinkKind.FACTS))
                        .isInstanceOf(IOException.class);
            }
            Await.until("the refusal is counted", () -> receiver.refusalCount(LinkRefusal.NO_FORWARD_SECRECY) == 1);
            currentNode.send(address(receiver), LinkKind.CONTROL, numberedFrame(3));
            Await.until("the current node's frames still arrive", () -> received.size() == 3);
        }
    }

    private static Version1Peer version1Peer(Socket socket) throws IOException {
        return new Version1Peer(
                SessionPair.KEY_1,
                SessionPair.CLIENT.bytes(),
                new SecureRandom(),
                socket.getInputStream(),
                socket.getOutputStream());
    }

    @Test
    void a_connection_that_reaches_the_wrong_node_fails_without_disturbing_other_links() throws Exception {
        Links receiver = node("listener");
        Links sender = node("sender");
        AtomicInteger downCount = new AtomicInteger();
        PeerAddress receiverAddress = address(receiver).address();
        OutgoingLink validLink = sender.openPersistent(
                DialTarget.node(new NodeId("listener"), receiverAddress), LinkKind.FLOWS, new OutgoingLink.Listener() {
                    @Override
                    public void down() {
                        downCount.incrementAndGet();
                    }
                });
        Await.until("frames reach the member", () -> validLink.offer(numberedFrame(1)) && !received.isEmpty());
        OutgoingLink misdirectedLink = sender.openPersistent(
                DialTarget.node(new NodeId("other"), receiverAddress), LinkKind.FLOWS, new OutgoingLink.Listener() {});
        Await.until("the link is refused more than once", () -> sender.refusalCount(LinkRefusal.WRONG_NODE) > 1);
        assertThat(misdirectedLink.failure()).hasValue("is not the expected node");
        assertThat(misdirectedLink.offer(numberedFrame(2))).isFalse();
        assertThat(validLink.offer(numberedFrame(3))).isTrue();
        assertThat(downCount).hasValue(0);
        assertThat(Arrays.stream(LinkRefusal.values())
                        .mapToLong(receiver::refusalCount)
                        .sum())
                .isZero();
    }
}
