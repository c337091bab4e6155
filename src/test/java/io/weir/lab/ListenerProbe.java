// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.StringReader;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;

/**
 * Sends requests to a listener to find out which {@link MockServer}s answer.
 *
 * @param clients the source addresses, used in turn
 * @param serverName the SNI name, or empty for plain HTTP
 */
record ListenerProbe(
        List<IpAddress> clients, IpAddress address, int port, Protocol protocol, Optional<String> serverName) {

    /** A marker in each test request. Mock servers use it to distinguish test requests from health checks. */
    static final String MARKER = "who-serves";

    static final String NO_REPLY = "none";
    /** Recorded instead of a server name if the load balancer itself generated the HTTP response. */
    static final String BALANCER_REPLY = "itself";

    static final String SAW_CLIENT_SUFFIX = "@client";

    private static final int SESSION_ID_LENGTH_OFFSET = 43;
    private static final int CONNECT_TIMEOUT_MS = 3000;
    /** Long enough for HAProxy to retry a server three times, with a second's pause before each retry. */
    private static final int REPLY_TIMEOUT_MS = 6000;

    /**
     * Opens connections, keeps them all open, and counts the replies per server.
     *
     * @param gapMs the longest wait between connections
     */
    SortedMap<String, Integer> countReplies(Host host, int connections, int gapMs) {
        return host.inNewThread(() -> {
            byte[] template = request();
            // Keep the sockets open, so that least-connections balancing has connections to count.
            List<Closeable> sockets = new ArrayList<>();
            List<FutureTask<String>> replies = new ArrayList<>();
            try {
                for (int i = 0; i < connections; i++) {
                    InetAddress client = clients.get(i % clients.size()).toInetAddress();
                    byte[] request = serverName.isPresent() ? withNewSessionId(template) : template;
                    replies.add(new FutureTask<>(
                            protocol == Protocol.UDP
                                    ? udpTask(client, request, sockets)
                                    : tcpTask(client, request, sockets)));
                    Thread.ofVirtual().start(replies.getLast()).join(gapMs);
                }
                SortedMap<String, Integer> counts = new TreeMap<>();
                for (FutureTask<String> reply : replies) {
                    counts.merge(reply.get(), 1, Integer::sum);
                }
                return counts;
            } finally {
                for (Closeable socket : sockets) {
                    socket.close();
                }
            }
        });
    }

    /**
     * Creates a socket, and returns a task that sends the request on it. The task cannot create the socket itself,
     * because its thread may be in the wrong network namespace.
     */
    private Callable<String> tcpTask(InetAddress client, byte[] request, List<Closeable> sockets) throws IOException {
        Socket socket = new Socket();
        sockets.add(socket);
        socket.bind(new InetSocketAddress(client, 0));
        return () -> {
            try {
                socket.connect(new InetSocketAddress(address.toInetAddress(), port), CONNECT_TIMEOUT_MS);
                socket.setSoTimeout(REPLY_TIMEOUT_MS);
                socket.getOutputStream().write(request);
                return parseReply(
                        new BufferedReader(new InputStreamReader(socket.getInputStream(), ISO_8859_1)), client);
            } catch (IOException noReply) {
                return NO_REPLY;
            }
        };
    }

    private Callable<String> udpTask(InetAddress client, byte[] request, List<Closeable> sockets) throws IOException {
        DatagramSocket socket = new DatagramSocket(new InetSocketAddress(client, 0));
        sockets.add(socket);
        return () -> {
            try {
                socket.connect(address.toInetAddress(), port);
                socket.setSoTimeout(CONNECT_TIMEOUT_MS);
                socket.send(new DatagramPacket(request, request.length));
                DatagramPacket reply = new DatagramPacket(new byte[512], 512);
                socket.receive(reply);
                return parseReply(
                        new BufferedReader(new StringReader(new String(reply.getData(), ISO_8859_1))), client);
            } catch (IOException noReply) {
                return NO_REPLY;
            }
        };
    }

    private static String parseReply(BufferedReader response, InetAddress client) throws IOException {
        boolean isHttp = false;
        for (String line = response.readLine();
                line != null && !(isHttp && line.isEmpty());
                line = response.readLine()) {
            isHttp |= line.contains("HTTP/1.");
            // Ignore case, because HAProxy converts header names to lower case.
            if (line.regionMatches(true, 0, MockServer.SERVER_HEADER, 0, MockServer.SERVER_HEADER.length())) {
                String[] fields =
                        line.substring(MockServer.SERVER_HEADER.length()).split(" ");
                String clientAddress = client.getHostAddress();
                // The result is the server's name, plus "@client" if the server saw the client's address. A PROXY
                // header adds "+v1" or "+v2".
                return fields[0]
                        + (fields[1].equals(clientAddress) && !client.isLoopbackAddress() ? SAW_CLIENT_SUFFIX : "")
                        + (fields.length < 4
                                ? ""
                                : "+" + fields[2] + (fields[3].equals(clientAddress) ? "" : "(" + fields[3] + ")"));
            }
        }
        return isHttp ? BALANCER_REPLY : NO_REPLY;
    }

    /** Extracts the server's name from an answer, by removing suffixes such as {@code @client} and {@code +v1}. */
    static String server(String reply) {
        return reply.replaceFirst("[@+].*", "");
    }

    private byte[] request() throws Exception {
        if (serverName.isEmpty()) {
            return ("GET /" + MARKER + " HTTP/1.0\r\nHost: lab\r\n\r\n").getBytes(ISO_8859_1);
        }
        SSLEngine engine = SSLContext.getDefault().createSSLEngine();
        SSLParameters parameters = engine.getSSLParameters();
        parameters.setServerNames(List.of(new SNIHostName(serverName.get().getBytes(ISO_8859_1))));
        parameters.setApplicationProtocols(new String[] {MARKER});
        engine.setSSLParameters(parameters);
        engine.setUseClientMode(true);
        ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), hello);
        return Arrays.copyOf(hello.array(), hello.position());
    }

    /**
     * Returns a copy of a ClientHello with a random session ID. With a constant ID, a load balancer that uses session
     * ID persistence would send all test connections to one server.
     */
    private static byte[] withNewSessionId(byte[] hello) {
        byte[] id = new byte[hello[SESSION_ID_LENGTH_OFFSET]];
        ThreadLocalRandom.current().nextBytes(id);
        return ByteBuffer.wrap(hello.clone())
                .put(SESSION_ID_LENGTH_OFFSET + 1, id)
                .array();
    }

    @Override
    public String toString() {
        return (clients.size() == 1 ? clients.getFirst() : clients.size() + " clients") + " to " + address.beforePort()
                + ":" + port
                + (protocol == Protocol.UDP ? " udp" : "")
                + serverName.map(name -> " as " + name).orElse("");
    }
}
