// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.linux.NetworkNamespace;
import io.weir.model.Mode;
import io.weir.model.Plural;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Compares the time per packet of two Weir builds. The benchmark alternates between the builds every few milliseconds,
 * because the speed of a shared machine varies within seconds.
 *
 * <p>The memory placement of the BPF programs and maps changes the time by up to 15 %. So each build is started several
 * times, and each start gives one sample.
 */
record DataPaths(Checkout own, Checkout other) implements Part {

    static final String NAME = "data-path";

    private static final String OWN = "this tree";
    private static final String OTHER = "the other";
    private static final int FLOWS = 1 << 16;
    private static final int UDP_FLOWS = 1 << 10;
    private static final int PACKETS = 10_000;
    private static final int TC_PACKETS = 100;
    private static final int OPENINGS = 2048;
    private static final int TURNS = 40;

    /** Measures one burst of packets on a node, in nanoseconds per packet. */
    private interface Burst {
        double on(DrivenNode node) throws Exception;
    }

    /**
     * One sample in the comparison of two Weir builds.
     *
     * @param own this build's median nanoseconds per packet
     * @param other the baseline build's median nanoseconds per packet
     * @param ratio the median ratio of this build's time to the baseline's time
     */
    private record Start(double own, double other, double ratio) {}

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public String method() {
        return "ns a packet as in 'packets', in the programs of two running nodes, which alternate every few"
                + " milliseconds. Each start of the nodes is one sample. The ratio is the median over the starts, with"
                + " its 95 % confidence interval. The other is " + other.root() + ".";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        for (Mode mode : Mode.values()) {
            Map<String, List<Start>> starts = new LinkedHashMap<>();
            for (int start = 0; start < effort.rounds(); start++) {
                startAndMeasure(mode, start % 2 == 0, starts);
            }
            starts.forEach((name, samples) -> rows.accept(row(name, samples)));
        }
    }

    private void startAndMeasure(Mode mode, boolean ownFirst, Map<String, List<Start>> starts) throws Exception {
        try (Driver driver = new Driver();
                DrivenNode first = new DrivenNode(ownFirst ? own : other, mode, driver, 1);
                DrivenNode second = new DrivenNode(ownFirst ? other : own, mode, driver, 2)) {
            Pair pair = ownFirst ? new Pair(first, second, starts) : new Pair(second, first, starts);
            // Measure on a new thread, and pin only that thread to a CPU. The calling thread must stay unpinned,
            // because the nodes that it starts later would inherit its CPU affinity.
            NetworkNamespace.run(Path.of("/proc/self/ns/net"), () -> {
                Core.of(Runtime.getRuntime().availableProcessors() - 1).pin();
                measure(pair, driver, mode, Addresses.V4);
                measure(pair, driver, mode, Addresses.V6);
                return true;
            });
        }
    }

    private static Row row(String name, List<Start> starts) {
        Map<String, Samples> values = new LinkedHashMap<>();
        values.put(OWN, new Samples(starts.stream().mapToDouble(Start::own).toArray()));
        values.put(OTHER, new Samples(starts.stream().mapToDouble(Start::other).toArray()));
        Samples ratios = new Samples(starts.stream().mapToDouble(Start::ratio).toArray());
        Samples interval = ratios.confidenceIntervalOfMedian();
        return Row.of(name, "ns a packet", values)
                .noting(String.format(
                        Locale.ROOT, "ratio %.2f, %.2f to %.2f", ratios.median(), interval.min(), interval.max()));
    }

    private static void measure(Pair pair, Driver driver, Mode mode, Addresses net) throws Exception {
        String name = mode.name().toLowerCase(Locale.ROOT).replace('_', '-') + ", v" + net.family() + ", ";
        Map<DrivenNode, Driver.Step> replies =
                Map.of(pair.ours, pair.ours.establish(net, FLOWS), pair.theirs, pair.theirs.establish(net, FLOWS));
        Frame unmatched = Frame.tcp(net, true, net.vip(), Packets.OTHER_PORT, Frame.ACK, 1, 1);
        pair.compare(
                name + "not for a listener",
                node -> node.measure(
                        net, List.of(node.fromClient(unmatched)), Driver.Pick.SAME, 1, PACKETS, Packets.XDP_PASS));
        Frame request = Frame.toVip(net, Frame.ACK, 2, 1001);
        for (int flows : List.of(1, 1 << 10, FLOWS)) {
            pair.compare(
                    name + "to the target, " + Plural.of(flows, "flow"),
                    node -> forward(node, net, List.of(node.fromClient(request)), Driver.Pick.RANDOM, flows));
        }
        pair.compare(
                name + "to the target, 1 flow, in TC", node -> node.measureTc(node.fromClient(request), TC_PACKETS));
        if (mode != Mode.DSR) {
            pair.compare(
                    name + "to the client, 1 flow",
                    node -> forward(node, net, List.of(replies.get(node)), Driver.Pick.SAME, 1));
            pair.compare(name + "to the client, 1 flow, in TC", node -> node.measureTc(replies.get(node), TC_PACKETS));
        }
        Frame datagram = Frame.udp(net, true, net.vip(), Addresses.VIP_PORT, Frame.BYTES);
        pair.ours.establishUdp(net, datagram, UDP_FLOWS);
        pair.theirs.establishUdp(net, datagram, UDP_FLOWS);
        pair.compare(
                name + "UDP to the target, " + Plural.of(UDP_FLOWS, "flow"),
                node -> forward(node, net, List.of(node.fromClient(datagram)), Driver.Pick.RANDOM, UDP_FLOWS));
        driver.goOnFrom(FLOWS);
        Frame syn = Frame.toVip(net, Frame.SYN, 1, 0);
        if (mode != Mode.DSR) {
            pair.compare(name + "a packet of a handshake", node -> open(node, net, node.handshake(net)));
        }
        pair.compare(name + "SYN", node -> open(node, net, List.of(node.fromClient(syn))));
    }

    private static double forward(DrivenNode node, Addresses net, List<Driver.Step> steps, Driver.Pick pick, int flows)
            throws Exception {
        return node.measure(net, steps, pick, flows, PACKETS, Packets.XDP_REDIRECT);
    }

    private static double open(DrivenNode node, Addresses net, List<Driver.Step> steps) throws Exception {
        return node.measure(net, steps, Driver.Pick.SEQUENCE, 1L << 32, OPENINGS, Packets.XDP_REDIRECT);
    }

    private record Pair(DrivenNode ours, DrivenNode theirs, Map<String, List<Start>> starts) {

        void compare(String name, Burst burst) throws Exception {
            Map<DrivenNode, double[]> nanos = Map.of(ours, new double[TURNS], theirs, new double[TURNS]);
            for (int turn = 0; turn < TURNS; turn++) {
                // Alternate the order, because running first or second affects what the CPU caches hold.
                for (DrivenNode node : turn % 2 == 0 ? List.of(ours, theirs) : List.of(theirs, ours)) {
                    nanos.get(node)[turn] = burst.on(node);
                }
            }
            Samples own = new Samples(nanos.get(ours));
            Samples other = new Samples(nanos.get(theirs));
            starts.computeIfAbsent(name, _ -> new ArrayList<>())
                    .add(new Start(own.median(), other.median(), own.ratioTo(other)));
        }
    }
}
