package io.weir.lab;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.DatagramChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * A test server that listens on one port for TCP and UDP. It answers each line or datagram with its own name, the
 * client's address and port, and the received text.
 */
final class Backend implements AutoCloseable {

    private static final int BACKLOG = 4096;

    private final String name;
    private final ServerSocketChannel listener;
    private final DatagramChannel datagrams;
    private final ExecutorService acceptExecutor =
            Executors.newThreadPerTaskExecutor(Thread.ofVirtual().factory());
    private final ExecutorService udpExecutor =
            Executors.newSingleThreadExecutor(Thread.ofPlatform().daemon().factory());
    private volatile boolean resetsConnections;
    private final Set<SocketChannel> connections = ConcurrentHashMap.newKeySet();

    private Backend(String name, ServerSocketChannel listener, DatagramChannel datagrams) {
        this.name = name;
        this.listener = listener;
        this.datagrams = datagrams;
    }

    /** Listens on all addresses of the host. */
    static Backend start(Host host, String name, int port) {
        return start(host, name, new InetSocketAddress(port));
    }

    static Backend start(Host host, String name, InetSocketAddress address) {
        Backend backend = host.in(() -> {
            ServerSocketChannel listener = ServerSocketChannel.open();
            listener.bind(address, BACKLOG);
            DatagramChannel datagrams = DatagramChannel.open();
            datagrams.setOption(StandardSocketOptions.SO_RCVBUF, 4 << 20);
            datagrams.bind(address);
            return new Backend(name, listener, datagrams);
        });
        backend.acceptExecutor.execute(backend::accept);
        backend.udpExecutor.execute(backend::echoDatagrams);
        return host.lab().autoClose(backend);
    }

    void setResetsConnections(boolean enabled) {
        resetsConnections = enabled;
    }

    private void accept() {
        try {
            while (true) {
                SocketChannel connection = listener.accept();
                connections.add(connection);
                Thread.ofVirtual().start(() -> serve(connection));
            }
        } catch (IOException closed) {
            // The listening socket was closed, so stop accepting.
        }
    }

    private void serve(SocketChannel connection) {
        try (connection) {
            if (resetsConnections) {
                connection.setOption(StandardSocketOptions.SO_LINGER, 0);
                return;
            }
            String client = formatClient((InetSocketAddress) connection.getRemoteAddress());
            BufferedReader lines = new BufferedReader(
                    new InputStreamReader(Channels.newInputStream(connection), StandardCharsets.US_ASCII));
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                ByteBuffer reply = StandardCharsets.US_ASCII.encode(name + " " + client + " " + line + "\n");
                while (reply.hasRemaining()) {
                    connection.write(reply);
                }
            }
        } catch (IOException clientLeft) {
            // the client ended the connection
        } finally {
            connections.remove(connection);
        }
    }

    private void echoDatagrams() {
        ByteBuffer request = ByteBuffer.allocate(65_536);
        try {
            while (true) {
                request.clear();
                InetSocketAddress client = (InetSocketAddress) datagrams.receive(request);
                request.flip();
                byte[] prefix = (name + " " + formatClient(client) + " ").getBytes(StandardCharsets.US_ASCII);
                ByteBuffer reply = ByteBuffer.allocate(prefix.length + request.remaining());
                reply.put(prefix).put(request).flip();
                datagrams.send(reply, client);
            }
        } catch (IOException closed) {
            // The socket was closed, so stop answering.
        }
    }

    private static String formatClient(InetSocketAddress address) {
        return literal(address.getAddress()) + " " + address.getPort();
    }

    /** Formats an address without its IPv6 zone ID (such as %eth0), as {@link EchoClient} does. */
    static String literal(InetAddress address) {
        return address.getHostAddress().replaceFirst("%.*", "");
    }

    /** Closes the sockets, and waits for their threads to exit, so that another server can bind the port. */
    @Override
    public void close() {
        try {
            listener.close();
            datagrams.close();
            acceptExecutor.close();
            udpExecutor.close();
            for (SocketChannel connection : connections) {
                connection.close();
            }
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
