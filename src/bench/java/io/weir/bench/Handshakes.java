// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.model.Mode;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Compares the cost of a TCP handshake in three setups: NAT, full NAT, and full NAT with a PROXY header. */
final class Handshakes implements Part {

    private static final String NAT = "nat";
    private static final String FULL = "full NAT";
    private static final String HEADER = "PROXY header";

    private static final int HANDSHAKE_PACKETS = 3;
    private static final int SINGLE_FLOWS = 200;

    /** This benchmark is sensitive to noise, so it runs three times the usual number of rounds. */
    private static final int ROUNDS_FACTOR = 3;

    /** Runs one benchmark round on a node, and returns the nanoseconds per handshake. */
    private interface Measurement {
        double measure(DrivenNode node, int round) throws Exception;
    }

    @Override
    public String name() {
        return "handshake";
    }

    @Override
    public String description() {
        return "ns for SYN, SYN-ACK and ACK together, in the programs of running nodes. In batches: in XDP, as in 'packets'."
                + " One by one: a system call for each packet, in XDP and then in TC if XDP passes it; that includes reading"
                + " the clock, but not the kernel's socket buffer. A PROXY header adds the target's ACK as a fourth packet.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        int rounds = ROUNDS_FACTOR * effort.rounds();
        try (Driver driver = new Driver();
                DrivenNode nat = new DrivenNode(Checkout.WORKING_TREE, Mode.NAT, driver, 1);
                DrivenNode full = new DrivenNode(Checkout.WORKING_TREE, Mode.FULL_NAT, driver, 2);
                DrivenNode withHeader = new DrivenNode(
                        Checkout.WORKING_TREE, Mode.FULL_NAT, DrivenNode.Option.PROXY_HEADER, driver, 3)) {
            List<Addresses> families = List.of(Addresses.V4, Addresses.V6);
            int singleFlows = rounds * SINGLE_FLOWS;
            for (Addresses addresses : families) {
                // Skip ahead, so that the two measurements use different flows.
                driver.resumeAfter(singleFlows);
                Row row = measureInterleaved(
                        "in batches, v" + addresses.family(),
                        Map.of(NAT, nat, FULL, full),
                        rounds,
                        (node, _) -> HANDSHAKE_PACKETS * measureBatch(node, addresses));
                rows.accept(row.withGoal(Goal.atMost(FULL + " / " + NAT, row.ratio(FULL, NAT), 1.4)));
            }
            for (Addresses addresses : families) {
                Row row = measureInterleaved(
                        "one by one, v" + addresses.family(),
                        Map.of(NAT, nat, FULL, full, HEADER, withHeader),
                        rounds,
                        (node, round) -> node.measureSingleHandshakes(addresses, round * SINGLE_FLOWS, SINGLE_FLOWS));
                rows.accept(row.withNote("%s / %s %s, %s / %2$s %s"
                        .formatted(
                                FULL,
                                NAT,
                                Numbers.format(row.ratio(FULL, NAT)),
                                HEADER,
                                Numbers.format(row.ratio(HEADER, NAT)))));
            }
            for (DrivenNode node : List.of(nat, full)) {
                node.requireEstablished(families.size() * (singleFlows + rounds * Driver.BATCH_FLOWS));
            }
            withHeader.requireEstablished(families.size() * singleFlows);
        }
    }

    /** Returns the nanoseconds per packet in one batch of handshakes. */
    private static double measureBatch(DrivenNode node, Addresses addresses) throws Exception {
        return node.measure(
                addresses,
                node.handshake(addresses),
                Driver.FlowOrder.SEQUENCE,
                1L << 32,
                HANDSHAKE_PACKETS * Driver.BATCH_FLOWS,
                Packets.XDP_REDIRECT);
    }

    private static Row measureInterleaved(
            String name, Map<String, DrivenNode> nodes, int rounds, Measurement measurement) throws Exception {
        Map<String, Samples> values = new TreeMap<>();
        nodes.keySet().forEach(column -> values.put(column, new Samples(new double[rounds])));
        List<String> columns = List.copyOf(values.keySet());
        for (int round = 0; round < rounds; round++) {
            // Reverse the order of the nodes in odd rounds, so that the state of the CPU caches favors no node.
            for (String column : round % 2 == 0 ? columns : columns.reversed()) {
                values.get(column).values()[round] = measurement.measure(nodes.get(column), round);
            }
        }
        return Row.of(name, "ns a handshake", values);
    }
}
