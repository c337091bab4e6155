package io.weir.bench;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.Sizes;
import io.weir.model.Flow;
import io.weir.model.Settings;
import io.weir.stats.Reason;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;

/** Uses BPF_PROG_TEST_RUN to compare the time per packet of Weir's data path with a minimal baseline program. */
final class Packets implements Part {

    private static final int CONNECTIONS = 1 << 20;
    private static final List<Integer> FLOWS = List.of(1, 1 << 10, 1 << 17, 1 << 20);

    /** The number of new connections per measurement. It is kept small so that the flow tables never fill up. */
    private static final int OPENINGS = 10_000;

    /**
     * The TCP sequence offset and the target's window scale for the benchmark's SNI-routed flows. The scale differs
     * from Weir's own, so that the benchmark includes the cost of converting each reply's window.
     *
     * <p>A scale is stored plus 1, so 8 stands for Linux's usual scale of 7.
     */
    private static final Flow.Splice SPLICE = new Flow.Splice(0x5eed_1e55, 8);

    /**
     * The performance goal for a packet that matches no listener. Handling the packet may take at most this fraction of
     * the time of one main memory access. This unit makes the goal scale with the machine's speed.
     */
    private static final double UNMATCHED_ACCESSES = 0.43;

    static final int XDP_PASS = 2;
    static final int XDP_REDIRECT = 4;

    static final int OTHER_PORT = 9;
    private static final byte[] OTHER_V4 = Addresses.bytes("192.0.2.99");
    private static final byte[] OTHER_V6 = Addresses.bytes("fd30::99");

    @Override
    public String name() {
        return "packets";
    }

