// SPDX-License-Identifier: Apache-2.0

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.StringJoiner;

/**
 * The client and the server for the tests of network cards.
 *
 * <pre>
 * Traffic serve                              prints "serves", then serves TCP and UDP on port 8080 until it is killed
 * Traffic ask ADDRESS PORT BYTES CHECK...    runs the checks, and prints "right" or the error for each, on one line
 * Traffic flood ADDRESS PORT BYTES FROM FLOWS
 *                                            opens FLOWS UDP flows from consecutive ports starting at FROM, prints
 *                                            "floods", then sends on the flows in turn until it is killed
 * </pre>
 */
final class Traffic {

    private static final int PORT = 8080;
    private static final int SMALL_REQUESTS = 20;
    private static final int DATAGRAM = 4000; // needs three fragments at an MTU of 1,500
    private static final int DATAGRAM_TRIES = 3;
    private static final int TIMEOUT_MS = 3000;

    private static final byte TLS_HANDSHAKE = 22;
    private static final int HELLO_BYTES = 1800;

    /** The TLS server name. If it is set, each TCP connection begins with a ClientHello. */
    private static final String NAME = System.getProperty("name", "");

    private Traffic() {}

    public static void main(String[] words) throws IOException {
        if (words[0].equals("serve")) {
            serve();
            return;
        }
        InetSocketAddress server = new InetSocketAddress(words[1], Integer.parseInt(words[2]));
        if (words[0].equals("flood")) {
            flood(server, Integer.parseInt(words[3]), Integer.parseInt(words[4]), Integer.parseInt(words[5]));
            return;
        }
        byte[] bulk = bytes(Integer.parseInt(words[3]));
        StringJoiner cells = new StringJoiner("\t");
        boolean silent = false;
        for (String check : Arrays.copyOfRange(words, 4, words.length)) {
            String cell = silent
                    ? "-"
                    : switch (check) {
                        case "small" -> small(server);
                        case "down" -> transfer(server, bulk, false);
                        case "up" -> transfer(server, bulk, true);
                        case "datagram" -> datagram(server);
                        default -> throw new IllegalArgumentException(check);
                    };
            silent |= check.equals("small") && !cell.equals("right") && !cell.contains(" of ");
            cells.add(cell);
        }
        System.out.println(cells);
    }

    /** Returns pseudo-random bytes that depend only on the count, so that client and server can compare them. */
    private static byte[] bytes(int count) {
        byte[] bytes = new byte[count];
        new Random(count).nextBytes(bytes);
        return bytes;
    }

    private static String small(InetSocketAddress server) {
        int answered = 0;
        String wrong = "";
        for (int request = 0; request < SMALL_REQUESTS; request++) {
            try (Socket socket = connect(server)) {
                ask(socket, 'd', 4);
                answered += Arrays.equals(socket.getInputStream().readNBytes(4), bytes(4)) ? 1 : 0;
            } catch (IOException failed) {
                wrong = reason(failed);
                if (answered == 0 && request == 1) {
                    return wrong;
                }
            }
        }
        return answered == SMALL_REQUESTS ? "right" : answered + " of " + SMALL_REQUESTS + " answered, then " + wrong;
    }

    private static Socket connect(InetSocketAddress server) throws IOException {
        Socket socket = new Socket();
        socket.connect(server, TIMEOUT_MS);
        socket.setSoTimeout(TIMEOUT_MS);
        if (!NAME.isEmpty()) {
            socket.getOutputStream().write(hello());
        }
        return socket;
    }

    /** Builds a ClientHello that takes two TCP segments, with the server name at its end. */
    private static byte[] hello() {
        int padding = HELLO_BYTES - 65 - NAME.length();
        ByteBuffer hello = ByteBuffer.allocate(HELLO_BYTES).put(new byte[] {TLS_HANDSHAKE, 3, 1});
        hello.putShort((short) (HELLO_BYTES - 5)).putInt(1 << 24 | HELLO_BYTES - 9).put(new byte[35]);
        hello.put(new byte[] {0, 2, 0x13, 1, 1, 0}).putShort((short) (hello.remaining() - 2));
        hello.putInt(21 << 16 | padding).put(bytes(padding)).putInt(NAME.length() + 5);
        hello.putShort((short) (NAME.length() + 3)).put((byte) 0).putShort((short) NAME.length());
        return hello.put(NAME.getBytes()).array();
    }

    private static void ask(Socket socket, char what, int count) throws IOException {
        DataOutputStream to = new DataOutputStream(socket.getOutputStream());
        to.writeLong((long) what << 32 | count); // a single write, so that the request is one segment
    }

