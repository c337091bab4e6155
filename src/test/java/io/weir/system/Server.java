// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.DSR;
import static io.weir.system.Feature.PROXY_V1;
import static io.weir.system.Feature.SERVER_SPEAKS_FIRST;
import static io.weir.system.Feature.SMALL_BACKLOG;
import static io.weir.system.Feature.UDP;

import io.weir.lab.Host;
import io.weir.system.Address.Family;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * One backend server of a test service.
 *
 * <p>A TCP client sends an optional TLS ClientHello, then {@link #OPEN} and a connection ID. The server answers with
 * the server number. Further requests are {@link #ECHO} (with a length and data), {@link #CLOSE} and {@link #RESET}.
 *
 * <p>A UDP request begins with the connection ID. The server echoes the request, but replaces the last byte with the
 * server number.
 */
final class Server implements AutoCloseable {

    static final int GREETING = 'G';
    static final int OPEN = 'O';
    static final int ECHO = 'E';
    static final int CLOSE = 'C';
    static final int RESET = 'R';
    private static final int TLS_HANDSHAKE = 22;

    private final Service service;
    private final int number;
    private final History history;
    private final List<Closeable> listeners = new CopyOnWriteArrayList<>();
    private final List<Thread> acceptors = new CopyOnWriteArrayList<>();
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private volatile long busyUntilNanos = System.nanoTime();

    Server(Service service, int number, History history) {
        this.service = service;
        this.number = number;
        this.history = history;
    }

    void listen(Host host) {
        for (int port : service.serverPorts()) {
            ServerSocket listener = host.in(() -> new ServerSocket(port, service.has(SMALL_BACKLOG) ? 4 : 128));
            serve(listener, listener::isClosed, () -> accept(listener));
            for (Family family : service.has(UDP) ? service.targetFamilies() : List.<Family>of()) {
                Address bindAddress = service.has(DSR) ? service.vip() : service.server(number);
                DatagramSocket socket = host.in(() -> new DatagramSocket(port, bindAddress.inet(family)));
                serve(socket, socket::isClosed, () -> echoDatagram(socket));
            }
        }
    }

    private interface Step {
        void run() throws IOException;
    }

    /** Runs {@code step} in a loop on a new thread until the listener is closed. I/O errors are only logged. */
    private void serve(Closeable listener, BooleanSupplier isClosed, Step step) {
        listeners.add(listener);
        acceptors.add(Thread.startVirtualThread(() -> {
            while (!isClosed.getAsBoolean()) {
                try {
                    step.run();
                } catch (IOException e) {
                    if (!isClosed.getAsBoolean()) {
                        history.log("%s: server %d failed to serve a client: %s".formatted(service.name(), number, e));
                    }
                }
            }
        }));
    }

    /**
     * Simulates a busy server, which stops accepting connections for the given time. An accept() call that is already
     * waiting still completes.
     */
    void pauseAccepting(Duration duration) {
        busyUntilNanos = System.nanoTime() + duration.toNanos();
    }

    private void accept(ServerSocket listener) throws IOException {
        Socket socket = listener.accept();
        sockets.add(socket);
        Thread.startVirtualThread(() -> handleConnection(socket));
        LockSupport.parkNanos(busyUntilNanos - System.nanoTime());
    }

    private void handleConnection(Socket socket) {
        Optional<Connection> connection = Optional.empty();
        try (socket) {
            socket.setTcpNoDelay(true);
            DataInputStream in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
            Optional<ProxyHeader> header = service.usesProxyProtocol()
                    ? Optional.of(service.has(PROXY_V1) ? ProxyHeader.readV1(in) : ProxyHeader.readV2(in))
                    : Optional.empty();
            if (service.has(SERVER_SPEAKS_FIRST)) {
                socket.getOutputStream().write(GREETING);
            }
            connection = Optional.of(identify(in));
            connection.get().sockets.add(socket);
            connection.get().header = header;
            connection.get().peer = Optional.of((InetSocketAddress) socket.getRemoteSocketAddress());
            connection.get().server = number;
            socket.getOutputStream().write(number);
            serveRequests(connection.get(), socket, in);
        } catch (ProtocolException e) {
            history.log("%s: server %d got from %s: %s"
                    .formatted(service.name(), number, socket.getRemoteSocketAddress(), e.getMessage()));
            connection.ifPresent(identified -> identified.corruption = Optional.of(e.getMessage()));
        } catch (IOException ignored) {
            // The peer reset the connection, or a health check closed it.
        } finally {
            sockets.remove(socket);
            connection.ifPresent(identified -> identified.serverEndedAt = history.now());
        }
    }

    private Connection identify(DataInputStream in) throws IOException {
        int firstByte = in.readUnsignedByte();
        if (firstByte == TLS_HANDSHAKE) {
            in.skipNBytes(2);
            in.skipNBytes(in.readUnsignedShort());
            firstByte = in.readUnsignedByte();
        }
        if (firstByte != OPEN) {
            throw new ProtocolException("a wrong first byte, " + firstByte);
        }
        return history.connection(in.readUnsignedShort()).orElseThrow(() -> new ProtocolException("an unknown id"));
    }

    private void serveRequests(Connection connection, Socket socket, DataInputStream in) throws IOException {
        OutputStream out = socket.getOutputStream();
        for (int request = in.read(); request >= 0; request = in.read()) {
            switch (request) {
                case ECHO -> out.write(in.readNBytes(in.readUnsignedShort()));
                case CLOSE -> {
                    return;
                }
                case RESET -> {
                    Connection.reset(socket);
                    return;
                }
                default -> throw new ProtocolException("a wrong request, " + request);
            }
        }
        while (connection.plan.kind() == Connection.Kind.HALF_CLOSED && !connection.finishRequested) {
            out.write(connection.bytesAfterFin);
            connection.bytesAfterFin++;
            LockSupport.parkNanos(Client.PAUSE.toNanos());
        }
    }

    private void echoDatagram(DatagramSocket socket) throws IOException {
        DatagramPacket packet = DatagramClient.buffer();
        socket.receive(packet);
        history.connection(ByteBuffer.wrap(packet.getData()).getChar()).ifPresent(flow -> {
            flow.datagramsReceived.incrementAndGet();
            flow.datagramSources.put(number, (InetSocketAddress) packet.getSocketAddress());
            if (flow.server == Connection.NO_SERVER) {
                flow.peer = Optional.of((InetSocketAddress) packet.getSocketAddress());
                flow.server = number;
            }
        });
        packet.getData()[packet.getLength() - 1] = (byte) number;
        socket.send(packet);
    }

    /** Refuses new connections, and keeps the open ones. Returns when the ports are free. */
    void stopListening() {
        try {
            for (Closeable listener : listeners) {
                listener.close();
            }
            for (Thread acceptor : acceptors) {
                acceptor.join();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
        listeners.clear();
        acceptors.clear();
    }

    /** Closes all sockets as a crashing process would. */
    @Override
    public void close() {
        stopListening();
        sockets.forEach(Connection::reset);
    }
}
