package io.weir.failover;

import io.weir.testing.BackgroundProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/**
 * The backend server of the failover test. It runs in its own process, so that it has its own file descriptor limit. A
 * connection's first message selects whether the server answers requests or pushes data. The server resets a connection
 * that sends wrong bytes.
 */
public final class DrillServer {

    private static final int BACKLOG = 8192;
    private static final long PUSH_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(DrillProtocol.INTERVAL_MILLIS);

    private final Selector selector = Selector.open();
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(PayloadPattern.MAX_CHUNK_BYTES);
    private final DrillTimerWheel wheel = new DrillTimerWheel(System.nanoTime());

    private DrillServer() throws IOException {}

    /** Listens on the ports that are given as arguments. */
    public static void main(String[] arguments) throws IOException {
        DrillServer server = new DrillServer();
        for (String port : arguments) {
            ServerSocketChannel listener = ServerSocketChannel.open();
            listener.setOption(StandardSocketOptions.SO_REUSEADDR, true);
            listener.bind(new InetSocketAddress("::", Integer.parseInt(port)), BACKLOG);
            listener.configureBlocking(false);
            listener.register(server.selector, SelectionKey.OP_ACCEPT);
        }
        System.out.println("listening on " + Arrays.toString(arguments));
        server.serve();
    }

    /** Starts the server on the test network's backend host, listening on both test ports. */
    public static BackgroundProcess start(Rack rack) {
        return start(rack, Rack.BACKEND);
    }

    static BackgroundProcess start(Rack rack, String role) {
        BackgroundProcess server = BackgroundProcess.start(
                rack.path(role),
                JvmCommands.highPriority(
                        DrillServer.class, String.valueOf(Rack.PORT), String.valueOf(Rack.BACKEND_PORT)));
        server.awaitLine(line -> line.startsWith("listening"));
        return server;
    }

    private void serve() throws IOException {
        while (true) {
            selector.select(this::handleKey, wheel.millisUntilNextTimer(DrillProtocol.INTERVAL_MILLIS));
            wheel.advance(System.nanoTime());
        }
    }

    private void handleKey(SelectionKey key) {
        try {
            if (key.isAcceptable()) {
                accept((ServerSocketChannel) key.channel());
            } else {
                ((Session) key.attachment()).read();
            }
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private void accept(ServerSocketChannel listener) throws IOException {
        while (true) {
            SocketChannel client;
            try {
                client = listener.accept();
            } catch (IOException failed) {
                // The process has probably run out of file descriptors, which can happen on a busy machine. This is not
                // fatal: the connections stay in the backlog, and a later call accepts them.
                System.out.println("connections wait in the backlog: " + failed.getMessage());
                return;
            }
            if (client == null) {
                return;
            }
            client.configureBlocking(false);
            client.setOption(StandardSocketOptions.TCP_NODELAY, true);
            Session session = new Session(client);
            client.register(selector, SelectionKey.OP_READ, session);
        }
    }

    private final class Session {

        private final SocketChannel client;
        private final ByteBuffer hello = ByteBuffer.allocate(DrillProtocol.HELLO_BYTES);
        private PayloadPattern toServer = PayloadPattern.toServer(0);
        private PayloadPattern toClient = PayloadPattern.toClient(0);
        private long bytesReceived;
        private long bytesSent;
        private boolean closed;

        Session(SocketChannel client) {
            this.client = client;
        }

        void read() {
            try {
                if (hello.hasRemaining() && !readHello()) {
                    return;
                }
                buffer.clear();
                int count = client.read(buffer);
                if (count < 0) {
                    close();
                } else if (count > 0) {
                    handleData(buffer.flip());
                }
            } catch (IOException e) {
                close();
            }
        }

        private boolean readHello() throws IOException {
            if (client.read(hello) < 0) {
                close();
                return false;
            }
            if (hello.hasRemaining()) {
                return false;
            }
            if (!DrillProtocol.isHello(hello)) {
                reset();
                return false;
            }
            toServer = PayloadPattern.toServer(DrillProtocol.streamId(hello));
            toClient = PayloadPattern.toClient(DrillProtocol.streamId(hello));
            if (DrillProtocol.isPush(hello)) {
                push(System.nanoTime());
            }
            return true;
        }

        private void handleData(ByteBuffer data) throws IOException {
            if (!toServer.matches(bytesReceived, data)) {
                reset();
                return;
            }
            long firstRequest = bytesReceived / DrillProtocol.REQUEST_BYTES;
            bytesReceived += data.remaining();
            for (long request = firstRequest; request < bytesReceived / DrillProtocol.REQUEST_BYTES; request++) {
                bytesSent += client.write(toClient.slice(bytesSent, DrillProtocol.RESPONSE_BYTES));
            }
        }

        private void push(long now) {
            if (closed) {
                return;
            }
            try {
                bytesSent += client.write(toClient.slice(bytesSent, DrillProtocol.PUSH_BYTES));
                wheel.schedule(now + PUSH_INTERVAL_NANOS, this::push);
            } catch (IOException e) {
                close();
            }
        }

        private void reset() throws IOException {
            client.setOption(StandardSocketOptions.SO_LINGER, 0);
            close();
        }

        private void close() {
            closed = true;
            try {
                client.close();
            } catch (IOException e) {
                // Ignore the error: the channel counts as closed even if close() fails.
            }
        }
    }
}
