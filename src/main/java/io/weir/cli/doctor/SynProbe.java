package io.weir.cli.doctor;

import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.PacketTap;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.node.host.TcpSegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A TCP SYN to a backend from a simulated client. If the reply arrives here, the backend routes its replies through
 * this host. This also works for a UDP backend, because a closed TCP port replies with an RST.
 */
record SynProbe(IpAddress client, int port, Endpoint backend) {

    private static final int ACK_NUMBER_OFFSET = 8;
    private static final int ROUNDS = 3;
    private static final Duration ROUND_TIMEOUT = Duration.ofMillis(500);

    /** Whether the packet is the backend's reply to this probe. */
    private boolean isAnsweredBy(ByteBuffer packet) {
        // Accept only a reply to the client's address. If NAT has changed the probe's source, the reply goes to another
        // address and proves nothing about the backend's route to the client.
        ByteBuffer expected = ByteBuffer.allocate(2 * client.bytes().length + 4)
                .put(backend.address().bytes())
                .put(client.bytes())
                .putShort((short) backend.port())
                .putShort((short) port)
                .flip();
        int start = TcpSegment.ipHeaderBytes(client.family()) - 2 * client.bytes().length;
        return packet.limit() >= start + expected.limit()
                && packet.slice(start, expected.limit()).equals(expected);
    }

    /**
     * Tests the backends' return routes by sending SYNs from spoofed client addresses. A normal connection would prove
     * nothing, because replies to this host's address arrive even if the backend uses another gateway.
     *
     * @param probes each probe and its outgoing interface
     * @return for each answered probe, the interfaces that received the reply
     */
    static Map<SynProbe, Set<String>> replyInterfaces(Map<SynProbe, String> probes) {
        Map<SynProbe, Set<String>> arrivals = new HashMap<>();
        int sequence = ThreadLocalRandom.current().nextInt();
        for (Family family : Family.values()) {
            Map<SynProbe, String> pending = new HashMap<>(probes);
            pending.keySet().removeIf(probe -> probe.client().family() != family);
            if (pending.isEmpty()) {
                continue;
            }
            // Use one packet socket for all probes, because each such socket must filter all traffic of the host.
            try (PacketTap tap = new PacketTap(TcpSegment.ipHeaderBytes(family) + ACK_NUMBER_OFFSET, sequence + 1)) {
                for (int round = 0; round < ROUNDS; round++) {
                    Map<SynProbe, String> sent = Map.copyOf(pending);
                    sent.forEach((probe, nic) -> probe.send(TcpSegment.SYN, sequence, nic));
                    receive(tap, pending, arrivals);
                    // Abort the handshakes, so that the backends do not retransmit their SYN-ACKs.
                    sent.forEach((probe, nic) -> probe.send(TcpSegment.RST, sequence + 1, nic));
                }
            }
        }
        return arrivals;
    }

    private void send(int flags, int sequence, String nic) {
        int index = NetworkInterfaces.index(nic).orElse(0);
        new TcpSegment(client, port, backend.address(), backend.port()).send(flags, sequence, index);
    }

    private static void receive(PacketTap tap, Map<SynProbe, String> pending, Map<SynProbe, Set<String>> arrivals) {
        long deadline = System.nanoTime() + ROUND_TIMEOUT.toNanos();
        while (!pending.isEmpty() && deadline - System.nanoTime() > 0) {
            tap.next(Duration.ofNanos(deadline - System.nanoTime())).ifPresent(arrival -> {
                Optional<SynProbe> answered = pending.keySet().stream()
                        .filter(probe -> probe.isAnsweredBy(arrival.head()))
                        .findFirst();
                Optional<String> nic = NetworkInterfaces.name(arrival.interfaceIndex());
                if (answered.isPresent() && nic.isPresent()) {
                    arrivals.computeIfAbsent(answered.get(), _ -> new HashSet<>())
                            .add(nic.get());
                    pending.remove(answered.get(), nic.get());
                }
            });
        }
    }
}
