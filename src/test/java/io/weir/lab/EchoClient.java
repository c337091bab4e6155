package io.weir.lab;

import io.weir.model.IpAddress;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A client's TCP connection or UDP socket to a {@link Backend}. Every answer must contain the client's address and echo
 * the request.
 */
abstract sealed class EchoClient implements AutoCloseable {

    private static final int TIMEOUT_MS = 10_000;
    private static final InetAddress ANY = new InetSocketAddress(0).getAddress();

    /** Opens a TCP connection, and lets the kernel choose the source address. */
    static EchoClient tcp(Host host, String destination, int port) throws IOException {
        return tcp(host, ANY, destination, port, TIMEOUT_MS);
    }

    static EchoClient tcp(Host host, InetAddress local, String destination, int port, int timeoutMs)
            throws IOException {
        return tcp(host, new InetSocketAddress(local, 0), destination, port, timeoutMs);
    }

    /** Opens a TCP connection from {@code local}. A wildcard address or port 0 lets the kernel choose. */
    static EchoClient tcp(Host host, InetSocketAddress local, String destination, int port, int timeoutMs)
            throws IOException {
        SocketChannel channel = host.in(SocketChannel::open);
        try {
            if (!local.getAddress().isAnyLocalAddress() || local.getPort() != 0) {
                channel.setOption(StandardSocketOptions.SO_REUSEADDR, true);
                channel.bind(local);
            }
            channel.socket().connect(new InetSocketAddress(InetAddress.ofLiteral(destination), port), timeoutMs);
            channel.socket().setSoTimeout(TIMEOUT_MS);
            channel.socket().setTcpNoDelay(true);
            return new Tcp(channel);
        } catch (IOException failed) {
            channel.close();
            throw failed;
        }
    }

    static EchoClient udp(Host host, String destination, int port) throws IOException {
        return udp(host, ANY, destination, port);
    }

    static EchoClient udp(Host host, InetAddress local, String destination, int port) throws IOException {
        return udp(host, new InetSocketAddress(local, 0), destination, port);
    }

    /** Opens a UDP socket at {@code local}. A wildcard address or port 0 lets the kernel choose. */
    static EchoClient udp(Host host, InetSocketAddress local, String destination, int port) throws IOException {
        DatagramChannel channel = host.in(DatagramChannel::open);
        if (!local.getAddress().isAnyLocalAddress() || local.getPort() != 0) {
            channel.bind(local);
        }
        channel.connect(new InetSocketAddress(InetAddress.ofLiteral(destination), port));
        return new Udp(channel);
    }

    /** Sends a new request, and returns the name of the server that answered. */
    String request() throws IOException {
        return request(randomPayload());
    }

    /** Sends a request, checks that the server saw the client's own address, and returns the server's name. */
    String request(String payload) throws IOException {
        EchoReply reply = requestDetails(payload);
        if (!reply.client().equals(local())) {
            throw new AssertionError("the client is " + local() + ", but the server reported " + reply);
        }
        return reply.server();
    }

    /** The server's name, and the client address that the server sees. */
    record EchoReply(String server, InetSocketAddress client) {

        String address() {
            return IpAddress.of(client.getAddress()).toString();
        }
    }

    /** Sends a new request. Returns the server's name and the source address that the server saw, after any NAT. */
    EchoReply requestDetails() throws IOException {
        return requestDetails(randomPayload());
    }

    EchoReply requestDetails(String payload) throws IOException {
        String[] fields = exchange(payload).split(" ", 4);
        if (fields.length != 4 || !fields[3].equals(payload)) {
            throw new AssertionError("sent " + payload + ", received " + String.join(" ", fields));
        }
        return new EchoReply(
                fields[0], new InetSocketAddress(InetAddress.ofLiteral(fields[1]), Integer.parseInt(fields[2])));
    }

    private static String randomPayload() {
        return Long.toString(ThreadLocalRandom.current().nextLong() >>> 1, 36);
    }

    abstract InetSocketAddress local() throws IOException;

    abstract String exchange(String payload) throws IOException;

    @Override
    public abstract void close();

    static final class Tcp extends EchoClient {

        private final SocketChannel channel;
        private final BufferedReader reader;

        Tcp(SocketChannel channel) throws IOException {
            this.channel = channel;
            this.reader = new BufferedReader(
                    new InputStreamReader(channel.socket().getInputStream(), StandardCharsets.US_ASCII), 256);
        }

        @Override
        InetSocketAddress local() throws IOException {
            return (InetSocketAddress) channel.getLocalAddress();
        }

        @Override
        String exchange(String payload) throws IOException {
            channel.socket().getOutputStream().write((payload + "\n").getBytes(StandardCharsets.US_ASCII));
            return receive();
        }

        /** Reads the server's next line. */
        String receive() throws IOException {
            String response = reader.readLine();
            if (response == null) {
                throw new IOException("the server closed without an answer");
            }
            return response;
        }

        @Override
        public void close() {
            closeQuietly(channel);
        }
    }

    private static final class Udp extends EchoClient {

        private static final int ATTEMPT_TIMEOUT_MS = 1000;
        private static final int MAX_ATTEMPTS = 8;

        private final DatagramChannel channel;

        Udp(DatagramChannel channel) {
            this.channel = channel;
        }

        @Override
        InetSocketAddress local() throws IOException {
            return (InetSocketAddress) channel.getLocalAddress();
        }

        /**
         * Sends a UDP request and returns its answer. Retries after a timeout, and ignores answers to earlier requests.
         */
        @Override
        String exchange(String payload) throws IOException {
            byte[] buffer = new byte[65_536];
            channel.socket().setSoTimeout(ATTEMPT_TIMEOUT_MS);
            for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
                byte[] bytes = payload.getBytes(StandardCharsets.US_ASCII);
                channel.socket().send(new java.net.DatagramPacket(bytes, bytes.length));
                try {
                    String response;
                    do {
                        var packet = new java.net.DatagramPacket(buffer, buffer.length);
                        channel.socket().receive(packet);
                        response = new String(buffer, 0, packet.getLength(), StandardCharsets.US_ASCII);
                    } while (!response.endsWith(" " + payload));
                    return response;
                } catch (SocketTimeoutException e) {
                    // The answer timed out, so send the request again.
                }
            }
            throw new IOException("no answer to " + MAX_ATTEMPTS + " datagrams");
        }

        @Override
        public void close() {
            closeQuietly(channel);
        }
    }

    private static void closeQuietly(AutoCloseable channel) {
        try {
            channel.close();
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        } catch (Exception unexpected) {
            throw new IllegalStateException(unexpected);
        }
    }
}
