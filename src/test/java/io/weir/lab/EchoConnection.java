package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.concurrent.FutureTask;

/** A client's connection to a {@link NamedEchoServer} behind an SNI route. */
record EchoConnection(Socket socket) implements AutoCloseable {

    private static final int TIMEOUT_MS = (int) Await.DEFAULT_TIMEOUT.toMillis();
    private static final int BLOCK_BYTES = 1 << 16;
    private static final int BLOCKS_PER_MEGABYTE = (1 << 20) / BLOCK_BYTES;
    private static final byte[] RANDOM_POOL = new byte[(1 << 20) + BLOCK_BYTES];

    static {
        new SplittableRandom(1).nextBytes(RANDOM_POOL);
    }

    /** A ClientHello with the given number of padding bytes before the server name. */
    static byte[] clientHello(String name, int paddingBytes) {
        ByteBuffer out = ByteBuffer.allocate(65 + paddingBytes + name.length());
        out.put(new byte[] {22, 3, 1}).putShort((short) (out.remaining() - 2));
        out.putInt(1 << 24 | out.remaining() - 4).putShort((short) 0x0303).put(new byte[32]);
        out.put(new byte[] {0, 0, 2, 0x13, 1, 1, 0}).putShort((short) (out.remaining() - 2));
        out.putInt(21 << 16 | paddingBytes).put(new byte[paddingBytes]);
        out.putInt(name.length() + 5).putShort((short) (name.length() + 3));
        out.put((byte) 0).putShort((short) name.length());
        return out.put(name.getBytes(StandardCharsets.US_ASCII)).array();
    }

    static EchoConnection open(Host client, String vip, int port) throws IOException {
        return open(client, 0, vip, port);
    }

    static EchoConnection open(Host client, int localPort, String vip, int port) throws IOException {
        Socket socket = client.in(() -> {
            Socket created = new Socket();
            created.setReuseAddress(localPort != 0);
            created.bind(new InetSocketAddress(localPort));
            return created;
        });
        socket.connect(new InetSocketAddress(vip, port), TIMEOUT_MS);
        socket.setSoTimeout(TIMEOUT_MS);
        return new EchoConnection(socket);
    }

    /** Connects, sends {@code firstBytes}, and returns the name of the server that answers. */
    static String respondingServer(Host client, String vip, int port, byte[] firstBytes) throws IOException {
        try (EchoConnection connection = open(client, vip, port)) {
            return connection.sendAndReadName(firstBytes);
        }
    }

    String sendAndReadName(byte[] firstBytes) throws IOException {
        send(firstBytes);
        return readServerName(firstBytes);
    }

    void send(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
    }

    /** Reads the server's name, and checks that the server then echoes the sent bytes. */
    String readServerName(byte[] sent) throws IOException {
        StringBuilder name = new StringBuilder();
        for (int next; (next = socket.getInputStream().read()) != '\n'; ) {
            if (next < 0) {
                throw new EOFException("after '" + name + "'");
            }
            name.append((char) next);
        }
        expect(sent);
        return name.toString();
    }

    void expect(byte[] bytes) throws IOException {
        assertThat(socket.getInputStream().readNBytes(bytes.length)).isEqualTo(bytes);
    }

    /** Checks that the connection still works. */
    void exchange() throws IOException {
        byte[] bytes = new byte[100];
        new SplittableRandom().nextBytes(bytes);
        send(bytes);
        expect(bytes);
    }

    /** Sends bulk data while reading the server's echo, and verifies every byte. */
    void exchange(int megabytes) throws Exception {
        FutureTask<Void> sender = new FutureTask<>(() -> {
            sendBulk(megabytes);
            return null;
        });
        Thread.ofPlatform().daemon().start(sender);
        expectBulk(megabytes);
        sender.get();
    }

    void sendBulk(int megabytes) throws IOException {
        byte[] block = new byte[BLOCK_BYTES];
        for (int i = 0; i < megabytes * BLOCKS_PER_MEGABYTE; i++) {
            send(fill(block, i));
        }
    }

    /** Receives what {@link #sendBulk} sends. */
    void expectBulk(int megabytes) throws IOException {
        byte[] expected = new byte[BLOCK_BYTES];
        byte[] received = new byte[BLOCK_BYTES];
        for (int i = 0; i < megabytes * BLOCKS_PER_MEGABYTE; i++) {
            assertThat(socket.getInputStream().readNBytes(received, 0, BLOCK_BYTES))
                    .isEqualTo(BLOCK_BYTES);
            assertThat(Arrays.mismatch(received, fill(expected, i)))
                    .as("the first wrong byte of block %d", i)
                    .isNegative();
        }
    }

    /**
     * Fills a block by copying from a pregenerated pool of random bytes, which is faster than generating new bytes. The
     * block number determines the offset in the pool.
     */
    private static byte[] fill(byte[] block, int number) {
        System.arraycopy(
                RANDOM_POOL, (int) (number * 40_503L % (RANDOM_POOL.length - BLOCK_BYTES)), block, 0, BLOCK_BYTES);
        return block;
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
