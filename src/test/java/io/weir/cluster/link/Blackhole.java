package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** A TCP proxy between two nodes. A test can make the proxy drop all data silently. */
final class Blackhole implements AutoCloseable {

    private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final List<Socket> sockets = new CopyOnWriteArrayList<>();
    private volatile boolean dropping;

    Blackhole(int port) throws IOException {
        Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    Socket from = server.accept();
                    Socket to = new Socket(InetAddress.getLoopbackAddress(), port);
                    sockets.addAll(List.of(from, to));
                    pump(from, to);
                    pump(to, from);
                }
            } catch (IOException closed) {
                // The test has ended and closed the socket.
            }
        });
    }

    int port() {
        return server.getLocalPort();
    }

    void startDropping() {
        dropping = true;
    }

    private void pump(Socket from, Socket to) {
        Thread.ofPlatform().daemon().start(() -> {
            byte[] bytes = new byte[8192];
            try {
                InputStream in = from.getInputStream();
                OutputStream out = to.getOutputStream();
                for (int bytesRead = in.read(bytes); bytesRead >= 0; bytesRead = in.read(bytes)) {
                    if (!dropping) {
                        out.write(bytes, 0, bytesRead);
                        out.flush();
                    }
                }
            } catch (IOException closed) {
                // One of the two nodes has closed the connection.
            }
        });
    }

    @Override
    public void close() throws IOException {
        server.close();
        for (Socket socket : sockets) {
            socket.close();
        }
    }
}
