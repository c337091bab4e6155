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

    private static final int PACKETS = 3;
    private static final int SINGLE_FLOWS = 200;

    /**
     * Multiplies the usual number of rounds. The configurations take turns, so with more rounds, background noise
     * affects them more evenly.
     */
    private static final int ROUNDS_FACTOR = 3;

    /** Runs one benchmark round on a node, and returns the nanoseconds per handshake. */
    private interface Turn {
        double on(DrivenNode node, int round) throws Exception;
    }

    @Override
    public String name() {
        return "handshake";
    }

    @Override
    public String method() {
        return "ns for SYN, SYN-ACK and ACK together, in the programs of running nodes. In batches: in XDP, as in 'packets'."
                + " One by one: a system call for each packet, in XDP and then in TC if XDP passes it; that includes reading"
                + " the clock, but not the kernel's socket buffer. A PROXY header adds the target's ACK as a fourth packet.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        int rounds = ROUNDS_FACTOR * effort.rounds();
        try (Driver driver = new Driver();
                DrivenNode nat = new DrivenNode(Checkout.OWN, Mode.NAT, driver, 1);
                DrivenNode full = new DrivenNode(Checkout.OWN, Mode.FULL_NAT, driver, 2);
                DrivenNode header = new DrivenNode(Checkout.OWN, Mode.FULL_NAT, true, driver, 3)) {
            List<Addresses> families = List.of(Addresses.V4, Addresses.V6);
            int singles = rounds * SINGLE_FLOWS;
            for (Addresses net : families) {
                // Skip the flow numbers that measureSingleHandshakes() uses below. Otherwise both measurements would
                // use the same client addresses and ports.
                driver.goOnFrom(singles);
                Row row = inTurns(
                        "in batches, v" + net.family(),
                        Map.of(NAT, nat, FULL, full),
                        rounds,
                        (node, _) -> PACKETS * batch(node, net));
                rows.accept(row.with(Goal.atMost(FULL + " / " + NAT, row.ratio(FULL, NAT), 1.4)));
            }
            for (Addresses net : families) {
                Row row = inTurns(
                        "one by one, v" + net.family(),
                        Map.of(NAT, nat, FULL, full, HEADER, header),
                        rounds,
                        (node, round) -> node.measureSingleHandshakes(net, round * SINGLE_FLOWS, SINGLE_FLOWS));
                rows.accept(row.noting("%s / %s %s, %s / %2$s %s"
                        .formatted(
                                FULL,
                                NAT,
                                Numbers.text(row.ratio(FULL, NAT)),
                                HEADER,
                                Numbers.text(row.ratio(HEADER, NAT)))));
            }
            for (DrivenNode node : List.of(nat, full)) {
                node.requireEstablished(families.size() * (singles + rounds * Driver.TOGETHER));
            }
            header.requireEstablished(families.size() * singles);
        }
    }

    /** Returns the nanoseconds per packet in one batch of handshakes. */
    private static double batch(DrivenNode node, Addresses net) throws Exception {
        return node.measure(
                net,
                node.handshake(net),
                Driver.Pick.SEQUENCE,
                1L << 32,
                PACKETS * Driver.TOGETHER,
                Packets.XDP_REDIRECT);
    }

    private static Row inTurns(String name, Map<String, DrivenNode> nodes, int rounds, Turn turn) throws Exception {
        Map<String, Samples> values = new TreeMap<>();
        nodes.keySet().forEach(column -> values.put(column, new Samples(new double[rounds])));
        List<String> columns = List.copyOf(values.keySet());
        for (int round = 0; round < rounds; round++) {
            // Reverse the order of the nodes in odd rounds, so that the state of the CPU caches favors no node.
            for (String column : round % 2 == 0 ? columns : columns.reversed()) {
                values.get(column).values()[round] = turn.on(nodes.get(column), round);
            }
        }
        return Row.of(name, "ns a handshake", values);
    }
}
