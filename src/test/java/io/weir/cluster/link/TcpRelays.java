package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.LongAdder;

/**
 * TCP relays between test nodes. To simulate a partition, a test can cut a relay, which then holds back its
 * data until the test heals it.
 */
public final class TcpRelays implements AutoCloseable {

    private final List<AutoCloseable> resources = new CopyOnWriteArrayList<>();
    private final Set<String> cuts = new HashSet<>();
    private final Map<String, String> redirections = new ConcurrentHashMap<>();
    private final LongAdder connections = new LongAdder();

    /** Listens on the address {@code from}, and relays each TCP connection to the same port of {@code to}. */
    public void addRelay(String from, String to, int port) throws IOException {
        ServerSocket server = new ServerSocket(port, 50, InetAddress.ofLiteral(from));
        resources.add(server);
        Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    Socket client = server.accept();
                    resources.add(client);
                    connections.increment();
                    String address = client.getInetAddress().getHostAddress();
                    String destination = redirections.getOrDefault(from, to);
                    Thread.ofPlatform().daemon().start(() -> connect(client, address, destination, port));
                }
            } catch (IOException closed) {
                // The test has ended and closed the socket.
            }
        });
    }

    private void connect(Socket client, String from, String to, int port) {
        try {
            waitWhileCut(from, to);
            Socket upstream = new Socket();
            resources.add(upstream);
            upstream.bind(new InetSocketAddress(InetAddress.ofLiteral(from), 0));
            upstream.connect(new InetSocketAddress(to, port));
            Thread.ofPlatform().daemon().start(() -> pump(upstream, client, to, from));
            pump(client, upstream, from, to);
        } catch (IOException | InterruptedException e) {
            closeQuietly(client);
        }
    }

    private void pump(Socket from, Socket to, String fromAddress, String toAddress) {
        byte[] bytes = new byte[8192];
        try {
            InputStream in = from.getInputStream();
            OutputStream out = to.getOutputStream();
            for (int bytesRead = in.read(bytes); bytesRead >= 0; bytesRead = in.read(bytes)) {
                waitWhileCut(fromAddress, toAddress);
                out.write(bytes, 0, bytesRead);
            }
            waitWhileCut(fromAddress, toAddress);
            to.shutdownOutput();
        } catch (IOException | InterruptedException closed) {
            closeQuietly(from);
            closeQuietly(to);
        }
    }

    private synchronized void waitWhileCut(String from, String to) throws InterruptedException {
        while (cuts.contains(from + ">" + to)) {
            wait();
        }
    }

    /** Redirects new connections for an address to another node. */
    public void redirect(String from, String to) {
        redirections.put(from, to);
    }

    public long connections() {
        return connections.sum();
    }

    public synchronized void cut(String from, String to) {
        cuts.add(from + ">" + to);
    }

    public synchronized void heal() {
        cuts.clear();
        notifyAll();
    }

    private static void closeQuietly(AutoCloseable closeable) {
        try {
            closeable.close();
        } catch (Exception ignored) {
            // Ignore errors, because the socket is no longer needed.
        }
    }

    @Override
    public void close() {
        resources.forEach(TcpRelays::closeQuietly);
    }
}
