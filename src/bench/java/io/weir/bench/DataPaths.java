// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.linux.NetworkNamespace;
import io.weir.model.Mode;
import io.weir.model.Plural;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Compares the time per packet of this tree with that of another checkout. A shared machine changes its speed within
 * seconds, which hides small differences between separate runs. So both data paths run in one process, in short turns.
 */
record DataPaths(Path own, Path other) implements Part {

    static final String NAME = "data-path";

    private static final String OWN = "this tree";
    private static final String OTHER = "the other";
    private static final int FLOWS = 1 << 16;
    private static final int PACKETS = 30_000;
    private static final int OPENINGS = 2048;
    private static final int ROUNDS_FACTOR = 3;

    /** Measures one burst of packets on a node, in nanoseconds per packet. */
    private interface Burst {
        double on(DrivenNode node) throws Exception;
    }

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public String method() {
        return "ns a packet as in 'packets', in the XDP programs of two running nodes, which take turns every few"
                + " milliseconds. The ratio is the median over the turns, with the lower and upper quartile. The other is "
                + other + ".";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        for (Mode mode : Mode.values()) {
            try (Driver driver = new Driver();
                    DrivenNode ours = new DrivenNode(own, mode, driver, 1);
                    DrivenNode theirs = new DrivenNode(other, mode, driver, 2)) {
                Pair pair = new Pair(ours, theirs, ROUNDS_FACTOR * effort.rounds(), rows);
                // Pin a thread of its own, so that the nodes of the next mode do not inherit the CPU affinity.
                NetworkNamespace.run(Path.of("/proc/self/ns/net"), () -> {
                    Core.of(Runtime.getRuntime().availableProcessors() - 1).pin();
                    measure(pair, driver, mode, Addresses.V4);
                    measure(pair, driver, mode, Addresses.V6);
                    return true;
                });
            }
        }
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
        if (mode != Mode.DSR) {
            pair.compare(
                    name + "to the client, 1 flow",
                    node -> forward(node, net, List.of(replies.get(node)), Driver.Pick.SAME, 1));
        }
        driver.goOnFrom(FLOWS);
        Frame syn = Frame.toVip(net, Frame.SYN, 1, 0);
        Frame synAck = Frame.fromTarget(net, Frame.SYN | Frame.ACK, 1000, 2);
        if (mode == Mode.NAT) {
            pair.compare(
                    name + "a packet of a handshake",
                    node -> open(
                            node,
                            net,
                            List.of(node.fromClient(syn), node.fromTarget(synAck), node.fromClient(request))));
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

    private record Pair(DrivenNode ours, DrivenNode theirs, int rounds, Consumer<Row> rows) {

        void compare(String name, Burst burst) throws Exception {
            Map<DrivenNode, double[]> nanos = Map.of(ours, new double[rounds], theirs, new double[rounds]);
            for (int round = 0; round < rounds; round++) {
                // Alternate the order, because the second node of a round finds other data in the caches.
                for (DrivenNode node : round % 2 == 0 ? List.of(ours, theirs) : List.of(theirs, ours)) {
                    nanos.get(node)[round] = burst.on(node);
                }
            }
            Map<String, Samples> values = new LinkedHashMap<>();
            values.put(OWN, new Samples(nanos.get(ours)));
            values.put(OTHER, new Samples(nanos.get(theirs)));
            Samples ratios = values.get(OWN).with(values.get(OTHER), (first, second) -> first / second);
            rows.accept(Row.of(name, "ns a packet", values)
                    .noting(String.format(
                            Locale.ROOT,
                            "ratio %.2f, %.2f to %.2f",
                            ratios.median(),
                            ratios.quantile(0.25),
                            ratios.quantile(0.75))));
        }
    }
}
