package io.weir.lab;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;

/**
 * A plain TCP echo server, used as the target of an SNI route. It first sends its name on one line. Then it echoes
 * every byte, including the TLS ClientHello.
 */
final class NamedEchoServer {

    private NamedEchoServer() {}

    static void start(Host host, String name, int port) {
        ServerSocket listener = host.lab().autoClose(host.in(() -> {
            ServerSocket socket = new ServerSocket();
            socket.bind(new InetSocketAddress(port), 4096);
            return socket;
        }));
        Thread.ofVirtual().start(() -> {
            try {
                while (true) {
                    Socket connection = listener.accept();
                    Thread.ofVirtual().start(() -> serve(connection, name));
                }
            } catch (IOException closed) {
                // The listening socket was closed, so stop accepting.
            }
        });
    }

    private static void serve(Socket connection, String name) {
        try (connection) {
            connection.setTcpNoDelay(true);
            // Without a timeout, the read would block forever if the test network is deleted before the client closes.
            connection.setSoTimeout(120_000);
            connection.getOutputStream().write((name + "\n").getBytes(US_ASCII));
            connection.getInputStream().transferTo(connection.getOutputStream());
        } catch (IOException clientClosed) {
            // the client ended the connection
        }
    }
}
