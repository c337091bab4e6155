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
 * A test request that finds out which {@link MockServer}s are behind a listener.
 *
 * <p>Each result is the name of the server that replied. The suffix {@code @client} means that the server saw the
 * client's address. The suffix {@code +v1} or {@code +v2} means that the server received a PROXY header.
 *
 * <p>The result is {@link #NONE} if there was no reply, and {@link #ITSELF} if the load balancer replied.
 *
 * @param clients the source addresses, which are used in round robin order
 * @param serverName the SNI name to send in a TLS ClientHello; if empty, an HTTP request is sent
 */
record Question(List<IpAddress> clients, IpAddress address, int port, Protocol protocol, Optional<String> serverName) {

    /** A marker in each test request. Mock servers use it to distinguish test requests from health checks. */
    static final String MARK = "who-serves";

    static final String NONE = "none";
    /** The answer that is recorded if the load balancer generated the HTTP response itself. */
    static final String ITSELF = "itself";

    static final String SAW_CLIENT = "@client";

    private static final int SESSION_ID_LENGTH_OFFSET = 43;
    private static final int CONNECT_TIMEOUT_MS = 3000;
    /** Long enough for HAProxy to retry a server three times, with a second's pause before each retry. */
    private static final int ANSWER_TIMEOUT_MS = 6000;

    /**
     * Opens connections one by one, and counts the answers per server. All connections stay open until the end, so that
     * least-connections balancing has connections to count.
     *
     * @param gapMs how long to wait for an answer before opening the next connection anyway. An unanswered connection
     *     keeps waiting in the background
     */
    SortedMap<String, Integer> ask(Host host, int connections, int gapMs) {
        return host.beside(() -> {
            byte[] template = request();
            List<Closeable> open = new ArrayList<>();
            List<FutureTask<String>> answers = new ArrayList<>();
            try {
                for (int i = 0; i < connections; i++) {
                    InetAddress client = clients.get(i % clients.size()).toInetAddress();
                    byte[] request = serverName.isPresent() ? withNewSessionId(template) : template;
                    answers.add(new FutureTask<>(
                            protocol == Protocol.UDP ? udp(client, request, open) : tcp(client, request, open)));
                    Thread.ofVirtual().start(answers.getLast()).join(gapMs);
                }
                SortedMap<String, Integer> counts = new TreeMap<>();
                for (FutureTask<String> answer : answers) {
                    counts.merge(answer.get(), 1, Integer::sum);
                }
                return counts;
            } finally {
                for (Closeable socket : open) {
                    socket.close();
                }
            }
        });
    }

    /**
     * Creates a socket, and returns a task that sends the request on it. The task cannot create the socket itself,
     * because its thread may be in the wrong network namespace.
     */
    private Callable<String> tcp(InetAddress client, byte[] request, List<Closeable> open) throws IOException {
        Socket socket = new Socket();
        open.add(socket);
        socket.bind(new InetSocketAddress(client, 0));
        return () -> {
            try {
                socket.connect(new InetSocketAddress(address.toInetAddress(), port), CONNECT_TIMEOUT_MS);
                socket.setSoTimeout(ANSWER_TIMEOUT_MS);
                socket.getOutputStream().write(request);
                return answer(new BufferedReader(new InputStreamReader(socket.getInputStream(), ISO_8859_1)), client);
            } catch (IOException unanswered) {
                return NONE;
            }
        };
    }

    private Callable<String> udp(InetAddress client, byte[] request, List<Closeable> open) throws IOException {
        DatagramSocket socket = new DatagramSocket(new InetSocketAddress(client, 0));
        open.add(socket);
        return () -> {
            try {
                socket.connect(address.toInetAddress(), port);
                socket.setSoTimeout(CONNECT_TIMEOUT_MS);
                socket.send(new DatagramPacket(request, request.length));
                DatagramPacket answer = new DatagramPacket(new byte[512], 512);
                socket.receive(answer);
                return answer(new BufferedReader(new StringReader(new String(answer.getData(), ISO_8859_1))), client);
            } catch (IOException unanswered) {
                return NONE;
            }
        };
    }

    private static String answer(BufferedReader response, InetAddress client) throws IOException {
        boolean isHttp = false;
        for (String line = response.readLine();
                line != null && !(isHttp && line.isEmpty());
                line = response.readLine()) {
            isHttp |= line.contains("HTTP/1.");
            // Ignore case, because HAProxy converts header names to lower case.
            if (line.regionMatches(true, 0, MockServer.ANSWER, 0, MockServer.ANSWER.length())) {
                String[] seen = line.substring(MockServer.ANSWER.length()).split(" ");
                String own = client.getHostAddress();
                return seen[0]
                        + (seen[1].equals(own) && !client.isLoopbackAddress() ? SAW_CLIENT : "")
                        + (seen.length < 4 ? "" : "+" + seen[2] + (seen[3].equals(own) ? "" : "(" + seen[3] + ")"));
            }
        }
        return isHttp ? ITSELF : NONE;
    }

    /** Extracts the server's name from an answer, by removing suffixes such as {@code @client} and {@code +v1}. */
    static String server(String answer) {
        return answer.replaceFirst("[@+].*", "");
    }

    private byte[] request() throws Exception {
        if (serverName.isEmpty()) {
            return ("GET /" + MARK + " HTTP/1.0\r\nHost: lab\r\n\r\n").getBytes(ISO_8859_1);
        }
        SSLEngine engine = SSLContext.getDefault().createSSLEngine();
        SSLParameters parameters = engine.getSSLParameters();
        parameters.setServerNames(List.of(new SNIHostName(serverName.get().getBytes(ISO_8859_1))));
        parameters.setApplicationProtocols(new String[] {MARK});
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
