package io.weir.probe;

import io.weir.model.Endpoint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import javax.net.ssl.SSLContext;

/** A server on a loopback port that handles every connection in the same way. */
final class FakeServer implements AutoCloseable {

    /** Defines how the fake server handles a connection. The server closes the connection afterwards. */
    interface Behavior {
        void handle(Socket connection, FakeServer server) throws Exception;
    }

    private final ServerSocket listener;
    private final Behavior behavior;
    private final List<Socket> connections = new CopyOnWriteArrayList<>();
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final CountDownLatch closed = new CountDownLatch(1);

    private FakeServer(ServerSocket listener, Behavior behavior) {
        this.listener = listener;
        this.behavior = behavior;
        Thread.ofVirtual().start(this::accept);
    }

    static FakeServer of(Behavior behavior) {
        return of("127.0.0.1", behavior);
    }

    static FakeServer of(String address, Behavior behavior) {
        try {
            return new FakeServer(new ServerSocket(0, 50, InetAddress.ofLiteral(address)), behavior);
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    static FakeServer tls(SSLContext context, Behavior behavior) {
        try {
            return new FakeServer(
                    context.getServerSocketFactory().createServerSocket(0, 50, InetAddress.ofLiteral("127.0.0.1")),
                    behavior);
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    /** Reads the request, then answers. */
    static Behavior responding(String response) {
        return (connection, server) -> {
            server.readRequest(connection);
            connection.getOutputStream().write(response.getBytes(StandardCharsets.ISO_8859_1));
        };
    }

    static String status(int code) {
        return "HTTP/1.1 " + code + " Whatever\r\nContent-Length: 0\r\n\r\n";
    }

    static final Behavior SILENT = (connection, server) -> server.closed.await();

    static final Behavior RESETTING = (connection, server) -> connection.setSoLinger(true, 0);

    Endpoint endpoint() {
        return Endpoint.of(listener.getInetAddress().getHostAddress(), listener.getLocalPort());
    }

    /** The headers of the requests received so far. */
    List<String> requests() {
        return List.copyOf(requests);
    }

    boolean isClosed() {
        return closed.getCount() == 0;
    }

    void readRequest(Socket connection) throws IOException {
        StringBuilder head = new StringBuilder();
        while (head.indexOf("\r\n\r\n") < 0) {
            int next = connection.getInputStream().read();
            if (next < 0) {
                throw new IOException("the request ended early: " + head);
            }
            head.append((char) next);
        }
        requests.add(head.toString());
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                Socket connection = listener.accept();
                connections.add(connection);
                Thread.ofVirtual().start(() -> handle(connection));
            } catch (IOException listenerClosed) {
                return;
            }
        }
    }

    private void handle(Socket connection) {
        try (connection) {
            behavior.handle(connection, this);
        } catch (Exception clientGone) {
            // Ignore errors on the server side, because the tests assert only what the client sees.
        }
    }

    @Override
    public void close() {
        closed.countDown();
        try {
            listener.close();
            for (Socket connection : connections) {
                connection.close();
            }
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }
}
