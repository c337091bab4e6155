package io.weir.cli.demo;

import io.weir.cli.ExitCode;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.zip.CRC32C;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The demo's client. It prints the number of answers per server ({@code NAME COUNT}), or a download's progress. */
public final class DemoClient {

    /** Low enough for the demo to run on a host with two cores. */
    private static final int PARALLEL_CONNECTIONS = 8;

    private static final int TIMEOUT_MS = 5000;
    private static final int UDP_TIMEOUT_MS = 1000;
    private static final int UDP_ATTEMPTS = 4;

    /** Printed instead of a server's name when a connection is refused, as after {@code weir detach}. */
    static final String REFUSED = "refused";

    private final InetSocketAddress server;

    @Command(name = "demo-client", hidden = true)
    public static final class Arguments implements Callable<Integer> {
        @Parameters(description = "http, udp, all (both), or download")
        private String mode;

        @Option(names = "--address", required = true, split = ",")
        private List<String> addresses;

        @Option(names = "--port", required = true)
        private int port;

        @Option(names = "--count")
        private int count;

        @Option(names = "--bytes")
        private long bytes;

        @Option(names = "--bytes-per-second")
        private long bytesPerSecond;

        @Override
        public Integer call() throws IOException, InterruptedException {
            for (String address : addresses) {
                DemoClient client = new DemoClient(address, port);
                if (mode.matches("http|all")) {
                    client.http(count);
                }
                if (mode.matches("udp|all")) {
                    countReplies(count, client::udpRequest);
                }
                if (mode.equals("download")) {
                    client.download(bytes, bytesPerSecond, System.in);
                }
            }
            return ExitCode.DONE;
        }
    }

    DemoClient(String address, int port) {
        server = new InetSocketAddress(InetAddress.ofLiteral(address), port);
    }

    void http(int connections) throws IOException, InterruptedException {
        countReplies(connections, this::httpRequest);
    }

    /**
     * Downloads test data and verifies it. The download pauses halfway until {@code gate} reaches end of file, which
     * gives the demo time to restart Weir.
     */
    void download(long bytes, long bytesPerSecond, InputStream gate) throws IOException {
        CRC32C checksum = new CRC32C();
        long received = 0;
        try (Socket socket = new Socket()) {
            InputStream in = get(socket, "/download/" + bytes + "/" + bytesPerSecond);
            byte[] buffer = new byte[Payload.CHUNK_BYTES];
            long percent = 0;
            for (int count = in.read(buffer); count > 0; count = in.read(buffer)) {
                checksum.update(buffer, 0, count);
                received += count;
                if (received * 100 / bytes > percent) {
                    percent = received * 100 / bytes;
                    System.out.println(percent);
                    if (percent >= 50) {
                        gate.readAllBytes();
                    }
                }
            }
        }
        if (received != bytes || checksum.getValue() != Payload.checksum(bytes)) {
            throw new IOException("the download is damaged: " + received + " of " + bytes
                    + " bytes arrived, or the checksum is wrong");
        }
    }

    private String httpRequest() throws IOException {
        try (Socket socket = new Socket()) {
            return serverName(new String(get(socket, "/").readAllBytes(), StandardCharsets.US_ASCII));
        } catch (ConnectException e) {
            return REFUSED;
        }
    }

    private String udpRequest() throws IOException {
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(server);
            socket.setSoTimeout(UDP_TIMEOUT_MS);
            byte[] buffer = new byte[2048];
            for (int attempt = 1; ; attempt++) {
                socket.send(new DatagramPacket(new byte[] {'?'}, 1));
                DatagramPacket reply = new DatagramPacket(buffer, buffer.length);
                try {
                    socket.receive(reply);
                    return serverName(new String(buffer, 0, reply.getLength(), StandardCharsets.US_ASCII));
                } catch (SocketTimeoutException e) {
                    if (attempt == UDP_ATTEMPTS) {
                        throw new IOException("no reply to " + UDP_ATTEMPTS + " datagrams", e);
                    }
                }
            }
        }
    }

    /**
     * Extracts the server's name from its answer, and verifies that the server saw the VIP as the source (full NAT).
     */
    private String serverName(String reply) throws IOException {
        String[] parts = reply.strip().split(" ");
        String vip = server.getAddress().getHostAddress();
        if (parts.length != 3 || !parts[1].equals(vip)) {
            throw new IOException("the server replied '" + reply.strip() + "', but the VIP is " + vip);
        }
        return parts[0];
    }

    private InputStream get(Socket socket, String path) throws IOException {
        socket.connect(server, TIMEOUT_MS);
        socket.setSoTimeout(TIMEOUT_MS);
        String request = "GET " + path + " HTTP/1.1\r\nHost: demo\r\n\r\n";
        socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
        InputStream in = new BufferedInputStream(socket.getInputStream());
        int lineEnds = 0;
        while (lineEnds < 2) {
            int next = in.read();
            if (next < 0) {
                throw new IOException("the server closed the connection without a response");
            }
            if (next != '\r') {
                lineEnds = next == '\n' ? lineEnds + 1 : 0;
            }
        }
        return in;
    }

    private static void countReplies(int times, Callable<String> request) throws IOException, InterruptedException {
        Map<String, Integer> counts = new TreeMap<>();
        try (ExecutorService threads = Executors.newFixedThreadPool(PARALLEL_CONNECTIONS)) {
            for (Future<String> reply : threads.invokeAll(Collections.nCopies(times, request))) {
                counts.merge(reply.get(), 1, Integer::sum);
            }
        } catch (ExecutionException e) {
            Throwable cause = e.getCause();
            throw new IOException(cause == null ? "a connection failed" : String.valueOf(cause.getMessage()), e);
        }
        counts.forEach((name, count) -> System.out.println(name + " " + count));
    }
}
