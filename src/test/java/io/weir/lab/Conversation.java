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
abstract sealed class Conversation implements AutoCloseable {

    private static final int TIMEOUT_MS = 10_000;
    private static final InetAddress ANY = new InetSocketAddress(0).getAddress();

    /** Opens a TCP connection, and lets the kernel choose the source address. */
    static Conversation tcp(Host from, String to, int port) throws IOException {
        return tcp(from, ANY, to, port, TIMEOUT_MS);
    }

    static Conversation tcp(Host from, InetAddress local, String to, int port, int timeoutMs) throws IOException {
        return tcp(from, new InetSocketAddress(local, 0), to, port, timeoutMs);
    }

    /** Opens a TCP connection from {@code local}. A wildcard address or port 0 lets the kernel choose. */
    static Conversation tcp(Host from, InetSocketAddress local, String to, int port, int timeoutMs) throws IOException {
        SocketChannel channel = from.in(SocketChannel::open);
        try {
            if (!local.getAddress().isAnyLocalAddress() || local.getPort() != 0) {
                channel.setOption(StandardSocketOptions.SO_REUSEADDR, true);
                channel.bind(local);
            }
            channel.socket().connect(new InetSocketAddress(InetAddress.ofLiteral(to), port), timeoutMs);
            channel.socket().setSoTimeout(TIMEOUT_MS);
            channel.socket().setTcpNoDelay(true);
            return new Tcp(channel);
        } catch (IOException failed) {
            channel.close();
            throw failed;
        }
    }

    static Conversation udp(Host from, String to, int port) throws IOException {
        return udp(from, ANY, to, port);
    }

    static Conversation udp(Host from, InetAddress local, String to, int port) throws IOException {
        return udp(from, new InetSocketAddress(local, 0), to, port);
    }

    /** Opens a UDP socket at {@code local}. A wildcard address or port 0 lets the kernel choose. */
    static Conversation udp(Host from, InetSocketAddress local, String to, int port) throws IOException {
        DatagramChannel channel = from.in(DatagramChannel::open);
        if (!local.getAddress().isAnyLocalAddress() || local.getPort() != 0) {
            channel.bind(local);
        }
        channel.connect(new InetSocketAddress(InetAddress.ofLiteral(to), port));
        return new Udp(channel);
    }

    /** Sends a new request, and returns the name of the server that answered. */
    String ask() throws IOException {
        return ask(newQuestion());
    }

    /** Sends a request, checks that the server saw the client's own address, and returns the server's name. */
    String ask(String question) throws IOException {
        Seen seen = seen(question);
        if (!seen.client().equals(local())) {
            throw new AssertionError("the client is " + local() + ", but the server reported " + seen);
        }
        return seen.server();
    }

    /** The server's name, and the client address that the server sees. */
    record Seen(String server, InetSocketAddress client) {

        String address() {
            return IpAddress.of(client.getAddress()).toString();
        }
    }

    /** Sends a new request. Returns the server's name and the source address that the server saw, after any NAT. */
    Seen seen() throws IOException {
        return seen(newQuestion());
    }

    Seen seen(String question) throws IOException {
        String[] answer = exchange(question).split(" ", 4);
        if (answer.length != 4 || !answer[3].equals(question)) {
            throw new AssertionError("sent " + question + ", received " + String.join(" ", answer));
        }
        return new Seen(
                answer[0], new InetSocketAddress(InetAddress.ofLiteral(answer[1]), Integer.parseInt(answer[2])));
    }

    private static String newQuestion() {
        return Long.toString(ThreadLocalRandom.current().nextLong() >>> 1, 36);
    }

    abstract InetSocketAddress local() throws IOException;

    abstract String exchange(String question) throws IOException;

    @Override
    public abstract void close();

    static final class Tcp extends Conversation {

        private final SocketChannel channel;
        private final BufferedReader answers;

        Tcp(SocketChannel channel) throws IOException {
            this.channel = channel;
            this.answers = new BufferedReader(
                    new InputStreamReader(channel.socket().getInputStream(), StandardCharsets.US_ASCII), 256);
        }

        @Override
        InetSocketAddress local() throws IOException {
            return (InetSocketAddress) channel.getLocalAddress();
        }

        @Override
        String exchange(String question) throws IOException {
            channel.socket().getOutputStream().write((question + "\n").getBytes(StandardCharsets.US_ASCII));
            return receive();
        }

        /** Reads the server's next line. */
        String receive() throws IOException {
            String answer = answers.readLine();
            if (answer == null) {
                throw new IOException("the server closed without an answer");
            }
            return answer;
        }

        @Override
        public void close() {
            closeQuietly(channel);
        }
    }

    private static final class Udp extends Conversation {

        private static final int TRY_MS = 1000;
        private static final int TRIES = 8;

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
        String exchange(String question) throws IOException {
            byte[] buffer = new byte[65_536];
            channel.socket().setSoTimeout(TRY_MS);
            for (int attempt = 0; attempt < TRIES; attempt++) {
                byte[] bytes = question.getBytes(StandardCharsets.US_ASCII);
                channel.socket().send(new java.net.DatagramPacket(bytes, bytes.length));
                try {
                    String answer;
                    do {
                        var packet = new java.net.DatagramPacket(buffer, buffer.length);
                        channel.socket().receive(packet);
                        answer = new String(buffer, 0, packet.getLength(), StandardCharsets.US_ASCII);
                    } while (!answer.endsWith(" " + question));
                    return answer;
                } catch (SocketTimeoutException lost) {
                    // The answer timed out, so send the request again.
                }
            }
            throw new IOException("no answer to " + TRIES + " datagrams");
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
