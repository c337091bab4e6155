// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.dataplane.host.LinkName;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.TestRun;
import io.weir.linux.bpf.Xdp;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A running Weir node that gets its packets from the XDP packet generator, {@link Driver}. This class configures the
 * node without internal APIs. So it can run any Weir version that supports the requested forwarding mode.
 */
final class DrivenNode implements AutoCloseable {

    private static final int CONNECTIONS = 1 << 20;
    private static final int SOURCE_ADDRESSES = 16;
    private static final int ETHERNET_BYTES = 14;
    private static final int TC_REDIRECT = 7;
    private static final String RATE_LIMIT =
            " :rate-limits {:per-source {:requests-per-sec 1000000 :burst 1000000 :count :handshakes}}";

    /** A UDP flow without replies becomes established with the first request after one second. */
    private static final Duration UNANSWERED_UDP_DELAY = Duration.ofMillis(1050);

    enum Option {
        NONE,
        /** The node sends a PROXY v2 header, and serves only TCP. */
        PROXY_HEADER,
        /** The node has a rate limit for each client, which is too high to refuse a connection. */
        RATE_LIMIT,
        /** A single source address, so that a benchmark can quickly put all source ports into TIME-WAIT. */
        ONE_SOURCE
    }

    private final Mode mode;
    private final boolean sendsProxyHeader;
    private final int slot;
    private final Driver driver;
    private final Router router;
    private final WeirProcess node;
    private final BpfProgram program;
    private final BpfProgram tcProgram;
    private final int clientIfindex;
    private final int serverIfindex;

    /**
     * Starts a node. {@code slot} is the position of the node's XDP program in the {@link Driver}'s program array. Each
     * node needs a different slot.
     */
    DrivenNode(Checkout checkout, Mode mode, Driver driver, int slot) throws Exception {
        this(checkout, mode, Option.NONE, driver, slot);
    }

    DrivenNode(Checkout checkout, Mode mode, Option option, Driver driver, int slot) throws Exception {
        this.mode = mode;
        this.sendsProxyHeader = option == Option.PROXY_HEADER;
        this.slot = slot;
        this.driver = driver;
        this.router = new Router("driven" + slot);
        this.clientIfindex = router.callIn(Router.BALANCER, () -> Router.ifindex(Router.CLIENT_SIDE));
        this.serverIfindex = router.callIn(Router.BALANCER, () -> Router.ifindex(Router.SERVER_SIDE));
        router.shell(
                Router.BALANCER,
                Stream.concat(sources(Addresses.V4), sources(Addresses.V6))
                        .map(source -> "ip address add %s dev %s %s"
                                .formatted(source, Router.SERVER_SIDE, source.contains(":") ? "nodad" : ""))
                        .collect(Collectors.joining("\n")));
        this.node = new WeirProcess(
                checkout,
                router.path(Router.BALANCER),
                "driven" + slot,
                "[" + proxyConfig(Addresses.V4, option) + proxyConfig(Addresses.V6, option) + "]",
                ":xdp-mode :native :connection-timeout-sec 86400 :max-connections " + CONNECTIONS
                        + (option == Option.RATE_LIMIT ? RATE_LIMIT : ""));
        this.program = router.callIn(
                Router.BALANCER,
                () -> BpfProgram.ofId(Xdp.query(clientIfindex).orElseThrow().programId()));
        driver.install(slot, program);
        this.tcProgram = tcProgram(node.pins());
    }

    /** Finds the TC program by its pinned link. Such links exist since Linux 6.6. */
    private static BpfProgram tcProgram(Path pins) throws IOException {
        String name = new LinkName(LinkName.Hook.INGRESS, Router.CLIENT_SIDE).fileName();
        try (Stream<Path> files = Files.walk(pins);
                BpfLink link = BpfLink.open(files.filter(file -> file.endsWith(name))
                        .findAny()
                        .orElseThrow(() -> new IllegalStateException(
                                "no TC link in " + pins + ": this benchmark needs Linux 6.6 or later")))) {
            return BpfProgram.ofId(link.info().programId());
        }
    }

    private static Stream<String> sources(Addresses addresses) {
        return IntStream.range(101, 101 + SOURCE_ADDRESSES)
                .mapToObj(host -> (addresses.v4() ? "172.16.2." : "fd20::") + host);
    }

