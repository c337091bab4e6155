// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.util.SplittableRandom;

/** A client's UDP socket to a {@link Backend}. Unlike a {@link Conversation}, it fails if a single datagram is lost. */
record Datagrams(DatagramSocket socket) implements AutoCloseable {

    static Datagrams open(Host from, String to, int port) {
        return from.in(() -> {
            DatagramSocket socket = new DatagramSocket();
            socket.connect(new InetSocketAddress(to, port));
            socket.setSoTimeout((int) Await.LONG.toMillis() / 3);
            return new Datagrams(socket);
        });
    }

    /** Sends this many random bytes, checks that they come back, and returns the name of the server that answered. */
    String exchange(int bytes) throws IOException {
        byte[] request = new byte[bytes];
        new SplittableRandom().nextBytes(request);
        DatagramPacket answer = new DatagramPacket(new byte[65_536], 65_536);
        socket.send(new DatagramPacket(request, bytes));
        try {
            socket.receive(answer);
        } catch (SocketTimeoutException lost) {
            throw new AssertionError("no answer to " + bytes + " bytes from " + socket.getRemoteSocketAddress(), lost);
        }
        String[] words = new String(answer.getData(), 0, answer.getLength(), ISO_8859_1).split(" ", 4);
        assertThat(words[3].getBytes(ISO_8859_1)).isEqualTo(request);
        return words[0];
    }

    @Override
    public void close() {
        socket.close();
    }
}