    /**
     * Uploads or downloads the bytes, and verifies them. Socket writes have no timeout, so another thread closes the
     * socket if the transfer takes too long.
     */
    private static String transfer(InetSocketAddress server, byte[] bytes, boolean up) {
        int done = 0;
        try (Socket socket = connect(server)) {
            // Scale the timeout with the data size, because an emulated NIC can be as slow as one megabyte per second.
            int timeoutMs = 10_000 + bytes.length / 500;
            Thread.ofVirtual().start(() -> closeAfter(timeoutMs, socket));
            socket.setSoTimeout(timeoutMs);
            ask(socket, up ? 'u' : 'd', bytes.length);
            byte[] came = new byte[bytes.length];
            while (done < bytes.length) {
                int step = Math.min(1 << 16, bytes.length - done);
                if (up) {
                    socket.getOutputStream().write(bytes, done, step);
                } else {
                    step = socket.getInputStream().read(came, done, step);
                    if (step < 0) {
                        return "ended after " + done + " bytes";
                    }
                }
                done += step;
            }
            int mismatch = up ? new DataInputStream(socket.getInputStream()).readInt() : Arrays.mismatch(bytes, came);
            return mismatch < 0 ? "right" : "other bytes from " + mismatch;
        } catch (IOException failed) {
            return reason(failed) + " after " + done + " bytes";
        }
    }

    private static void closeAfter(int timeoutMs, Socket socket) {
        try {
            Thread.sleep(timeoutMs);
            socket.close();
        } catch (IOException | InterruptedException ended) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Checks that the server echoes a large datagram. The check retries, because the client and the server may each
     * lose one datagram before they learn the path MTU.
     */
    private static String datagram(InetSocketAddress server) {
        byte[] bytes = bytes(DATAGRAM);
        String wrong = "";
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(server);
            socket.setSoTimeout(TIMEOUT_MS / DATAGRAM_TRIES);
            for (int tries = 0; tries < DATAGRAM_TRIES; tries++) {
                try {
                    socket.send(new DatagramPacket(bytes, bytes.length));
                    DatagramPacket answer = new DatagramPacket(new byte[DATAGRAM + 1], DATAGRAM + 1);
                    socket.receive(answer);
                    return Arrays.equals(bytes, Arrays.copyOf(answer.getData(), answer.getLength()))
                            ? "right"
                            : "other bytes";
                } catch (IOException failed) {
                    wrong = reason(failed);
                }
            }
        } catch (IOException failed) {
            wrong = reason(failed);
        }
        return wrong;
    }

    private static void flood(InetSocketAddress server, int size, int from, int flows) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocateDirect(size);
        List<DatagramChannel> channels = new ArrayList<>();
        for (int port = from; port < from + flows; port++) {
            DatagramChannel channel =
                    DatagramChannel.open().bind(new InetSocketAddress(port)).connect(server);
            greet(channel.socket());
            greet(channel.socket());
            channels.add(channel);
        }
        System.out.println("floods");
        while (true) {
            for (DatagramChannel channel : channels) {
                channel.write(bytes.rewind());
            }
        }
    }

    /** Sends a small datagram and waits for its echo, with retries. */
    private static void greet(DatagramSocket socket) throws IOException {
        byte[] hello = new byte[4];
        socket.setSoTimeout(TIMEOUT_MS / DATAGRAM_TRIES);
        for (int tries = 1; ; tries++) {
            socket.send(new DatagramPacket(hello, hello.length));
            try {
                socket.receive(new DatagramPacket(hello, hello.length));
                return;
            } catch (SocketTimeoutException silent) {
                if (tries == DATAGRAM_TRIES) {
                    throw silent;
                }
            }
        }
    }

    private static String reason(IOException failed) {
        return switch (failed) {
            case SocketTimeoutException _ -> "no answer";
            case ConnectException refused -> refused.getMessage().toLowerCase();
            case SocketException ended when "Socket closed".equals(ended.getMessage()) -> "too slow";
            default -> String.valueOf(failed.getMessage()).toLowerCase();
        };
    }

    private static void serve() throws IOException {
        for (NetworkInterface card : NetworkInterface.networkInterfaces().toList()) {
            for (InetAddress own : card.inetAddresses().toList()) {
                // Bind one socket to each address, so that a reply comes from the address that the client used.
                DatagramSocket socket = new DatagramSocket(new InetSocketAddress(own, PORT));
                Thread.ofPlatform().start(() -> echo(socket));
            }
        }
        try (ServerSocket server = new ServerSocket(PORT, 128)) {
            System.out.println("serves");
            while (true) {
                Socket socket = server.accept();
                Thread.ofPlatform().start(() -> answer(socket));
            }
        }
    }

    private static void echo(DatagramSocket socket) {
        DatagramPacket packet = new DatagramPacket(new byte[1 << 16], 1 << 16);
        while (true) {
            try {
                packet.setLength(1 << 16);
                socket.receive(packet);
                socket.send(packet);
            } catch (IOException failed) {
                System.err.println("UDP: " + failed); // e.g. an ICMP error about the previous reply
            }
        }
    }

    private static void answer(Socket socket) {
        try (socket) {
            DataInputStream from = new DataInputStream(socket.getInputStream());
            long asked = from.readLong();
            if (asked >> 56 == TLS_HANDSHAKE) {
                from.skipNBytes(HELLO_BYTES - Long.BYTES);
                asked = from.readLong();
            }
            byte[] bytes = bytes((int) asked);
            if (asked >> 32 == 'd') {
                socket.getOutputStream().write(bytes);
            } else {
                int mismatch = Arrays.mismatch(bytes, from.readNBytes(bytes.length));
                new DataOutputStream(socket.getOutputStream()).writeInt(mismatch);
            }
            socket.shutdownOutput();
            from.readAllBytes(); // closing with unread data would send a reset
        } catch (IOException failed) {
            System.err.println("TCP: " + failed);
        }
    }
}
