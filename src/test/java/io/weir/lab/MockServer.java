// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.weir.model.CheckOptions.Payload;
import io.weir.model.HealthCheck;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/**
 * A mock server that listens on one port for TCP and UDP. It answers a {@link ListenerProbe} with its own name and the
 * client address that it saw. It also answers health checks.
 */
final class MockServer implements AutoCloseable {

    /**
     * The HTTP header in which the mock server identifies itself. The value is the server's name and the request's
     * source address. If the request had a PROXY header, the PROXY version and client address follow.
     */
    static final String SERVER_HEADER = "X-Server: ";

    private static final String PROXY_V2 = "\r\n\r\n\0\r\nQUIT\n";
    private static final String LDAP_SUCCESS = fromHex("300c02010161070a010004000400");
    private static final String MYSQL_GREETING = "\nmock-5.7\0" + "\1".repeat(12) + "\0" + "\2".repeat(31);

    /** The health checks that a mock server supports, and whether it reports itself as healthy. */
    record Checks(List<HealthCheck> expected, boolean passes, Supplier<SSLContext> tls) {

        static Checks plain(boolean passes) {
            return new Checks(List.of(), passes, () -> {
                throw new IllegalStateException("this server has no certificate");
            });
        }
    }

    /**
     * A message that the server sends during a health check. If {@code followsRequest} is set, the server first waits
     * for a request.
     */
    private record Reply(boolean followsRequest, String text) {}

    /**
     * A received request. {@code proxyHeader} holds the version and the client address from the PROXY header. It is empty if
     * there was no PROXY header.
     */
    private record Request(String proxyHeader, String text) {}

    private final String name;
    private final Checks checks;
    private final List<Reply> checkReplies;
    private final ServerSocket tcp;
    private final DatagramSocket udp;
    private final Set<String> httpChecks = ConcurrentHashMap.newKeySet();

    MockServer(Host host, InetSocketAddress address, String name, Checks checks) {
        this.name = name;
        this.checks = checks;
        this.checkReplies = checks.expected().stream()
                .map(MockServer::repliesFor)
                .filter(replies -> !replies.isEmpty())
                .findFirst()
                .orElse(List.of());
        this.tcp = host.lab().autoClose(host.in(() -> new ServerSocket(address.getPort(), 256, address.getAddress())));
        this.udp = host.lab().autoClose(host.in(() -> new DatagramSocket(address)));
        loopInBackground(() -> {
            Socket socket = tcp.accept();
            return Thread.ofVirtual().start(() -> serve(socket));
        });
        loopInBackground(() -> {
            DatagramPacket packet = new DatagramPacket(new byte[2048], 2048);
            udp.receive(packet);
            packet.setData(response(packet.getAddress(), "").getBytes(ISO_8859_1));
            udp.send(packet);
            return packet;
        });
    }

    private static void loopInBackground(Callable<?> step) {
        Thread.ofVirtual().start(() -> {
            try {
                while (true) {
                    step.call();
                }
            } catch (Exception closed) {
                // The socket has been closed.
            }
        });
    }

    /** Returns the method, path and PROXY protocol version of each HTTP health check received so far. */
    Set<String> httpChecks() {
        return Set.copyOf(httpChecks);
    }

    private String response(InetAddress source, String proxyHeader) {
        return "HTTP/1.0 200 OK\r\n" + SERVER_HEADER + name + " " + source.getHostAddress() + " " + proxyHeader
                + "\r\nContent-Length: 0\r\n\r\n";
    }

    private void serve(Socket socket) {
        try (socket) {
            boolean usesTls = checks.expected().stream().anyMatch(check -> check.type() == HealthCheck.Type.TLS);
            List<Reply> remainingReplies = usesTls ? checkReplies : sendBanner(socket);
            Request request = readRequest(socket);
            if (request.text().contains(ListenerProbe.MARKER)) {
                write(socket, response(socket.getInetAddress(), request.proxyHeader()));
                socket.getInputStream().readAllBytes();
            } else if (request.text().matches("(?s)\26.{8}\3\0.*")) {
                // Reject HAProxy's SSLv3 health check with a TLS alert, as a real server would.
                write(socket, fromHex("15030000020228"));
            } else if (request.text().startsWith("\26")) {
                var hello = new ByteArrayInputStream(request.text().getBytes(ISO_8859_1));
                try (Socket tlsSocket = checks.tls().get().getSocketFactory().createSocket(socket, hello, true)) {
                    remainingReplies = sendBanner(tlsSocket);
                    answerHealthCheck(tlsSocket, new Request(request.proxyHeader(), read(tlsSocket)), remainingReplies);
                }
            } else {
                answerHealthCheck(socket, request, remainingReplies);
            }
        } catch (IOException e) {
            // Ignore the error. A health checker closes or resets its connection as soon as it has the answer.
        }
    }

    /**
     * Sends the messages that precede the client's first request, such as a banner. Returns the messages that are still
     * to be sent.
     */
    private List<Reply> sendBanner(Socket socket) throws IOException {
        for (Reply reply : checkReplies.stream()
                .takeWhile(message -> !message.followsRequest())
                .toList()) {
            write(socket, reply.text());
        }
        return checkReplies.stream()
                .dropWhile(message -> !message.followsRequest())
                .toList();
    }

