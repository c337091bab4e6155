package io.weir.lab;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/** An HTTP download that reads only as many bytes as the test allows. The rest waits in the socket buffers. */
final class Download {

    private final SocketChannel channel;
    private final Thread reader;
    private final CRC32C checksum = new CRC32C();
    private final StringBuffer headers = new StringBuffer();
    private final List<Exception> failures = new ArrayList<>();
    private long allowedBytes;
    private long receivedBytes;

    private Download(SocketChannel channel) {
        this.channel = channel;
        this.reader = Thread.ofPlatform().daemon().start(this::read);
    }

    static Download start(Host client, String url) {
        URI uri = URI.create(url);
        SocketChannel channel = client.lab().autoClose(client.in(SocketChannel::open));
        try {
            channel.socket().connect(new InetSocketAddress(uri.getHost(), uri.getPort()), (int)
                    Await.DEFAULT_TIMEOUT.toMillis());
            // An HTTP/1.0 response ends when the server closes the connection.
            channel.write(US_ASCII.encode("GET " + uri.getPath() + " HTTP/1.0\r\n\r\n"));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
        Download download = new Download(channel);
        client.lab().<AutoCloseable>autoClose(download.reader::interrupt);
        return download;
    }

    /** Lets the download read this many more bytes. Returns without waiting for them. */
    synchronized void allow(long bytes) {
        allowedBytes += bytes;
        notifyAll();
    }

    /** Waits until the download has reached the limit set by {@link #allow}. */
    void awaitLimitReached() {
        Await.until("the download continues", () -> {
            synchronized (this) {
                assertThat(failures).isEmpty();
                return receivedBytes >= allowedBytes;
            }
        });
    }

    /** Returns the name of the backend that serves this download, from the X-Server header. */
    String server() {
        return headers.toString()
                .lines()
                .filter(line -> line.startsWith("X-Server: "))
                .map(line -> line.substring("X-Server: ".length()).strip())
                .findFirst()
                .orElseThrow();
    }

    boolean isRunning() {
        return reader.isAlive();
    }

    /** Downloads the rest of the file, and checks that its size and checksum match {@code asset}. */
    void finish(Nginx.Asset asset) throws InterruptedException {
        allow(Long.MAX_VALUE / 2);
        assertThat(reader.join(Await.DEFAULT_TIMEOUT))
                .as("the download has ended")
                .isTrue();
        assertThat(failures).isEmpty();
        assertThat(receivedBytes).isEqualTo(asset.bytes());
        assertThat(checksum.getValue()).as("checksum").isEqualTo(asset.checksum());
    }

    private void read() {
        ByteBuffer buffer = ByteBuffer.allocateDirect(1 << 18);
        try (channel) {
            while (headers.indexOf("\r\n\r\n") < 0
                    && channel.read(buffer.clear().limit(1)) > 0) {
                headers.append((char) buffer.get(0));
            }
            while (channel.read(buffer.clear().limit(awaitQuota(buffer.capacity()))) > 0) {
                checksum.update(buffer.flip());
                synchronized (this) {
                    receivedBytes += buffer.limit();
                }
            }
        } catch (IOException | InterruptedException failed) {
            synchronized (this) {
                failures.add(failed);
            }
        }
    }

    private synchronized int awaitQuota(int maxBytes) throws InterruptedException {
        while (receivedBytes >= allowedBytes) {
            wait();
        }
        return (int) Math.min(maxBytes, allowedBytes - receivedBytes);
    }
}