    @Override
    public String method() {
        return "ns a packet by BPF_PROG_TEST_RUN; the header is restored, a random flow picked and the program tail-called; the"
                + " cost of a program that does nothing is subtracted. Tables for " + CONNECTIONS + " connections.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.inside(Router.BALANCER, () -> {
                measure(router, effort, rows);
                return true;
            });
        }
    }

    private void measure(Router router, Effort effort, Consumer<Row> rows) {
        try (Driver driver = new Driver()) {
            WeirTables.Wire wire = router.wire(driver);
            Turns turns = new Turns(driver, effort);
            try (Contenders contenders = new Contenders(driver, wire, CONNECTIONS)) {
                unmatched(rows, turns, contenders);
                openings(rows, turns, contenders);
            }
            try (Contenders contenders = new Contenders(driver, wire, CONNECTIONS);
                    FlowTable v4 = contenders.table(Addresses.V4);
                    FlowTable v6 = contenders.table(Addresses.V6)) {
                contenders.installFlows();
                established(rows, turns, contenders, v4, v6);
                memoryLatency(rows);
                lookups(rows, effort, v4, v6);
                flood(rows, turns, CONNECTIONS);
            }
            variants(rows, turns, driver, wire, Addresses.V4);
            variants(rows, turns, driver, wire, Addresses.V6);
            int usual = Settings.DEFAULT.maxConnections();
            try (Contenders contenders = new Contenders(driver, wire, usual)) {
                contenders.installFlows();
                flood(rows, turns, usual);
            }
        }
    }

    private void unmatched(Consumer<Row> rows, Turns turns, Contenders contenders) {
        Map<String, Turns.Turn> otherPort = Map.of(
                "prototype v4", unmatchedPacket(Addresses.V4, Contenders.prototype(), Addresses.V4.vip(), OTHER_PORT),
                "weir v4", unmatchedPacket(Addresses.V4, Contenders.weir(Addresses.V4), Addresses.V4.vip(), OTHER_PORT),
                "weir v6",
                        unmatchedPacket(Addresses.V6, Contenders.weir(Addresses.V6), Addresses.V6.vip(), OTHER_PORT));
        Row row = turns.take("not for a listener: another port", otherPort, XDP_PASS);
        MemoryAccess access = MemoryAccess.measure();
        rows.accept(row.with(access.atMost("weir v4", row.median("weir v4"), UNMATCHED_ACCESSES)));
        Map<String, Turns.Turn> otherAddress = Map.of(
                "prototype v4", unmatchedPacket(Addresses.V4, Contenders.prototype(), OTHER_V4, Addresses.VIP_PORT),
                "weir v4", unmatchedPacket(Addresses.V4, Contenders.weir(Addresses.V4), OTHER_V4, Addresses.VIP_PORT),
                "weir v6", unmatchedPacket(Addresses.V6, Contenders.weir(Addresses.V6), OTHER_V6, Addresses.VIP_PORT));
        row = turns.take("not for a listener: its port, another address", otherAddress, XDP_PASS);
        rows.accept(row.with(access.atMost("weir v4", row.median("weir v4"), UNMATCHED_ACCESSES)));
        contenders.requireOnly(Reason.NOT_SERVICE);
    }

    private static Turns.Turn unmatchedPacket(Addresses net, int program, byte[] address, int port) {
        Frame frame = Frame.tcp(net, true, address, port, Frame.ACK, 1, 1);
        return new Turns.Turn(
                Driver.Plan.of(net, Router.index(Router.CLIENT_SIDE), 1 << 10, frame), program, () -> {}, 0);
    }

    private void openings(Consumer<Row> rows, Turns turns, Contenders contenders) {
        Row row = turns.take("SYN of a new connection", opening(Packets::synAlone), XDP_REDIRECT);
        rows.accept(row.with(Goal.atMost("weir v4 / prototype", row.ratio("weir v4", "prototype v4"), 1)));
        Row packet = turns.take("handshake", opening(Packets::handshake), XDP_REDIRECT);
        Map<String, Samples> whole = new LinkedHashMap<>();
        packet.values()
                .forEach((contender, samples) -> whole.put(contender, samples.with(samples, (one, same) -> 3 * one)));
        Row handshake = Row.of("SYN, SYN-ACK and ACK together", packet.unit(), whole)
                .noting("the prototype makes both its entries with the SYN");
        rows.accept(handshake
                .with(Goal.atMost("v4 / prototype", handshake.ratio("weir v4", "prototype v4"), 1.4))
                .with(Goal.atMost("v6 / prototype", handshake.ratio("weir v6", "prototype v4"), 1.58)));
        // Allow HALF_OPEN_EVICTED, because this benchmark fills the flow table with unanswered SYNs. The cost of
        // evicting those flows is part of the measurement.
        contenders.requireOnly(Reason.NONE, Reason.HALF_OPEN_EVICTED);
    }

    private static Map<String, Turns.Turn> opening(Function<Addresses, List<Driver.Step>> steps) {
        return Map.of(
                "prototype v4", opening(Addresses.V4, Contenders.prototype(), steps),
                "weir v4", opening(Addresses.V4, Contenders.weir(Addresses.V4), steps),
                "weir v6", opening(Addresses.V6, Contenders.weir(Addresses.V6), steps));
    }

    private static Turns.Turn opening(Addresses net, int program, Function<Addresses, List<Driver.Step>> steps) {
        Driver.Plan plan = new Driver.Plan(net, steps.apply(net), Driver.Pick.SEQUENCE, 1L << 32);
        return new Turns.Turn(plan, program, () -> {}, OPENINGS * plan.steps().size());
    }

    static List<Driver.Step> synAlone(Addresses net) {
        return List.of(byClient(Frame.toVip(net, Frame.SYN, 1, 0)));
    }

    private static List<Driver.Step> handshake(Addresses net) {
        return List.of(
                byClient(Frame.toVip(net, Frame.SYN, 1, 0)),
                new Driver.Step(
                        Frame.fromTarget(net, Frame.SYN | Frame.ACK, 1000, 2), Router.index(Router.SERVER_SIDE)),
                byClient(Frame.toVip(net, Frame.ACK, 2, 1001)));
    }

    private static Driver.Step byClient(Frame frame) {
        return new Driver.Step(frame, Router.index(Router.CLIENT_SIDE));
    }

    /** The direction in which the benchmark sends packets on an established connection. */
    enum Way {
        TO_TARGET("to the target"),
        TO_CLIENT("to the client"),
        /** Requests and replies alternate, as in most real connections. */
        BOTH("both in turn");

        final String text;

        Way(String text) {
            this.text = text;
        }

        Driver.Step step(Addresses net) {
            Frame forward = Frame.toVip(net, Frame.ACK, 1, 1);
            Frame back = Frame.fromTarget(net, Frame.ACK, 1, 1);
            int clients = Router.index(Router.CLIENT_SIDE);
            return switch (this) {
                case TO_TARGET -> new Driver.Step(forward, clients);
                case TO_CLIENT -> new Driver.Step(back, Router.index(Router.SERVER_SIDE));
                case BOTH -> new Driver.Step(forward, Optional.of(back), clients, Driver.Sources.IGNORE);
            };
        }
    }

    private void established(Consumer<Row> rows, Turns turns, Contenders contenders, FlowTable v4, FlowTable v6) {
        for (Way way : Way.values()) {
            for (int flows : FLOWS) {
                Map<String, Turns.Turn> turn = Map.of(
                        "prototype v4",
                                segment(Addresses.V4, Contenders.prototype(), way, flows, contenders::agePrototype),
                        "weir v4",
                                segment(
                                        Addresses.V4,
                                        Contenders.weir(Addresses.V4),
                                        way,
                                        flows,
                                        () -> v4.age(Addresses.V4)),
                        "weir v6",
                                segment(
                                        Addresses.V6,
                                        Contenders.weir(Addresses.V6),
                                        way,
                                        flows,
                                        () -> v6.age(Addresses.V6)));
                String name = "established, " + way.text + ", " + flows + (flows == 1 ? " flow" : " flows");
                Row row = turns.take(name, turn, XDP_REDIRECT);
                if (way == Way.TO_TARGET || (way == Way.BOTH && flows > 1 << 10)) {
                    double most = way == Way.BOTH ? 0.4 : flows > 1 << 10 ? 0.5 : 0.6;
                    row = row.with(Goal.atMost("weir v4 / prototype", row.ratio("weir v4", "prototype v4"), most));
                }
                rows.accept(row.with(Goal.atMost("v6 / v4", row.ratio("weir v6", "weir v4"), 1.3)));
            }
        }
        contenders.requireOnly(Reason.NONE);
    }

    /** Measures the extra time per packet that SNI routing and statistics each add to a plain connection. */
    private void variants(Consumer<Row> rows, Turns turns, Driver driver, WeirTables.Wire wire, Addresses net) {
        int most = 1 << 17;
        int plainProgram = 1;
        int splicedProgram = 2;
        int countedProgram = 3;
        try (WeirTables plain = new WeirTables(most, wire);
                WeirTables spliced = new WeirTables(most, wire);
                WeirTables counted = WeirTables.withStatistics(most, wire);
                FlowTable countedFlows = new FlowTable(counted::map, Optional.empty());
                FlowTable plainFlows = new FlowTable(plain::map, Optional.empty());
                FlowTable splicedFlows = new FlowTable(spliced::map, Optional.empty())) {
            driver.install(plainProgram, plain.xdp());
            driver.install(splicedProgram, spliced.xdp());
            driver.install(countedProgram, counted.xdp());
            counted.installFlows(net, most, driver.jiffies());
            plain.installFlows(net, most, driver.jiffies());
            spliced.installFlows(net, most, driver.jiffies(), Optional.of(SPLICE));
            for (Way way : List.of(Way.TO_TARGET, Way.TO_CLIENT)) {
                for (int flows : List.of(1 << 10, most)) {
                    Map<String, Turns.Turn> turn = Map.of(
                            "plain",
                            segment(net, plainProgram, way, flows, () -> plainFlows.age(net)),
                            "spliced",
                            segment(net, splicedProgram, way, flows, () -> splicedFlows.age(net)),
                            "statistics",
                            segment(net, countedProgram, way, flows, () -> countedFlows.age(net)));
                    String name = "by server name or with statistics, " + (net.v4() ? "v4, " : "v6, ") + way.text + ", "
                            + flows + " flows";
                    Row row = turns.take(name, turn, XDP_REDIRECT);
                    rows.accept(row.with(Goal.atMost("spliced / plain", row.ratio("spliced", "plain"), 1.15))
                            .with(Goal.atMost("statistics / plain", row.ratio("statistics", "plain"), 1.25)));
                }
            }
            plain.requireOnly(Reason.NONE);
            spliced.requireOnly(Reason.NONE);
            counted.requireOnly(Reason.NONE);
        }
    }

    static Turns.Turn segment(Addresses net, int program, Way way, int flows, Runnable age) {
        // A packet updates its flow's timestamp if the timestamp is over a second old. After a pause between runs,
        // every flow would need that extra write, which distorts the result if there are many flows. So the
        // callback refreshes all timestamps before each run.
        return new Turns.Turn(Driver.Plan.of(net, way.step(net), flows), program, flows > 1 << 10 ? age : () -> {}, 0);
    }

    /** Measures the memory latency of a random read from a BPF array that is as large as the flow table. */
    private static void memoryLatency(Consumer<Row> rows) {
        int tableBytes = new Sizes(CONNECTIONS).buckets() * FlowAbi.FlowBucket.LAYOUT.size();
        for (int flows : FLOWS.subList(1, FLOWS.size())) {
            Samples nanos = new Samples(MemoryAccess.inBpfArray(tableBytes, flows));
            rows.accept(Row.of("one memory read among " + flows + " records", "ns", Map.of("BPF array", nanos)));
        }
    }

    private void lookups(Consumer<Row> rows, Effort effort, FlowTable v4, FlowTable v6) {
        for (int flows : List.of(1 << 10, 1 << 14, 1 << 17, 1 << 20)) {
            Map<String, Samples> values = new LinkedHashMap<>();
            values.put("two entries, v4", look(effort, v4, FlowTable.Kind.PAIR, Addresses.V4, flows));
            values.put("weir v4", look(effort, v4, FlowTable.Kind.RECORD, Addresses.V4, flows));
            values.put("weir v6", look(effort, v6, FlowTable.Kind.RECORD, Addresses.V6, flows));
            rows.accept(Row.of("a lookup among " + flows + " flows", "ns", values));
        }
    }

    private static Samples look(Effort effort, FlowTable table, FlowTable.Kind kind, Addresses net, int flows) {
        double[] nanos = new double[effort.rounds()];
        for (int round = 0; round < nanos.length; round++) {
            table.look(kind, net, flows, Math.min(flows, 100_000), true);
            nanos[round] = table.look(kind, net, flows, 100_000, true) - table.look(kind, net, flows, 100_000, false);
        }
        return new Samples(nanos);
    }

    /** Measures a SYN flood. This must run last, because the flood evicts the baseline program's established flows. */
    private void flood(Consumer<Row> rows, Turns turns, int connections) {
        Map<String, Turns.Turn> contenders = new LinkedHashMap<>();
        contenders.put("prototype v4", flooding(Addresses.V4, Contenders.prototype()));
        contenders.put("weir v4", flooding(Addresses.V4, Contenders.weir(Addresses.V4)));
        contenders.put("weir v6", flooding(Addresses.V6, Contenders.weir(Addresses.V6)));
        Row row = turns.take("SYN flood, random sources, table of " + connections + " full", contenders, XDP_REDIRECT);
        rows.accept(row.with(
                MemoryAccess.measure().atMost("weir v4", row.median("weir v4"), connections > 100_000 ? 3.1 : 2.5)));
    }

    private static Turns.Turn flooding(Addresses net, int program) {
        Driver.Plan plan = new Driver.Plan(net, synAlone(net), Driver.Pick.RANDOM, 1L << 32);
        return new Turns.Turn(plan, program, () -> {}, 0);
    }
}