    private void answerHealthCheck(Socket socket, Request request, List<Reply> replies) throws IOException {
        boolean isHttpRequest = request.text().matches("(?s)\\w+ \\S+ HTTP/1.*");
        // Use the request to tell which kind of check this is. Two proxies can check the same port, one with HTTP and
        // one with send/expect steps.
        boolean isHttpCheck = isHttpRequest && checks.expected().stream().anyMatch(MockServer::isHttp);
        if (!replies.isEmpty() && !isHttpCheck) {
            for (int i = 0; i < replies.size(); i++) {
                if (i > 0 && replies.get(i).followsRequest()) {
                    read(socket);
                }
                write(socket, replies.get(i).text());
            }
            socket.getInputStream().readAllBytes();
        } else if (isHttpRequest) {
            String[] fields = request.text().split(" ");
            String version = request.proxyHeader().isEmpty()
                    ? ""
                    : "+" + request.proxyHeader().substring(0, 2);
            httpChecks.add(fields[0] + " " + fields[1] + version);
            write(socket, httpResponse(fields[1]));
        } else if (request.text().contains("PING")) {
            write(socket, checks.passes() ? "+PONG\r\n" : "-ERR\r\n");
            socket.getInputStream().readAllBytes();
        }
    }

    private String httpResponse(String path) {
        Optional<HealthCheck> check = checks.expected().stream()
                .filter(candidate -> isHttp(candidate) && candidate.path().equals(path))
                .findFirst();
        int status =
                check.map(candidate -> candidate.expectedCodes().getFirst()).orElse(200);
        String body = check.flatMap(candidate -> stepReplies(candidate).findFirst())
                .map(Reply::text)
                .orElse("");
        return "HTTP/1.0 %d X\r\nContent-Length: %d\r\n\r\n%s"
                .formatted(checks.passes() ? status : 503, body.length(), body);
    }

    private static boolean isHttp(HealthCheck check) {
        return check.type() == HealthCheck.Type.HTTP || check.type() == HealthCheck.Type.HTTPS;
    }

    private static List<Reply> repliesFor(HealthCheck check) {
        return switch (check.type()) {
            case SMTP ->
                List.of(
                        new Reply(false, "220 mock\r\n"),
                        new Reply(true, "250 mock\r\n"),
                        new Reply(true, "221 mock\r\n"));
            case POSTGRES -> List.of(new Reply(true, fromHex("520000000800000003")));
            case MYSQL ->
                List.of(
                        new Reply(false, (char) MYSQL_GREETING.length() + "\0\0\0" + MYSQL_GREETING),
                        new Reply(true, fromHex("0700000200000002000000")));
            default -> isHttp(check) ? List.of() : stepReplies(check).toList();
        };
    }

    /**
     * Builds one reply for each "expect" step of a health check.
     *
     * <p>Steps that only send data get no read() of their own, because TCP may merge their data with the next step's.
     */
    private static Stream<Reply> stepReplies(HealthCheck check) {
        return check.options().steps().stream()
                .filter(step -> step.expect().isPresent())
                .map(step -> new Reply(
                        step.send().isPresent(), matchingReply(step.expect().orElseThrow())));
    }

    /**
     * Returns a reply that satisfies a health check. If the check expects a regular expression, the reply is only a
     * guess: the expression's first alternative, without regex operators.
     */
    private static String matchingReply(Payload expected) {
        String text = new String(expected.bytes(), ISO_8859_1);
        if (expected.form() == Payload.Form.REGEX) {
            return text.replaceAll("\\|[^)]*|(?<!\\\\)[()^$*+?]", "").replace("\\", "");
        }
        return text.equals(fromHex("0a0100")) ? LDAP_SUCCESS : text;
    }

    private static Request readRequest(Socket socket) throws IOException {
        String text = read(socket);
        String proxyHeader = "";
        if (text.startsWith("PROXY ")) {
            int end = text.indexOf("\r\n");
            String[] fields = text.substring(0, end).split(" ");
            proxyHeader = "v1 "
                    + (fields.length > 2 ? InetAddress.ofLiteral(fields[2]).getHostAddress() : "-");
            text = text.substring(end + 2);
        } else if (text.startsWith(PROXY_V2)) {
            int length = text.charAt(14) << 8 | text.charAt(15);
            String source = text.substring(16, length == 0 ? 16 : text.charAt(13) >> 4 == 1 ? 20 : 32);
            proxyHeader = "v2 "
                    + (source.isEmpty()
                            ? "-"
                            : InetAddress.getByAddress(source.getBytes(ISO_8859_1))
                                    .getHostAddress());
            text = text.substring(16 + length);
        }
        return new Request(proxyHeader, text.isEmpty() ? read(socket) : text);
    }

    private static String read(Socket socket) throws IOException {
        byte[] bytes = new byte[8192];
        int length = socket.getInputStream().read(bytes);
        if (length < 0) {
            throw new EOFException();
        }
        return new String(bytes, 0, length, ISO_8859_1);
    }

    private static void write(Socket socket, String text) throws IOException {
        socket.getOutputStream().write(text.getBytes(ISO_8859_1));
    }

    private static String fromHex(String hex) {
        return new String(HexFormat.of().parseHex(hex), ISO_8859_1);
    }

    /** Closes the sockets, so that new connections and datagrams are refused. */
    @Override
    public void close() {
        udp.close();
        try {
            tcp.close();
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
