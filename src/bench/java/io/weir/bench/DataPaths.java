// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.bench.DrivenNode.Option;
import io.weir.linux.NetworkNamespace;
import io.weir.model.Mode;
import io.weir.model.Plural;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Compares the time per packet of two Weir builds. To reduce noise, the builds take turns and are restarted several
 * times.
 *
 * <p>The memory placement of BPF programs and maps changes the time by up to 15%, so each start is only one sample.
 */
record DataPaths(Checkout current, Checkout baseline) implements Part {

    static final String NAME = "data-path";

    private static final String CURRENT = "this tree";
    private static final String BASELINE = "the other";
    private static final int FLOWS = 1 << 16;
    private static final int UDP_FLOWS = 1 << 10;
    private static final int PACKETS = 10_000;
    private static final int TC_PACKETS = 100;
    private static final int NEW_FLOW_PACKETS = 2048;
    private static final int BURSTS = 40;
    private static final int RECONNECT_BURSTS = 10;

    /** The ports of one source address, with the default {@code net.ipv4.ip_local_port_range}. */
    private static final int SOURCE_PORTS = 36_280;

    /** A port cannot be reused for 250 ms after its connection has closed; see {@code bpf/mode/port_cost.h}. */
    private static final Duration PORT_REUSE_DELAY = Duration.ofMillis(300);

    /** A flow caches the next hop to its client for about a second; see {@code bpf/output/next_hop.h}. */
    private static final Duration NEXT_HOP_LIFETIME = Duration.ofMillis(1300);

    /** More bursts would leave too few ports that are old enough to be reused. */
    private static final int PORT_REUSE_BURSTS = 5;

    /** A row counts as slower if its whole confidence interval lies above this ratio. */
    private static final double MAX_RATIO = 1.05;

    /** Measures one burst of packets on a node, in nanoseconds per packet. */
    private interface Burst {
        double measure(DrivenNode node) throws Exception;
    }

    /**
     * One sample in the comparison of two Weir builds.
     *
     * @param current this build's median nanoseconds per packet
     * @param baseline the baseline build's median nanoseconds per packet
     * @param ratio the median ratio of this build's time to the baseline's time
     */
    record Sample(double current, double baseline, double ratio) {}

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public String description() {
        return "ns a packet as in 'packets', in the programs of two running nodes, which alternate every few"
                + " milliseconds. Each start of the nodes is one sample. The ratio is the median over the starts, with"
                + " its 95 % confidence interval. The other is " + baseline.root() + ".";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        for (Mode mode : Mode.values()) {
            compare(mode, Option.NONE, effort, rows);
        }
        compare(Mode.FULL_NAT, Option.RATE_LIMIT, effort, rows);
        compare(Mode.FULL_NAT, Option.ONE_SOURCE, effort, rows);
    }

    private void compare(Mode mode, Option option, Effort effort, Consumer<Row> rows) throws Exception {
        Map<String, List<Sample>> results = new LinkedHashMap<>();
        for (int start = 0; start < effort.rounds(); start++) {
            startAndMeasure(mode, option, start % 2 == 0, results);
        }
        results.forEach((name, samples) -> rows.accept(row(name, samples)));
    }

    private void startAndMeasure(Mode mode, Option option, boolean currentFirst, Map<String, List<Sample>> results)
            throws Exception {
        try (Driver driver = new Driver();
                DrivenNode first = new DrivenNode(currentFirst ? current : baseline, mode, option, driver, 1);
                DrivenNode second = new DrivenNode(currentFirst ? baseline : current, mode, option, driver, 2)) {
            NodePair pair = currentFirst ? new NodePair(first, second, results) : new NodePair(second, first, results);
            // Measure on a new thread, and pin only that thread to a CPU. The calling thread must stay unpinned,
            // because the nodes that it starts later would inherit its CPU affinity.
            NetworkNamespace.run(Path.of("/proc/self/ns/net"), () -> {
                Core.of(Runtime.getRuntime().availableProcessors() - 1).pin();
                for (Addresses addresses : List.of(Addresses.V4, Addresses.V6)) {
                    String name =
                            mode.name().toLowerCase(Locale.ROOT).replace('_', '-') + ", v" + addresses.family() + ", ";
                    if (option == Option.NONE) {
                        compareEstablishedFlows(name, pair, mode, addresses);
                    }
                    driver.resumeAfter(FLOWS);
                    switch (option) {
                        case ONE_SOURCE -> comparePortReuse(name, pair, addresses);
                        case RATE_LIMIT -> compareNewFlows(name + "rate limit, ", pair, mode, addresses);
                        default -> compareNewFlows(name, pair, mode, addresses);
                    }
                }
                return true;
            });
        }
    }

