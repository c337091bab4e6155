package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.concurrent.FutureTask;

/** Sends bulk data both ways at the same time over one TCP connection, and compares every byte. */
final class Echo {

    private final int megabytes;

    private Echo(int megabytes) {
        this.megabytes = megabytes;
    }

    /** Starts the echo server on {@link Site#ECHO_PORT}, for IPv4 and IPv6. */
    static Echo serve(Host host, int megabytes) {
        ServerSocketChannel listener = host.lab()
                .autoClose(host.in(() -> ServerSocketChannel.open().bind(new InetSocketAddress(Site.ECHO_PORT))));
        Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    SocketChannel connection = listener.accept();
                    Thread.ofPlatform().daemon().start(() -> echo(connection));
                }
            } catch (IOException closed) {
                // The listening socket was closed, so stop accepting.
            }
        });
        return new Echo(megabytes);
    }

    private static void echo(SocketChannel connection) {
        ByteBuffer bytes = ByteBuffer.allocate(1 << 16);
        try (connection) {
            while (connection.read(bytes.clear()) >= 0) {
                connection.write(bytes.flip());
            }
        } catch (IOException clientLeft) {
            // the client ended the connection
        }
    }

    /**
     * Sends the test data to the echo server at this address, and closes the sending side. Checks that the same bytes
     * come back, followed by the end of the stream.
     */
    void assertRoundTrip(Host client, String address) throws Exception {
        try (EchoConnection connection = EchoConnection.open(client, address, Site.ECHO_PORT)) {
            FutureTask<Void> sender = new FutureTask<>(() -> {
                connection.sendBulk(megabytes);
                connection.socket().shutdownOutput();
                return null;
            });
            Thread.ofPlatform().daemon().start(sender);
            connection.expectBulk(megabytes);
            sender.get();
            assertThat(connection.socket().getInputStream().read()).isNegative();
        }
    }

    int megabytes() {
        return megabytes;
    }
}
