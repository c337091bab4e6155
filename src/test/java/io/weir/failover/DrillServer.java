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
    private static final long BEAT = TimeUnit.MILLISECONDS.toNanos(Wire.BEAT_MILLIS);

    private final Selector selector = Selector.open();
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(Bytes.MOST);
    private final Wheel wheel = new Wheel(System.nanoTime());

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
                Ahead.java(DrillServer.class, String.valueOf(Rack.PORT), String.valueOf(Rack.BACKEND_PORT)));
        server.await(line -> line.startsWith("listening"));
        return server;
    }

    private void serve() throws IOException {
        while (true) {
            selector.select(this::ready, wheel.pauseUntilWork(Wire.BEAT_MILLIS));
            wheel.turn(System.nanoTime());
        }
    }

    private void ready(SelectionKey key) {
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
        private final ByteBuffer hello = ByteBuffer.allocate(Wire.HELLO);
        private Bytes toServer = Bytes.toServer(0);
        private Bytes toClient = Bytes.toClient(0);
        private long received;
        private long sent;
        private boolean ended;

        Session(SocketChannel client) {
            this.client = client;
        }

        void read() {
            try {
                if (hello.hasRemaining() && !greeted()) {
                    return;
                }
                buffer.clear();
                int count = client.read(buffer);
                if (count < 0) {
                    end();
                } else if (count > 0) {
                    take(buffer.flip());
                }
            } catch (IOException gone) {
                end();
            }
        }

        private boolean greeted() throws IOException {
            if (client.read(hello) < 0) {
                end();
                return false;
            }
            if (hello.hasRemaining()) {
                return false;
            }
            if (!Wire.isHello(hello)) {
                reset();
                return false;
            }
            toServer = Bytes.toServer(Wire.stream(hello));
            toClient = Bytes.toClient(Wire.stream(hello));
            if (Wire.isPush(hello)) {
                push(System.nanoTime());
            }
            return true;
        }

        private void take(ByteBuffer found) throws IOException {
            if (!toServer.are(received, found)) {
                reset();
                return;
            }
            long before = received / Wire.REQUEST;
            received += found.remaining();
            for (long request = before; request < received / Wire.REQUEST; request++) {
                sent += client.write(toClient.at(sent, Wire.RESPONSE));
            }
        }

        private void push(long now) {
            if (ended) {
                return;
            }
            try {
                sent += client.write(toClient.at(sent, Wire.PUSH));
                wheel.at(now + BEAT, this::push);
            } catch (IOException gone) {
                end();
            }
        }

        private void reset() throws IOException {
            client.setOption(StandardSocketOptions.SO_LINGER, 0);
            end();
        }

        private void end() {
            ended = true;
            try {
                client.close();
            } catch (IOException gone) {
                // Ignore the error: the channel counts as closed even if close() fails.
            }
        }
    }
}