    static Row row(String name, List<Sample> results) {
        Map<String, Samples> values = new LinkedHashMap<>();
        values.put(
                CURRENT,
                new Samples(results.stream().mapToDouble(Sample::current).toArray()));
        values.put(
                BASELINE,
                new Samples(results.stream().mapToDouble(Sample::baseline).toArray()));
        Samples ratios = new Samples(results.stream().mapToDouble(Sample::ratio).toArray());
        Samples interval = ratios.confidenceIntervalOfMedian();
        return Row.of(name, "ns a packet", values)
                .withGoal(Goal.atMost("lower bound of the ratio", interval.min(), MAX_RATIO))
                .withNote(String.format(
                        Locale.ROOT, "ratio %.2f, %.2f to %.2f", ratios.median(), interval.min(), interval.max()));
    }

    private static void compareEstablishedFlows(String name, NodePair pair, Mode mode, Addresses addresses)
            throws Exception {
        Map<DrivenNode, Driver.Step> replies = Map.of(
                pair.currentNode,
                pair.currentNode.establish(addresses, FLOWS),
                pair.baselineNode,
                pair.baselineNode.establish(addresses, FLOWS));
        Frame unmatched = Frame.tcp(addresses, true, addresses.vip(), Packets.OTHER_PORT, Frame.ACK, 1, 1);
        pair.compare(
                name + "not for a listener",
                node -> node.measure(
                        addresses,
                        List.of(node.fromClient(unmatched)),
                        Driver.FlowOrder.SAME,
                        1,
                        PACKETS,
                        Packets.XDP_PASS));
        Frame request = Frame.toVip(addresses, Frame.ACK, 2, 1001);
        for (int flows : List.of(1, 1 << 10, FLOWS)) {
            pair.compare(
                    name + "to the target, " + Plural.of(flows, "flow"),
                    node -> measureForwarding(
                            node, addresses, List.of(node.fromClient(request)), Driver.FlowOrder.RANDOM, flows));
        }
        pair.compare(
                name + "to the target, 1 flow, in TC", node -> node.measureTc(node.fromClient(request), TC_PACKETS));
        if (mode != Mode.DSR) {
            pair.compare(
                    name + "to the client, 1 flow",
                    node -> measureForwarding(node, addresses, List.of(replies.get(node)), Driver.FlowOrder.SAME, 1));
            pair.compare(name + "to the client, 1 flow, in TC", node -> node.measureTc(replies.get(node), TC_PACKETS));
            compareIdleFlows(name, pair, addresses);
        }
        Frame datagram = Frame.udp(addresses, true, addresses.vip(), Addresses.VIP_PORT, Frame.BYTES);
        pair.currentNode.establishUdp(addresses, datagram, UDP_FLOWS);
        pair.baselineNode.establishUdp(addresses, datagram, UDP_FLOWS);
        pair.compare(
                name + "UDP to the target, " + Plural.of(UDP_FLOWS, "flow"),
                node -> measureForwarding(
                        node, addresses, List.of(node.fromClient(datagram)), Driver.FlowOrder.RANDOM, UDP_FLOWS));
    }

