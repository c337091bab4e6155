// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.lab.Host;
import io.weir.packet.ClientHello;
import io.weir.system.Connection.Kind;
import io.weir.system.Connection.Opening;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.Random;

/** The client's end of a TCP connection. See {@link Server} for the protocol. */
final class Client implements Runnable {

    /** The pause between two exchanges of a long-lived connection. */
    static final Duration PAUSE = Duration.ofMillis(400);

    /** The connect timeout. A SYN is retransmitted after one second, so this allows for a few lost SYNs. */
    private static final int CONNECT_TIMEOUT_MS = 4500;

    /** A long timeout. It allows for TCP retransmissions after a failover, or when a server's backlog is full. */
    private static final int LONG_TIMEOUT_MS = 25_000;

    private static final int DENIED_TIMEOUT_MS = 1500;

    private final Connection connection;
    private final History history;
    private final Socket socket;
    private final Random random;

    Client(Connection connection, Host host, History history) {
        this.connection = connection;
        this.history = history;
        this.random = new Random(connection.id);
        this.socket = host.in(() -> {
            Socket bound = new Socket();
            try {
                bound.bind(new InetSocketAddress(
                        connection.plan.client().inet(connection.plan.family()), connection.port));
            } catch (IOException inUse) {
                bound.close();
                throw inUse;
            }
            return bound;
        });
        connection.sockets.add(socket);
    }

    @Override
    public void run() {
        try {
            open();
            connection.servedAt = history.now();
            exchangeAndClose();
            socket.close();
        } catch (ProtocolException e) {
            connection.corruption = Optional.of(e.getMessage());
        } catch (IOException e) {
            connection.timedOut = e instanceof SocketTimeoutException;
            connection.wasReset = e instanceof SocketException;
            connection.failure = Optional.of(e.toString());
        } finally {
            // Close the socket with a RST. If the connection has timed out, a normal close would make the kernel
            // retransmit for minutes.
            Connection.reset(socket);
            connection.clientEndedAt = history.now();
        }
    }

    private void open() throws IOException {
        Connection.Plan plan = connection.plan;
        int connectTimeoutMs = plan.isDenied()
                ? DENIED_TIMEOUT_MS
                : plan.service().has(Feature.SMALL_BACKLOG) ? LONG_TIMEOUT_MS : CONNECT_TIMEOUT_MS;
        // Combine the first messages into one TCP segment, to avoid a spurious reset. A server that uses SYN cookies
        // can validate only the client's first segment. If that segment were lost, a second one would get an RST.
        ByteArrayOutputStream firstSegment = new ByteArrayOutputStream();
        plan.opening().serverName().map(ClientHello::of).ifPresent(firstSegment::writeBytes);
        firstSegment.writeBytes(new byte[] {Server.OPEN, (byte) (connection.id >> 8), (byte) connection.id});
        boolean hasGreeting = plan.service().has(Feature.SERVER_SPEAKS_FIRST);
        boolean waitsForGreeting = hasGreeting
                && (plan.opening() == Opening.SILENT || !plan.service().has(Feature.SNI));
        socket.setTcpNoDelay(true);
        socket.setSoTimeout(plan.isDenied() ? DENIED_TIMEOUT_MS : LONG_TIMEOUT_MS);
        socket.connect(plan.vip(), connectTimeoutMs);
        if (waitsForGreeting) {
            expect(Server.GREETING);
        }
        socket.getOutputStream().write(firstSegment.toByteArray());
        if (hasGreeting && !waitsForGreeting) {
            expect(Server.GREETING);
        }
        int server = read();
        if (server != connection.server) {
            throw new ProtocolException("the first reply names the wrong server: " + server);
        }
    }

    private void exchangeAndClose() throws IOException {
        exchange();
        switch (connection.plan.kind()) {
            case CLIENT_RESETS -> socket.setSoLinger(true, 0);
            case SERVER_CLOSES -> letServerClose();
            case SERVER_RESETS -> awaitReset();
            case HALF_CLOSED -> download();
            case LONG, IDLE -> {
                keepOpen();
                if (connection.serverClosesFirst) {
                    letServerClose();
                } else {
                    shutDown();
                }
            }
            default -> shutDown();
        }
    }

    private void keepOpen() throws IOException {
        while (!connection.finishRequested) {
            // Pause by waiting for a read to time out. Unlike a sleep, a read notices a connection reset immediately.
            socket.setSoTimeout((int) PAUSE.toMillis());
            try {
                throw new ProtocolException("an unexpected byte, " + read());
            } catch (SocketTimeoutException expected) {
                socket.setSoTimeout(LONG_TIMEOUT_MS);
            }
            if (connection.plan.kind() == Kind.LONG) {
                exchange();
            }
        }
        exchange();
    }

    private void exchange() throws IOException {
        double startedAt = history.now();
        byte[] data = new byte[1 + random.nextInt(random.nextInt(8) == 0 ? 20_000 : 300)];
        random.nextBytes(data);
        socket.getOutputStream()
                .write(ByteBuffer.allocate(3 + data.length)
                        .put((byte) Server.ECHO)
                        .putShort((short) data.length)
                        .put(data)
                        .array());
        byte[] echo = socket.getInputStream().readNBytes(data.length);
        if (!Arrays.equals(echo, 0, echo.length, data, 0, echo.length)) {
            throw new ProtocolException("the echo differs from the data");
        }
        if (echo.length < data.length) {
            throw new EOFException("the server has closed");
        }
        connection.lastExchangeAt = startedAt;
    }

    private void shutDown() throws IOException {
        socket.shutdownOutput();
        expectEof();
    }

    private void letServerClose() throws IOException {
        socket.getOutputStream().write(Server.CLOSE);
        expectEof();
    }

    private void awaitReset() throws IOException {
        socket.getOutputStream().write(Server.RESET);
        try {
            expectEof();
        } catch (SocketException reset) {
            return;
        }
        throw new EOFException("expected an RST from the server, but got a FIN");
    }

    private void download() throws IOException {
        socket.shutdownOutput();
        int count = 0;
        for (int next = socket.getInputStream().read();
                next >= 0;
                next = socket.getInputStream().read()) {
            if (next != (count++ & 0xff)) {
                throw new ProtocolException("byte " + count + " after the FIN is wrong");
            }
        }
        if (!connection.finishRequested || count != connection.bytesAfterFin) {
            throw new EOFException("the download ended after " + count + " bytes");
        }
    }

    private int read() throws IOException {
        int next = socket.getInputStream().read();
        if (next < 0) {
            throw new EOFException("the server has closed");
        }
        return next;
    }

    private void expect(int expected) throws IOException {
        int next = read();
        if (next != expected) {
            throw new ProtocolException("expected byte " + expected + ", but got " + next);
        }
    }

    private void expectEof() throws IOException {
        if (socket.getInputStream().read() >= 0) {
            throw new ProtocolException("expected end of stream, but got data");
        }
    }
}