    private String proxyConfig(Addresses addresses, Option option) {
        String sources = sources(addresses)
                .limit(option == Option.ONE_SOURCE ? 1 : SOURCE_ADDRESSES)
                .collect(Collectors.joining("\" \"", ":source-addresses [\"", "\"]"));
        return """
                {:name "v%d" :listen {:interfaces ["%s"] :address "%s" :port %d :protocols [%s]}
                 :mode :%s %s %s :default-target {:ip "%s" :port %d}}
                """.formatted(
                        addresses.family(),
                        Router.CLIENT_SIDE,
                        IpAddress.ofBytes(addresses.vip()),
                        Addresses.VIP_PORT,
                        sendsProxyHeader ? ":tcp" : ":tcp :udp",
                        mode.name().toLowerCase(Locale.ROOT).replace('_', '-'),
                        sendsProxyHeader ? ":proxy-protocol :v2" : "",
                        mode == Mode.FULL_NAT ? sources : "",
                        IpAddress.ofBytes(addresses.target()),
                        mode == Mode.DSR ? Addresses.VIP_PORT : Addresses.TARGET_PORT);
    }

    /** Returns a packet that arrives from the clients. */
    Driver.Step fromClient(Frame frame) {
        return new Driver.Step(frame, clientIfindex);
    }

    Driver.Step fromTarget(Frame frame) {
        return new Driver.Step(frame, serverIfindex);
    }

    /**
     * Completes the handshakes of {@code flows} connections, numbered from 0.
     *
     * @return a reply from the target on the last connection
     */
    Driver.Step establish(Addresses addresses, int flows) throws Exception {
        return router.callIn(Router.BALANCER, () -> {
            byte[] forwarded = {};
            for (int flow = 0; flow < flows; flow++) {
                forwarded = send(frameForFlow(Frame.toVip(addresses, Frame.SYN, 1, 0), addresses, flow), clientIfindex);
                if (mode != Mode.DSR) {
                    send(
                            replyTo(forwarded, Frame.fromTarget(addresses, Frame.SYN | Frame.ACK, 1000, 2), addresses),
                            serverIfindex);
                }
                send(frameForFlow(Frame.toVip(addresses, Frame.ACK, 2, 1001), addresses, flow), clientIfindex);
            }
            // The packet generator overwrites a client address and port in every frame, but this reply must keep its
            // own. So give the generator harmless offsets, inside the source MAC.
            return fromTarget(
                    new Frame(replyTo(forwarded, Frame.fromTarget(addresses, Frame.ACK, 1001, 2), addresses), 6, 10));
        });
    }

    /** Returns the three packets of a handshake in NAT or full NAT, for {@link #measure}. */
    List<Driver.Step> handshake(Addresses addresses) {
        return shortConnection(addresses, 1).subList(0, 3);
    }

    /**
     * Returns a connection's handshake and close, for {@link #measure}. The target closes first, as a web server does.
     *
     * @param sequence the sequence number of the client's SYN
     */
    List<Driver.Step> shortConnection(Addresses addresses, long sequence) {
        Driver.Step syn = fromClient(Frame.toVip(addresses, Frame.SYN, sequence, 0));
        Driver.Step ack = fromClient(Frame.toVip(addresses, Frame.ACK, sequence + 1, 1001));
        int payloadBytes = Frame.BYTES - ack.frame().withoutPayload(addresses).bytes().length;
        Frame fin = Frame.toVip(addresses, Frame.FIN | Frame.ACK, sequence + 1, 1002 + payloadBytes);
        if (mode == Mode.DSR) {
            return List.of(syn, ack, fromClient(fin));
        }
        return List.of(
                syn.with(Driver.NatSourceAction.RECORD),
                reply(addresses, Frame.SYN | Frame.ACK, 1000, sequence + 1),
                ack,
                reply(addresses, Frame.FIN | Frame.ACK, 1001, sequence + 1),
                fromClient(fin),
                reply(addresses, Frame.ACK, 1002 + payloadBytes, sequence + 2 + payloadBytes));
    }

    /** Sends a request and a reply on one batch of the established flows. Returns the nanoseconds per packet. */
    double measureExchanges(Addresses addresses, int batch, int flows) throws Exception {
        List<Driver.Step> steps = List.of(
                fromClient(Frame.toVip(addresses, Frame.ACK, 2, 1001)).with(Driver.NatSourceAction.RECORD),
                reply(addresses, Frame.ACK, 1001, 2));
        driver.resumeAfter((long) batch * Driver.BATCH_FLOWS);
        return measure(addresses, steps, Driver.FlowOrder.SEQUENCE, flows, Driver.BATCH_FLOWS, Packets.XDP_REDIRECT);
    }

