// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.link;

import io.weir.model.IpAddress;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterEach;

/** Starts {@link Links} on the loopback interface, and collects the frames that arrive. */
abstract class LinksFixture {

    final List<Links> open = new ArrayList<>();
    final List<byte[]> arrived = Collections.synchronizedList(new ArrayList<>());

    @AfterEach
    void close() {
        open.forEach(Links::close);
    }

    Links node(String bind, String name, Keyring keyring, LinkHandler receiver) throws IOException {
        Identity self = Pair.identity(name);
        Links links = new Links(IpAddress.parse(bind), 0, new LinkSecurity(keyring, false), () -> self, receiver);
        open.add(links);
        links.start();
        return links;
    }

    Links listener(Keyring keyring) throws IOException {
        return node("127.0.0.1", "listener", keyring, (kind, peer, frame) -> arrived.add(frame));
    }

    Links sender(Keyring keyring) throws IOException {
        return node("127.0.0.1", "sender", keyring, (kind, peer, frame) -> {});
    }

    static DialTarget address(Links links) throws IOException {
        return DialTarget.at(new PeerAddress("127.0.0.1", links.port()));
    }

    static byte[] number(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }
}
