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

    final List<Links> openLinks = new ArrayList<>();
    final List<byte[]> received = Collections.synchronizedList(new ArrayList<>());

    @AfterEach
    void close() {
        openLinks.forEach(Links::close);
    }

    Links node(String bindAddress, String name, Keyring keyring, LinkHandler handler) throws IOException {
        Identity self = SessionPair.identity(name);
        Links links = new Links(IpAddress.parse(bindAddress), 0, new LinkSecurity(keyring, false), () -> self, handler);
        openLinks.add(links);
        links.start();
        return links;
    }

    Links listener(Keyring keyring) throws IOException {
        return node("127.0.0.1", "listener", keyring, (kind, peer, frame) -> received.add(frame));
    }

    Links sender(Keyring keyring) throws IOException {
        return node("127.0.0.1", "sender", keyring, (kind, peer, frame) -> {});
    }

    static DialTarget address(Links links) throws IOException {
        return DialTarget.at(new PeerAddress("127.0.0.1", links.port()));
    }

    static byte[] numberedFrame(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }
}