    /** Runs a batch of short connections twice, from the same ports. Returns the second run's nanoseconds per packet. */
    double measureReconnects(Addresses addresses) throws Exception {
        long before = driver.sequence();
        double nanos = 0;
        for (int run = 0; run < 2; run++) {
            driver.resumeAfter(before);
            nanos = measure(
                    addresses,
                    shortConnection(addresses, 1),
                    Driver.FlowOrder.SEQUENCE,
                    1L << 32,
                    Driver.BATCH_FLOWS,
                    Packets.XDP_REDIRECT);
        }
        return nanos;
    }

    private Driver.Step reply(Addresses addresses, int flags, long sequence, long acknowledgment) {
        return fromTarget(Frame.fromTarget(translated(addresses), flags, sequence, acknowledgment))
                .with(Driver.NatSourceAction.REPLY);
    }

    /** Returns the packets of a UDP query and its reply, for {@link #measure}. With DSR, the reply bypasses Weir. */
    List<Driver.Step> udpQuery(Addresses addresses) {
        Driver.Step query = fromClient(Frame.udp(addresses, true, addresses.vip(), Addresses.VIP_PORT, Frame.BYTES));
        Driver.Step reply = fromTarget(
                Frame.udp(translated(addresses), false, addresses.target(), Addresses.TARGET_PORT, Frame.BYTES));
        return mode == Mode.DSR
                ? List.of(query)
                : List.of(query.with(Driver.NatSourceAction.RECORD), reply.with(Driver.NatSourceAction.REPLY));
    }

    /** Returns the addresses that the target sees. */
    private Addresses translated(Addresses addresses) {
        // In full NAT, this address is a placeholder. The packet generator fills in the address that Weir picks.
        byte[] source = mode == Mode.FULL_NAT
                ? Addresses.bytes(sources(addresses).findFirst().orElseThrow())
                : addresses.client();
        return new Addresses(addresses.family(), source, addresses.vip(), addresses.target());
    }

    /**
     * Opens connections one at a time, and returns the median nanoseconds per handshake. This includes timing overhead,
     * so use it only for comparisons.
     */
    double measureSingleHandshakes(Addresses addresses, int firstFlow, int flows) throws Exception {
        Frame syn = Frame.toVip(addresses, Frame.SYN, 1, 0).withoutPayload(addresses);
        Frame ack = Frame.toVip(addresses, Frame.ACK, 2, 1001).withoutPayload(addresses);
        Frame headerAck = Frame.fromTarget(addresses, Frame.ACK, 1001, 2).withoutPayload(addresses);
        return router.callIn(Router.BALANCER, () -> {
            double[] nanos = new double[flows];
            // The TC program must be run separately after an XDP_PASS, so packets are injected one at a time.
            for (int i = 0; i < flows; i++) {
                Forwarded forwardedSyn = forward(frameForFlow(syn, addresses, firstFlow + i), clientIfindex);
                // The SYN-ACK must acknowledge the forwarded SYN, whose sequence number Weir may have changed.
                long sequence = ByteBuffer.wrap(forwardedSyn.packet()).getInt(syn.portOffset() + 4);
                Frame synAck = Frame.fromTarget(addresses, Frame.SYN | Frame.ACK, 1000, sequence + 1)
                        .withoutPayload(addresses);
                nanos[i] = forwardedSyn.nanos()
                        + forward(replyTo(forwardedSyn.packet(), synAck, addresses), serverIfindex)
                                .nanos()
                        + forward(frameForFlow(ack, addresses, firstFlow + i), clientIfindex)
                                .nanos();
                if (sendsProxyHeader) {
                    nanos[i] += forward(replyTo(forwardedSyn.packet(), headerAck, addresses), serverIfindex)
                            .nanos();
                }
            }
            return new Samples(nanos).median();
        });
    }

    /** A forwarded packet, and the time that it spent in the node's BPF programs. */
    private record Forwarded(byte[] packet, int nanos) {}

    private Forwarded forward(byte[] frame, int interfaceIndex) {
        TestRun.Result xdp = TestRun.xdp(frame, interfaceIndex).run(program);
        if (xdp.action() == Packets.XDP_REDIRECT) {
            return new Forwarded(xdp.packet(), xdp.nanos());
        }
        if (xdp.action() != Packets.XDP_PASS) {
            throw new IllegalStateException("a packet of a handshake got the XDP action " + xdp.action());
        }
        TestRun.Result tc =
                TestRun.skb(xdp.packet(), interfaceIndex, interfaceIndex).run(tcProgram);
        if (tc.action() != TC_REDIRECT) {
            throw new IllegalStateException("a packet of a handshake got the TC action " + tc.action());
        }
        return new Forwarded(tc.packet(), xdp.nanos() + tc.nanos());
    }

