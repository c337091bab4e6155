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
     * The number of requests that a long-lived client sends to a {@code :per-datagram} service. Every server must get
     * at least one. A server's share is at least 1/11, so the chance that all 200 requests miss it is below 10^-8.
     */
    static final int SPREAD_QUESTIONS = 200;

    private static final int QUESTIONS = 12;
    private static final int MTU = 1500;
    private static final int LARGEST = 4000;
    private static final int TRIES = 6;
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
            int server = ask();
            flow.served = history.now();
            boolean spreads = flow.plan.isPerDatagram();
            for (int left = random.nextInt(2) * (spreads ? SPREAD_QUESTIONS : QUESTIONS);
                    left > 0 && !flow.finishing;
                    left--) {
                // With :per-datagram, pause for a random time. Sockets that send at a fixed interval could fall into
                // step with round robin, so that each socket always gets the same server.
                LockSupport.parkNanos((spreads ? Duration.ofMillis(random.nextInt(40)) : Client.PAUSE).toNanos());
                int next = ask();
                if (next != server && !spreads) {
                    throw new IOException("the flow moved to server " + next);
                }
            }
        } catch (ProtocolException wrong) {
            flow.corruption = Optional.of(wrong.getMessage());
        } catch (IOException failed) {
            flow.failure = Optional.of(failed.toString());
        } finally {
            flow.clientEnded = history.now();
        }
    }

    static DatagramPacket buffer() {
        return new DatagramPacket(new byte[LARGEST], LARGEST);
    }

    /**
     * Whether this client sends datagrams that exceed the MTU. Returns false for an IPv6 client if Weir tunnels its
     * packets. The tunnel header would make the client's fragments too large, and Weir cannot split IPv6 fragments.
     */
    private boolean sendsLargeDatagrams() {
        Service service = flow.plan.service();
        boolean hasTunnel = service.has(Feature.IPIP) || service.has(Feature.GUE);
        return service.has(Feature.LARGE_DATAGRAMS) && (flow.plan.family() == Address.Family.V4 || !hasTunnel);
    }

    /** Sends one request, and returns the index of the server that answers. */
    private int ask() throws IOException {
        double sent = history.now();
        byte[] question = new byte[sendsLargeDatagrams() ? random.nextInt(MTU, LARGEST) : 8 + random.nextInt(1000)];
        random.nextBytes(question);
        ByteBuffer.wrap(question).putChar((char) flow.id);
        // Tolerate one "packet too big" error if a client on a load balancer node sends large IPv6 datagrams. The
        // client's kernel initially uses the large MTU of the loopback interface, so it does not fragment the first
        // datagram. The resulting ICMPv6 error tells the kernel the real path MTU.
        boolean mayLearnMtu = isOnNode && sendsLargeDatagrams() && flow.plan.family() == Address.Family.V6;
        int receivedBefore = flow.datagramsReceived.get();
        for (int tries = flow.plan.isDenied() ? 1 : TRIES; ; tries--) {
            try {
                socket.send(new DatagramPacket(question, question.length));
                int server = receive(question);
                if (flow.plan.isPerDatagram()) {
                    flow.addDatagram(sent, history.now(), server);
                }
                return server;
            } catch (SocketTimeoutException | PortUnreachableException lost) {
                if (tries == 1) {
                    if (!flow.plan.isDenied()) {
                        history.log("the request of %d bytes from port %d got no answer; servers received it %d times"
                                .formatted(question.length, flow.id, flow.datagramsReceived.get() - receivedBefore));
                    }
                    throw lost;
                }
            } catch (SocketException tooBig) {
                if (!mayLearnMtu || tries == 1) {
                    throw tooBig;
                }
                mayLearnMtu = false;
            }
        }
    }

    private int receive(byte[] question) throws IOException {
        DatagramPacket answer = buffer();
        do { // skips late answers to earlier requests
            answer.setLength(LARGEST);
            socket.receive(answer);
        } while (!Arrays.equals(answer.getData(), 0, 7, question, 0, 7));
        int last = question.length - 1;
        if (answer.getLength() != question.length || !Arrays.equals(answer.getData(), 0, last, question, 0, last)) {
            throw new ProtocolException("the reply differs from the request");
        }
        return answer.getData()[last];
    }
}
