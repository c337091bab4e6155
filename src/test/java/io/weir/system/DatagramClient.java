// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.lab.Host;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.PortUnreachableException;
import java.net.ProtocolException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;

/**
 * The client of a UDP flow. It either sends a single request, or keeps sending requests for about five seconds. Like a
 * DNS resolver, it retransmits a request that gets no answer.
 */
final class DatagramClient implements Runnable {

    /**
     * The number of requests to send to a {@code :per-datagram} listener. The test expects every server to get at least
     * one. Even for a server with only 1/11 of the weight, the chance of getting none is below 1e-8.
     */
    static final int PER_DATAGRAM_REQUESTS = 200;

    private static final int REQUESTS = 12;
    private static final int MTU = 1500;
    private static final int MAX_DATAGRAM_BYTES = 4000;
    private static final int MAX_ATTEMPTS = 6;
    private static final int TIMEOUT_MS = 1000;

    private final Connection flow;
    private final History history;
    private final DatagramSocket socket;
    private final Random random;
    private final boolean isOnNode;

    DatagramClient(Connection flow, Host host, boolean isOnNode, History history) {
        this.flow = flow;
        this.isOnNode = isOnNode;
        this.history = history;
        this.random = new Random(flow.id);
        this.socket =
                host.in(() -> new DatagramSocket(flow.id, flow.plan.client().inet(flow.plan.family())));
    }

    @Override
    public void run() {
        try (socket) {
            socket.connect(flow.plan.vip());
            socket.setSoTimeout(TIMEOUT_MS);
            int server = sendRequest();
            flow.servedAt = history.now();
            boolean isPerDatagram = flow.plan.isPerDatagram();
            for (int remaining = random.nextInt(2) * (isPerDatagram ? PER_DATAGRAM_REQUESTS : REQUESTS);
                    remaining > 0 && !flow.finishRequested;
                    remaining--) {
                // With :per-datagram, pause for a random time. Sockets that send at a fixed interval could fall into
                // step with round robin, so that each socket always gets the same server.
                LockSupport.parkNanos((isPerDatagram ? Duration.ofMillis(random.nextInt(40)) : Client.PAUSE).toNanos());
                int next = sendRequest();
                if (next != server && !isPerDatagram) {
                    throw new IOException("the flow moved to server " + next);
                }
            }
        } catch (ProtocolException e) {
            flow.corruption = Optional.of(e.getMessage());
        } catch (IOException e) {
            flow.failure = Optional.of(e.toString());
        } finally {
            flow.clientEndedAt = history.now();
        }
    }

    static DatagramPacket buffer() {
        return new DatagramPacket(new byte[MAX_DATAGRAM_BYTES], MAX_DATAGRAM_BYTES);
    }

    /** Whether to test fragmentation. Weir cannot tunnel full-size IPv6 fragments, so that case is skipped. */
    private boolean sendsLargeDatagrams() {
        Service service = flow.plan.service();
        boolean hasTunnel = service.has(Feature.IPIP) || service.has(Feature.GUE);
        return service.has(Feature.LARGE_DATAGRAMS) && (flow.plan.family() == Address.Family.V4 || !hasTunnel);
    }

    /** Sends one request, and returns the index of the server that answers. */
    private int sendRequest() throws IOException {
        double sentAt = history.now();
        byte[] request =
                new byte[sendsLargeDatagrams() ? random.nextInt(MTU, MAX_DATAGRAM_BYTES) : 8 + random.nextInt(1000)];
        random.nextBytes(request);
        ByteBuffer.wrap(request).putChar((char) flow.id);
        // A client that runs on a load balancer node initially assumes the large MTU of the loopback interface. Its
        // first large IPv6 datagram may therefore fail with "packet too big".
        boolean mayLearnMtu = isOnNode && sendsLargeDatagrams() && flow.plan.family() == Address.Family.V6;
        int receivedBefore = flow.datagramsReceived.get();
        for (int attemptsLeft = flow.plan.isDenied() ? 1 : MAX_ATTEMPTS; ; attemptsLeft--) {
            try {
                socket.send(new DatagramPacket(request, request.length));
                int server = receive(request);
                if (flow.plan.isPerDatagram()) {
                    flow.addDatagram(sentAt, history.now(), server);
                }
                return server;
            } catch (SocketTimeoutException | PortUnreachableException lost) {
                if (attemptsLeft == 1) {
                    if (!flow.plan.isDenied()) {
                        history.log("the request of %d bytes from port %d got no answer; servers received it %d times"
                                .formatted(request.length, flow.id, flow.datagramsReceived.get() - receivedBefore));
                    }
                    throw lost;
                }
            } catch (SocketException tooBig) {
                if (!mayLearnMtu || attemptsLeft == 1) {
                    throw tooBig;
                }
                mayLearnMtu = false;
            }
        }
    }

    private int receive(byte[] request) throws IOException {
        DatagramPacket reply = buffer();
        do { // skips late answers to earlier requests
            reply.setLength(MAX_DATAGRAM_BYTES);
            socket.receive(reply);
        } while (!Arrays.equals(reply.getData(), 0, 7, request, 0, 7));
        int last = request.length - 1;
        if (reply.getLength() != request.length || !Arrays.equals(reply.getData(), 0, last, request, 0, last)) {
            throw new ProtocolException("the reply differs from the request");
        }
        return reply.getData()[last];
    }
}
