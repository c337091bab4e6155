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

    private static final int QUEUE = 4096;

    private final String name;
    private final ServerSocketChannel listener;
    private final DatagramChannel datagrams;
    private final ExecutorService accepting =
            Executors.newThreadPerTaskExecutor(Thread.ofVirtual().factory());
    private final ExecutorService echoing =
            Executors.newSingleThreadExecutor(Thread.ofPlatform().daemon().factory());
    private volatile boolean resetting;
    private final Set<SocketChannel> open = ConcurrentHashMap.newKeySet();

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
            listener.bind(address, QUEUE);
            DatagramChannel datagrams = DatagramChannel.open();
            datagrams.setOption(StandardSocketOptions.SO_RCVBUF, 4 << 20);
            datagrams.bind(address);
            return new Backend(name, listener, datagrams);
        });
        backend.accepting.execute(backend::accept);
        backend.echoing.execute(backend::echo);
        return host.lab().closes(backend);
    }

    void resets(boolean all) {
        resetting = all;
    }

    private void accept() {
        try {
            while (true) {
                SocketChannel connection = listener.accept();
                open.add(connection);
                Thread.ofVirtual().start(() -> answer(connection));
            }
        } catch (IOException closed) {
            // The listening socket was closed, so stop accepting.
        }
    }

    private void answer(SocketChannel connection) {
        try (connection) {
            if (resetting) {
                connection.setOption(StandardSocketOptions.SO_LINGER, 0);
                return;
            }
            String client = client((InetSocketAddress) connection.getRemoteAddress());
            BufferedReader lines = new BufferedReader(
                    new InputStreamReader(Channels.newInputStream(connection), StandardCharsets.US_ASCII));
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                ByteBuffer answer = StandardCharsets.US_ASCII.encode(name + " " + client + " " + line + "\n");
                while (answer.hasRemaining()) {
                    connection.write(answer);
                }
            }
        } catch (IOException clientLeft) {
            // the client ended the connection
        } finally {
            open.remove(connection);
        }
    }

    private void echo() {
        ByteBuffer request = ByteBuffer.allocate(65_536);
        try {
            while (true) {
                request.clear();
                InetSocketAddress client = (InetSocketAddress) datagrams.receive(request);
                request.flip();
                byte[] head = (name + " " + client(client) + " ").getBytes(StandardCharsets.US_ASCII);
                ByteBuffer answer = ByteBuffer.allocate(head.length + request.remaining());
                answer.put(head).put(request).flip();
                datagrams.send(answer, client);
            }
        } catch (IOException closed) {
            // The socket was closed, so stop answering.
        }
    }

    private static String client(InetSocketAddress address) {
        return literal(address.getAddress()) + " " + address.getPort();
    }

    /** Formats an address without its IPv6 zone ID (such as %eth0), as {@link Conversation} does. */
    static String literal(InetAddress address) {
        return address.getHostAddress().replaceFirst("%.*", "");
    }

    /** Closes the sockets, and waits for their threads to exit, so that another server can bind the port. */
    @Override
    public void close() {
        try {
            listener.close();
            datagrams.close();
            accepting.close();
            echoing.close();
            for (SocketChannel connection : open) {
                connection.close();
            }
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
