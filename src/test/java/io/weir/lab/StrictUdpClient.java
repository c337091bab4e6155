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

/** A client's UDP socket to a {@link Backend}. Unlike an {@link EchoClient}, it fails if any datagram is lost. */
record StrictUdpClient(DatagramSocket socket) implements AutoCloseable {

    static StrictUdpClient open(Host host, String destination, int port) {
        return host.in(() -> {
            DatagramSocket socket = new DatagramSocket();
            socket.connect(new InetSocketAddress(destination, port));
            socket.setSoTimeout((int) Await.DEFAULT_TIMEOUT.toMillis() / 3);
            return new StrictUdpClient(socket);
        });
    }

    /** Sends this many random bytes, checks that they come back, and returns the name of the server that answered. */
    String exchange(int bytes) throws IOException {
        byte[] request = new byte[bytes];
        new SplittableRandom().nextBytes(request);
        DatagramPacket reply = new DatagramPacket(new byte[65_536], 65_536);
        socket.send(new DatagramPacket(request, bytes));
        try {
            socket.receive(reply);
        } catch (SocketTimeoutException e) {
            throw new AssertionError("no answer to " + bytes + " bytes from " + socket.getRemoteSocketAddress(), e);
        }
        String[] fields = new String(reply.getData(), 0, reply.getLength(), ISO_8859_1).split(" ", 4);
        assertThat(fields[3].getBytes(ISO_8859_1)).isEqualTo(request);
        return fields[0];
    }

    @Override
    public void close() {
        socket.close();
    }
}