    /** Throws if the node has fewer than this many established TCP connections. */
    void requireEstablished(int connections) {
        String command = "connections --state established --limit " + connections + " --pin-path " + node.pins();
        String count = router.shell(Router.BALANCER, node.checkout().command(command) + " | grep -c ^tcp || true")
                .strip();
        if (!count.equals(Integer.toString(connections))) {
            throw new IllegalStateException(count + " of " + connections + " handshakes were completed");
        }
    }

    /**
     * Establishes UDP flows 0 to {@code flows - 1}. Weir treats a UDP flow as established after a request, a reply and
     * a second request. With DSR, replies bypass Weir, so the two requests are sent a second apart.
     */
    void establishUdp(Addresses addresses, Frame datagram, int flows) throws Exception {
        Frame reply = Frame.udp(addresses, false, addresses.target(), Addresses.TARGET_PORT, Frame.BYTES);
        router.callIn(Router.BALANCER, () -> {
            for (int flow = 0; flow < flows; flow++) {
                byte[] forwarded = send(frameForFlow(datagram, addresses, flow), clientIfindex);
                if (mode != Mode.DSR) {
                    send(replyTo(forwarded, reply, addresses), serverIfindex);
                }
            }
            if (mode == Mode.DSR) {
                Thread.sleep(UNANSWERED_UDP_DELAY);
            }
            for (int flow = 0; flow < flows; flow++) {
                send(frameForFlow(datagram, addresses, flow), clientIfindex);
            }
            return true;
        });
    }

    private static byte[] frameForFlow(Frame frame, Addresses addresses, int flow) {
        return ByteBuffer.wrap(frame.bytes().clone())
                .putInt(frame.addressOffset(), Addresses.clientWord(addresses.clientWord(), flow))
                .putShort(frame.portOffset(), (short) Addresses.clientPort(flow))
                .array();
    }

    /**
     * Returns {@code reply} with its destination set to the source address and port of {@code forwarded}. The checksums
     * are not updated, because the data path does not verify them.
     */
    private static byte[] replyTo(byte[] forwarded, Frame reply, Addresses addresses) {
        int length = addresses.target().length;
        int sourceOffset = ETHERNET_BYTES + (addresses.v4() ? 12 : 8);
        int portsOffset = sourceOffset + 2 * length;
        return ByteBuffer.wrap(reply.bytes().clone())
                .put(sourceOffset + length, Arrays.copyOfRange(forwarded, sourceOffset, sourceOffset + length))
                .put(portsOffset + 2, Arrays.copyOfRange(forwarded, portsOffset, portsOffset + 2))
                .array();
    }

    private byte[] send(byte[] frame, int interfaceIndex) {
        TestRun.Result result = TestRun.xdp(frame, interfaceIndex).run(program);
        if (result.action() != Packets.XDP_REDIRECT) {
            throw new IllegalStateException("a new flow's packet got the XDP action " + result.action());
        }
        return result.packet();
    }

    /** Returns the nanoseconds per packet, excluding the time to generate the packet. */
    double measure(
            Addresses addresses,
            List<Driver.Step> steps,
            Driver.FlowOrder flowOrder,
            long flows,
            int packets,
            int expectedAction)
            throws Exception {
        Driver.Plan plan = new Driver.Plan(addresses, steps, flowOrder, flows);
        return router.callIn(
                Router.BALANCER,
                () -> driver.run(plan, slot, packets, expectedAction)
                        - driver.run(plan, Driver.EMPTY_PROGRAM, packets, expectedAction));
    }

    /**
     * Returns the TC program's median time per packet, in nanoseconds.
     *
     * <p>The program modifies its input, so each packet must be run and timed separately. That adds overhead, so use
     * the result only for comparisons.
     */
    double measureTc(Driver.Step step, int packets) throws Exception {
        TestRun run = TestRun.skb(step.frame().bytes(), step.interfaceIndex(), step.interfaceIndex());
        return router.callIn(Router.BALANCER, () -> {
            double[] nanos = new double[packets];
            for (int i = 0; i < packets; i++) {
                TestRun.Result result = run.run(tcProgram);
                if (result.action() != TC_REDIRECT) {
                    throw new IllegalStateException("a packet got the TC action " + result.action());
                }
                nanos[i] = result.nanos();
            }
            return new Samples(nanos).median();
        });
    }

    @Override
    public void close() {
        tcProgram.close();
        program.close();
        node.close();
        router.close();
    }
}