    /** Measures connections that pause between requests, so that each reply needs a route lookup. */
    private static void compareIdleFlows(String name, NodePair pair, Addresses addresses) throws Exception {
        Thread.sleep(NEXT_HOP_LIFETIME);
        Map<DrivenNode, AtomicInteger> batches =
                Map.of(pair.currentNode, new AtomicInteger(), pair.baselineNode, new AtomicInteger());
        pair.compare(
                name + "a request or a reply after a pause",
                FLOWS / Driver.BATCH_FLOWS,
                node -> node.measureExchanges(addresses, batches.get(node).getAndIncrement(), FLOWS));
    }

    private static void compareNewFlows(String name, NodePair pair, Mode mode, Addresses addresses) throws Exception {
        Frame syn = Frame.toVip(addresses, Frame.SYN, 1, 0);
        if (mode != Mode.DSR) {
            pair.compare(
                    name + "a packet of a handshake",
                    node -> measureNewFlows(node, addresses, node.handshake(addresses)));
        }
        pair.compare(
                name + "a packet of a short connection",
                BURSTS / 2,
                node -> measureNewFlows(node, addresses, node.shortConnection(addresses, 1)));
        if (mode != Mode.DSR) {
            pair.compare(
                    name + "a packet of a short connection from a reused client port",
                    RECONNECT_BURSTS,
                    node -> node.measureReconnects(addresses));
        }
        pair.compare(name + "SYN", node -> measureNewFlows(node, addresses, List.of(node.fromClient(syn))));
        pair.compare(
                name + "a packet of a new UDP flow",
                node -> measureNewFlows(node, addresses, node.udpQuery(addresses)));
    }

    /** Measures short connections to a busy target, which has nearly all source ports in TIME-WAIT. */
    private static void comparePortReuse(String name, NodePair pair, Addresses addresses) throws Exception {
        Map<DrivenNode, Random> sequences = Map.of(pair.currentNode, new Random(1), pair.baselineNode, new Random(1));
        Burst connections = node -> measureNewFlows(
                node,
                addresses,
                node.shortConnection(addresses, sequences.get(node).nextInt()));
        for (int batch = 0; batch < SOURCE_PORTS / Driver.BATCH_FLOWS; batch++) {
            connections.measure(pair.currentNode);
            connections.measure(pair.baselineNode);
        }
        Thread.sleep(PORT_REUSE_DELAY);
        pair.compare(name + "reused ports, a packet of a short connection", PORT_REUSE_BURSTS, connections);
    }

    private static double measureForwarding(
            DrivenNode node, Addresses addresses, List<Driver.Step> steps, Driver.FlowOrder flowOrder, int flows)
            throws Exception {
        return node.measure(addresses, steps, flowOrder, flows, PACKETS, Packets.XDP_REDIRECT);
    }

    private static double measureNewFlows(DrivenNode node, Addresses addresses, List<Driver.Step> steps)
            throws Exception {
        return node.measure(
                addresses, steps, Driver.FlowOrder.SEQUENCE, 1L << 32, NEW_FLOW_PACKETS, Packets.XDP_REDIRECT);
    }

    private record NodePair(DrivenNode currentNode, DrivenNode baselineNode, Map<String, List<Sample>> results) {

        void compare(String name, Burst burst) throws Exception {
            compare(name, BURSTS, burst);
        }

        void compare(String name, int bursts, Burst burst) throws Exception {
            Map<DrivenNode, double[]> nanos = Map.of(currentNode, new double[bursts], baselineNode, new double[bursts]);
            for (int burstIndex = 0; burstIndex < bursts; burstIndex++) {
                // Alternate the order, because running first or second affects what the CPU caches hold.
                for (DrivenNode node :
                        burstIndex % 2 == 0 ? List.of(currentNode, baselineNode) : List.of(baselineNode, currentNode)) {
                    nanos.get(node)[burstIndex] = burst.measure(node);
                }
            }
            Samples current = new Samples(nanos.get(currentNode));
            Samples baseline = new Samples(nanos.get(baselineNode));
            results.computeIfAbsent(name, _ -> new ArrayList<>())
                    .add(new Sample(current.median(), baseline.median(), current.ratioTo(baseline)));
        }
    }
}
