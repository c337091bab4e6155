package io.weir.bench;

import io.weir.model.Flow;
import io.weir.model.Settings;
import io.weir.stats.Reason;
import java.util.HashMap;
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
    private static final int NEW_CONNECTIONS = 10_000;

    /**
     * Simulates a connection routed by SNI, for which Weir must rewrite TCP sequence numbers and window sizes. The
     * sequence offset is arbitrary. The window scale is 7, as usual on Linux, and is stored plus one.
     */
    private static final Flow.Splice SPLICE = new Flow.Splice(0x5eed_1e55, 8);

    /** The time budget for passing non-VIP traffic to the kernel. The unit is the latency of one memory access. */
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
    public String description() {
        return "ns a packet by BPF_PROG_TEST_RUN; the header is restored, a random flow picked and the program tail-called; the"
                + " cost of a program that does nothing is subtracted. Tables for " + CONNECTIONS
                + " connections. The programs 'limit' only read the flow's record and change the packet; in a handshake, they also lock the record and route the SYN-ACK.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.callIn(Router.BALANCER, () -> {
                measure(router, effort, rows);
                return true;
            });
        }
    }

    private void measure(Router router, Effort effort, Consumer<Row> rows) {
        try (Driver driver = new Driver();
                MachineLimit _ = new MachineLimit(driver, CONNECTIONS)) {
            WeirTables.Topology wire = router.linkInfo(driver);
            InterleavedRunner runner = new InterleavedRunner(driver, effort);
            try (Contenders contenders = new Contenders(driver, wire, CONNECTIONS)) {
                measureUnmatched(rows, runner, contenders);
                measureNewConnections(rows, runner, contenders);
            }
            try (Contenders contenders = new Contenders(driver, wire, CONNECTIONS);
                    FlowTable v4 = contenders.table(Addresses.V4);
                    FlowTable v6 = contenders.table(Addresses.V6)) {
                contenders.installFlows();
                measureEstablished(rows, runner, contenders, v4, v6);
                measureSynFlood(rows, runner, CONNECTIONS);
            }
            measureSniAndStats(rows, runner, driver, wire, Addresses.V4);
            measureSniAndStats(rows, runner, driver, wire, Addresses.V6);
            int defaultCapacity = Settings.DEFAULT.maxConnections();
            try (Contenders contenders = new Contenders(driver, wire, defaultCapacity)) {
                contenders.installFlows();
                measureSynFlood(rows, runner, defaultCapacity);
            }
        }
    }

    private void measureUnmatched(Consumer<Row> rows, InterleavedRunner runner, Contenders contenders) {
        Map<String, InterleavedRunner.Variant> otherPort = Map.of(
                "prototype v4",
                        unmatchedPacket(Addresses.V4, Contenders.prototypeIndex(), Addresses.V4.vip(), OTHER_PORT),
                "weir v4",
                        unmatchedPacket(
                                Addresses.V4, Contenders.weirIndex(Addresses.V4), Addresses.V4.vip(), OTHER_PORT),
                "weir v6",
                        unmatchedPacket(
                                Addresses.V6, Contenders.weirIndex(Addresses.V6), Addresses.V6.vip(), OTHER_PORT));
        Row row = runner.measure("not for a listener: another port", otherPort, XDP_PASS);
        MemoryLatency latency = MemoryLatency.measure();
        rows.accept(row.withGoal(latency.atMost("weir v4", row.median("weir v4"), UNMATCHED_ACCESSES)));
        Map<String, InterleavedRunner.Variant> otherAddress = Map.of(
                "prototype v4",
                        unmatchedPacket(Addresses.V4, Contenders.prototypeIndex(), OTHER_V4, Addresses.VIP_PORT),
                "weir v4",
                        unmatchedPacket(Addresses.V4, Contenders.weirIndex(Addresses.V4), OTHER_V4, Addresses.VIP_PORT),
                "weir v6",
                        unmatchedPacket(
                                Addresses.V6, Contenders.weirIndex(Addresses.V6), OTHER_V6, Addresses.VIP_PORT));
        row = runner.measure("not for a listener: its port, another address", otherAddress, XDP_PASS);
        rows.accept(row.withGoal(latency.atMost("weir v4", row.median("weir v4"), UNMATCHED_ACCESSES)));
        contenders.requireOnly(Reason.NOT_SERVICE);
    }

    private static InterleavedRunner.Variant unmatchedPacket(
            Addresses addresses, int program, byte[] address, int port) {
        Frame frame = Frame.tcp(addresses, true, address, port, Frame.ACK, 1, 1);
        return new InterleavedRunner.Variant(
                Driver.Plan.of(addresses, Router.ifindex(Router.CLIENT_SIDE), 1 << 10, frame), program, () -> {}, 0);
    }

    private void measureNewConnections(Consumer<Row> rows, InterleavedRunner runner, Contenders contenders) {
        Row row = runner.measure("SYN of a new connection", newConnections(Packets::synOnly), XDP_REDIRECT);
        rows.accept(row.withGoal(Goal.atMost("weir v4 / prototype", row.ratio("weir v4", "prototype v4"), 1)));
        Map<String, InterleavedRunner.Variant> handshakes = new HashMap<>(newConnections(Packets::handshake));
        handshakes.put("limit v4", newConnections(Addresses.V4, MachineLimit.HANDSHAKE_V4, Packets::handshake));
        Row perPacket = runner.measure("handshake", handshakes, XDP_REDIRECT);
        Map<String, Samples> perHandshake = new LinkedHashMap<>();
        perPacket
                .values()
                .forEach((contender, samples) ->
                        perHandshake.put(contender, samples.combine(samples, (nanos, unused) -> 3 * nanos)));
        Row handshake = Row.of("SYN, SYN-ACK and ACK together", perPacket.unit(), perHandshake)
                .withNote("the prototype makes both its entries with the SYN");
        rows.accept(handshake
                .withNote(ratioToLimit(handshake, "v4"))
                .withGoal(Goal.atMost("v4 / prototype", handshake.ratio("weir v4", "prototype v4"), 1.4))
                .withGoal(Goal.atMost("v6 / prototype", handshake.ratio("weir v6", "prototype v4"), 1.58)));
        // Allow HALF_OPEN_EVICTED, because this benchmark fills the flow table with unanswered SYNs. The cost of
        // evicting those flows is part of the measurement.
        contenders.requireOnly(Reason.NONE, Reason.HALF_OPEN_EVICTED);
    }

    private static Map<String, InterleavedRunner.Variant> newConnections(Function<Addresses, List<Driver.Step>> steps) {
        return Map.of(
                "prototype v4", newConnections(Addresses.V4, Contenders.prototypeIndex(), steps),
                "weir v4", newConnections(Addresses.V4, Contenders.weirIndex(Addresses.V4), steps),
                "weir v6", newConnections(Addresses.V6, Contenders.weirIndex(Addresses.V6), steps));
    }

    private static InterleavedRunner.Variant newConnections(
            Addresses addresses, int program, Function<Addresses, List<Driver.Step>> steps) {
        Driver.Plan plan = new Driver.Plan(addresses, steps.apply(addresses), Driver.FlowOrder.SEQUENCE, 1L << 32);
        return new InterleavedRunner.Variant(
                plan, program, () -> {}, NEW_CONNECTIONS * plan.steps().size());
    }

    static List<Driver.Step> synOnly(Addresses addresses) {
        return List.of(fromClient(Frame.toVip(addresses, Frame.SYN, 1, 0)));
    }

    private static List<Driver.Step> handshake(Addresses addresses) {
        return List.of(
                fromClient(Frame.toVip(addresses, Frame.SYN, 1, 0)),
                new Driver.Step(
                        Frame.fromTarget(addresses, Frame.SYN | Frame.ACK, 1000, 2),
                        Router.ifindex(Router.SERVER_SIDE)),
                fromClient(Frame.toVip(addresses, Frame.ACK, 2, 1001)));
    }

    private static Driver.Step fromClient(Frame frame) {
        return new Driver.Step(frame, Router.ifindex(Router.CLIENT_SIDE));
    }

    /** The direction in which the benchmark sends packets on an established connection. */
    enum Direction {
        TO_TARGET("to the target"),
        TO_CLIENT("to the client"),
        /** Requests and replies alternate, as in most real connections. */
        BOTH("both in turn");

        final String label;

        Direction(String label) {
            this.label = label;
        }

        Driver.Step step(Addresses addresses) {
            Frame request = Frame.toVip(addresses, Frame.ACK, 1, 1);
            Frame reply = Frame.fromTarget(addresses, Frame.ACK, 1, 1);
            int clientIfindex = Router.ifindex(Router.CLIENT_SIDE);
            return switch (this) {
                case TO_TARGET -> new Driver.Step(request, clientIfindex);
                case TO_CLIENT -> new Driver.Step(reply, Router.ifindex(Router.SERVER_SIDE));
                case BOTH -> new Driver.Step(request, Optional.of(reply), clientIfindex, Driver.NatSourceAction.IGNORE);
            };
        }
    }

    private void measureEstablished(
            Consumer<Row> rows, InterleavedRunner runner, Contenders contenders, FlowTable v4, FlowTable v6) {
        for (Direction direction : Direction.values()) {
            for (int flows : FLOWS) {
                Map<String, InterleavedRunner.Variant> variants = new HashMap<>(Map.of(
                        "prototype v4",
                                establishedVariant(
                                        Addresses.V4,
                                        Contenders.prototypeIndex(),
                                        direction,
                                        flows,
                                        contenders::agePrototype),
                        "weir v4",
                                establishedVariant(
                                        Addresses.V4,
                                        Contenders.weirIndex(Addresses.V4),
                                        direction,
                                        flows,
                                        () -> v4.age(Addresses.V4)),
                        "weir v6",
                                establishedVariant(
                                        Addresses.V6,
                                        Contenders.weirIndex(Addresses.V6),
                                        direction,
                                        flows,
                                        () -> v6.age(Addresses.V6))));
                boolean isBoundByMemory = direction == Direction.TO_TARGET && flows > 1 << 10;
                if (isBoundByMemory) {
                    variants.put("limit v4", limitVariant(Addresses.V4, MachineLimit.ESTABLISHED_V4, flows));
                    variants.put("limit v6", limitVariant(Addresses.V6, MachineLimit.ESTABLISHED_V6, flows));
                }
                String name = "established, " + direction.label + ", " + flows + (flows == 1 ? " flow" : " flows");
                Row row = runner.measure(name, variants, XDP_REDIRECT);
                if (isBoundByMemory) {
                    row = row.withNote(ratioToLimit(row, "v4")).withNote(ratioToLimit(row, "v6"));
                }
                if (direction == Direction.TO_TARGET || (direction == Direction.BOTH && flows > 1 << 10)) {
                    double maxRatio = direction == Direction.BOTH ? 0.4 : flows > 1 << 10 ? 0.5 : 0.6;
                    row = row.withGoal(
                            Goal.atMost("weir v4 / prototype", row.ratio("weir v4", "prototype v4"), maxRatio));
                }
                rows.accept(row.withGoal(Goal.atMost("v6 / v4", row.ratio("weir v6", "weir v4"), 1.3)));
            }
        }
        contenders.requireOnly(Reason.NONE);
    }

    /** Measures the per-packet overhead of SNI routing and of statistics. */
    private void measureSniAndStats(
            Consumer<Row> rows,
            InterleavedRunner runner,
            Driver driver,
            WeirTables.Topology wire,
            Addresses addresses) {
        int capacity = 1 << 17;
        int plainProgram = 1;
        int splicedProgram = 2;
        int statsProgram = 3;
        try (WeirTables plain = new WeirTables(capacity, wire);
                WeirTables spliced = new WeirTables(capacity, wire);
                WeirTables withStats = WeirTables.withStatistics(capacity, wire);
                FlowTable statsFlows = new FlowTable(withStats::map);
                FlowTable plainFlows = new FlowTable(plain::map);
                FlowTable splicedFlows = new FlowTable(spliced::map)) {
            driver.install(plainProgram, plain.xdpCopies());
            driver.install(splicedProgram, spliced.xdpCopies());
            driver.install(statsProgram, withStats.xdpCopies());
            withStats.installFlows(addresses, capacity, driver.jiffies());
            plain.installFlows(addresses, capacity, driver.jiffies());
            spliced.installFlows(addresses, capacity, driver.jiffies(), Optional.of(SPLICE));
            for (Direction direction : List.of(Direction.TO_TARGET, Direction.TO_CLIENT)) {
                for (int flows : List.of(1 << 10, capacity)) {
                    Map<String, InterleavedRunner.Variant> variants = Map.of(
                            "plain",
                            establishedVariant(
                                    addresses, plainProgram, direction, flows, () -> plainFlows.age(addresses)),
                            "spliced",
                            establishedVariant(
                                    addresses, splicedProgram, direction, flows, () -> splicedFlows.age(addresses)),
                            "statistics",
                            establishedVariant(
                                    addresses, statsProgram, direction, flows, () -> statsFlows.age(addresses)));
                    String name = "by server name or with statistics, " + (addresses.v4() ? "v4, " : "v6, ")
                            + direction.label + ", " + flows + " flows";
                    Row row = runner.measure(name, variants, XDP_REDIRECT);
                    rows.accept(row.withGoal(Goal.atMost("spliced / plain", row.ratio("spliced", "plain"), 1.15))
                            .withGoal(Goal.atMost("statistics / plain", row.ratio("statistics", "plain"), 1.25)));
                }
            }
            plain.requireOnly(Reason.NONE);
            spliced.requireOnly(Reason.NONE);
            withStats.requireOnly(Reason.NONE);
        }
    }

    static InterleavedRunner.Variant establishedVariant(
            Addresses addresses, int program, Direction direction, int flows, Runnable refreshTimestamps) {
        // The data path rewrites a flow's last-seen time when it is stale. With many flows, these writes would skew the
        // result, so refresh all timestamps before each run.
        return new InterleavedRunner.Variant(
                Driver.Plan.of(addresses, direction.step(addresses), flows),
                program,
                flows > 1 << 10 ? refreshTimestamps : () -> {},
                0);
    }

    static InterleavedRunner.Variant limitVariant(Addresses addresses, int program, int flows) {
        return establishedVariant(addresses, program, Direction.TO_TARGET, flows, () -> {});
    }

    /** Describes how close Weir is to {@link MachineLimit}. {@code family} is "v4" or "v6". */
    private static String ratioToLimit(Row row, String family) {
        return "weir / limit, " + family + ": " + Numbers.format(row.ratio("weir " + family, "limit " + family));
    }

    /** Measures a SYN flood. This must run last, because the flood evicts the baseline program's established flows. */
    private void measureSynFlood(Consumer<Row> rows, InterleavedRunner runner, int connections) {
        Map<String, InterleavedRunner.Variant> contenders = new LinkedHashMap<>();
        contenders.put("prototype v4", synFloodVariant(Addresses.V4, Contenders.prototypeIndex()));
        contenders.put("weir v4", synFloodVariant(Addresses.V4, Contenders.weirIndex(Addresses.V4)));
        contenders.put("weir v6", synFloodVariant(Addresses.V6, Contenders.weirIndex(Addresses.V6)));
        Row row = runner.measure(
                "SYN flood, random sources, table of " + connections + " full", contenders, XDP_REDIRECT);
        rows.accept(row.withGoal(
                MemoryLatency.measure().atMost("weir v4", row.median("weir v4"), connections > 100_000 ? 3.1 : 2.5)));
    }

    private static InterleavedRunner.Variant synFloodVariant(Addresses addresses, int program) {
        Driver.Plan plan = new Driver.Plan(addresses, synOnly(addresses), Driver.FlowOrder.RANDOM, 1L << 32);
        return new InterleavedRunner.Variant(plan, program, () -> {}, 0);
    }
}
