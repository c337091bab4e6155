package io.weir.cli.demo;

import io.weir.model.Interrupts;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * A server of the demo. It answers HTTP and UDP on one port, over IPv4 and IPv6, with its name and the client's
 * address. {@code GET /download/BYTES/BYTES_PER_SECOND} sends a {@link Payload} of that size and rate.
 */
@Command(name = "demo-server", hidden = true)
public final class DemoServer implements Callable<Integer> {

    static final String READY = "ready";

    @Option(names = "--name", required = true)
    private String name;

    @Option(names = "--port", required = true)
    private int port;

    @Override
    public Integer call() throws IOException {
        try (ServerSocket listener = new ServerSocket();
                DatagramChannel datagrams = DatagramChannel.open()) {
            listener.bind(new InetSocketAddress(port), 1024);
            datagrams.bind(new InetSocketAddress(port));
            Thread.ofVirtual().start(() -> serveUdp(datagrams));
            System.out.println(READY);
            while (true) {
                Socket connection = listener.accept();
                Thread.ofVirtual().start(() -> serveHttp(connection));
            }
        }
    }

    private void serveUdp(DatagramChannel datagrams) {
        ByteBuffer request = ByteBuffer.allocate(2048);
        try {
            while (true) {
                SocketAddress client = datagrams.receive(request.clear());
                datagrams.send(ByteBuffer.wrap(replyBody((InetSocketAddress) client)), client);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void serveHttp(Socket connection) {
        try (connection) {
            BufferedReader request =
                    new BufferedReader(new InputStreamReader(connection.getInputStream(), StandardCharsets.US_ASCII));
            String[] path = requestPath(request).split("/");
            OutputStream out = connection.getOutputStream();
            if (path.length == 4 && path[1].equals("download")) {
                download(out, Long.parseLong(path[2]), Long.parseLong(path[3]));
            } else {
                byte[] body = replyBody((InetSocketAddress) connection.getRemoteSocketAddress());
                out.write(httpHeader(body.length));
                out.write(body);
            }
        } catch (SocketException clientLeft) {
            // Not an error: the client may close the connection at any time.
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns the HTTP request's path. Also reads all headers, because closing a socket with unread data sends an RST.
     */
    private static String requestPath(BufferedReader request) throws IOException {
        String requestLine = request.readLine();
        String line = requestLine;
        while (line != null && !line.isEmpty()) {
            line = request.readLine();
        }
        return requestLine == null ? "/" : requestLine.split(" ")[1];
    }

    private static void download(OutputStream out, long bytes, long bytesPerSecond) throws IOException {
        out.write(httpHeader(bytes));
        long start = System.nanoTime();
        for (long sent = 0; sent < bytes; sent += Payload.CHUNK_BYTES) {
            Duration due = Duration.ofNanos(sent * 1_000_000_000L / bytesPerSecond);
            Interrupts.await(() -> Thread.sleep(due.minusNanos(System.nanoTime() - start))); // no wait if overdue
            out.write(Payload.chunkAt(sent));
        }
    }

    private byte[] replyBody(InetSocketAddress client) {
        String address = client.getAddress().getHostAddress();
        return (name + " " + address + " " + client.getPort() + "\n").getBytes(StandardCharsets.US_ASCII);
    }

    private static byte[] httpHeader(long length) {
        return ("HTTP/1.1 200 OK\r\nContent-Length: " + length + "\r\nConnection: close\r\n\r\n")
                .getBytes(StandardCharsets.US_ASCII);
    }
}
