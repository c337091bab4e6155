package io.weir.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class DemoTrafficTest {

    private static final int CHUNKS = 4;

    @Test
    void the_demo_client_accepts_an_intact_download() throws Exception {
        assertThat(downloadError(chunk -> chunk)).isEmpty();
    }

    @Test
    void the_demo_client_reports_a_download_with_one_wrong_byte_as_damaged() throws Exception {
        assertThat(downloadError(chunk -> {
                    byte[] corrupted = chunk.clone();
                    corrupted[17]++;
                    return corrupted;
                }))
                .contains("damaged");
    }

    @Test
    void the_demo_client_reports_a_truncated_download_as_damaged() throws Exception {
        assertThat(downloadError(chunk -> new byte[0])).contains("damaged: 0 of");
    }

    @Test
    void the_demo_client_fails_if_the_response_body_contains_the_wrong_VIP() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Thread serverThread = serveOnce(
                    server,
                    out -> out.write("HTTP/1.1 200 OK\r\n\r\nweb-1 10.9.9.9 1\n".getBytes(StandardCharsets.US_ASCII)));
            assertThatThrownBy(() -> client(server).http(1))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("the server replied 'web-1 10.9.9.9 1', but the VIP is 127.0.0.1");
            serverThread.join();
        }
    }

    /** Runs a download whose data is altered by {@code change}. Returns the error that the client reports, if any. */
    private static String downloadError(java.util.function.UnaryOperator<byte[]> change) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Thread serverThread = serveOnce(server, out -> {
                out.write("HTTP/1.1 200 OK\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
                for (int i = 0; i < CHUNKS; i++) {
                    out.write(change.apply(Payload.chunkAt((long) i * Payload.CHUNK_BYTES)));
                }
            });
            try {
                client(server).download((long) CHUNKS * Payload.CHUNK_BYTES, 1 << 30, InputStream.nullInputStream());
                return "";
            } catch (IOException e) {
                return e.getMessage();
            } finally {
                serverThread.join();
            }
        }
    }

    private static DemoClient client(ServerSocket server) {
        return new DemoClient(server.getInetAddress().getHostAddress(), server.getLocalPort());
    }

    private interface ResponseWriter {
        void writeTo(OutputStream out) throws IOException;
    }

    private static Thread serveOnce(ServerSocket server, ResponseWriter response) {
        return Thread.ofVirtual().start(() -> {
            try (Socket connection = server.accept()) {
                BufferedReader request = new BufferedReader(
                        new InputStreamReader(connection.getInputStream(), StandardCharsets.US_ASCII));
                while (!request.readLine().isEmpty()) {
                    continue; // read the whole request, because closing with unread bytes sends an RST
                }
                response.writeTo(connection.getOutputStream());
            } catch (IOException e) {
                throw new java.io.UncheckedIOException(e);
            }
        });
    }
}
