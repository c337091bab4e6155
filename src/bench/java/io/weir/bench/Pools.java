// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.bench.PoolTables.Option;
import io.weir.linux.NetworkNamespace;
import io.weir.model.Mode;
import io.weir.stats.Reason;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.channels.SocketChannel;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Measures the cost per SYN of each balancing option, and the delay when a refused connection is retried. */
final class Pools implements Part {

    private static final int CONNECTIONS = 1 << 20;
    private static final int NEW_CONNECTIONS = 10_000;
    private static final int CONNECTS = 500;
    private static final int OPEN_PORT = 8000;
    private static final int CLOSED_PORT = 8001;

    /**
     * The open port that a refused connection is retried on. It differs from OPEN_PORT so that the benchmark's two
     * proxies have separate targets, and their connections cannot collide.
     */
    private static final int FALLBACK_PORT = 8002;

    @Override
    public String name() {
        return "pools";
    }

    @Override
    public String description() {
        return "ns a SYN as in 'packets', IPv4, eight targets, one balancing option at a time; the time of connect() through veth with native XDP, to a"
                + " target that accepts at once, and with a retry after a target refuses.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("ethtool");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.callIn(Router.BALANCER, () -> {
                try (Driver driver = new Driver()) {
                    WeirTables.Topology wire = router.linkInfo(driver);
                    measureSyns(driver, wire, Mode.NAT, EnumSet.allOf(Option.class), effort, rows);
                    measureSyns(
                            driver,
                            wire,
                            Mode.FULL_NAT,
                            EnumSet.of(
                                    Option.NONE,
                                    Option.LEAST_CONNECTIONS,
                                    Option.LEAST_WEIGHTED,
                                    Option.STORED,
                                    Option.STORED_AS_HASHED,
                                    Option.STORED_ROUND_ROBIN),
                            effort,
                            rows);
                }
                return true;
            });
        }
        measureRetries(rows);
    }

    private static void measureSyns(
            Driver driver,
            WeirTables.Topology wire,
            Mode mode,
            Set<Option> options,
            Effort effort,
            Consumer<Row> rows) {
        Map<Option, WeirTables> tablesByOption = new EnumMap<>(Option.class);
        try {
            for (Option option : options) {
                tablesByOption.put(option, new WeirTables(CONNECTIONS, wire));
                new PoolTables(tablesByOption.get(option), driver, wire.hz()).write(option, mode);
                driver.install(1 + option.ordinal(), tablesByOption.get(option).xdpCopies());
            }
            for (Driver.FlowOrder flowOrder : List.of(Driver.FlowOrder.SEQUENCE, Driver.FlowOrder.RANDOM)) {
                Driver.Plan plan = new Driver.Plan(Addresses.V4, Packets.synOnly(Addresses.V4), flowOrder, 1L << 30);
                Map<String, InterleavedRunner.Variant> variants = new HashMap<>();
                tablesByOption
                        .keySet()
                        .forEach(option -> variants.put(
                                option.label,
                                new InterleavedRunner.Variant(plan, 1 + option.ordinal(), () -> {}, NEW_CONNECTIONS)));
                String name = (mode == Mode.NAT ? "SYN, " : "full-NAT SYN, ")
                        + (flowOrder == Driver.FlowOrder.RANDOM ? "random clients" : "client after client");
                Row row = new InterleavedRunner(driver, effort).measure(name, variants, Packets.XDP_REDIRECT);
                for (Option option : options) {
                    if (option != Option.NONE) {
                        double maxRatio = option.isLeastConnections() || option.isStored() ? 1.25 : 1.1;
                        row = row.withGoal(Goal.atMost(
                                option.label + " / none", row.ratio(option.label, Option.NONE.label), maxRatio));
                    }
                }
                rows.accept(row);
            }
            tablesByOption
                    .values()
                    .forEach(tables -> tables.requireOnly(Reason.NONE, Reason.HALF_OPEN_EVICTED, Reason.RETRIED));
        } finally {
            tablesByOption.values().forEach(WeirTables::close);
        }
    }

    /** Measures the time to connect when the first target refuses and Weir tries another. */
    private static void measureRetries(Consumer<Row> rows) throws Exception {
        try (Site site = new Site()) {
            Site.Lane lane = site.addLane("native");
            // 90% of the connections first go to a closed port and are retried. So the median time measures a retry.
            String proxies = """
                    [{:name "plain" :listen {:interfaces ["client0"] :address "%1$s" :port %3$d} :default-target "%2$s:%3$d"}
                     {:name "retried" :listen {:interfaces ["client0"] :address "%1$s" :port %4$d} :algorithm :round-robin :retries 1
                      :default-target [{:ip "%2$s" :port %4$d :weight 9} {:ip "%2$s" :port %5$d :weight 1}]}]
                    """.formatted(lane.vip(), lane.backend(), OPEN_PORT, CLOSED_PORT, FALLBACK_PORT);
            try (WeirProcess _ = new WeirProcess(site.path(lane.role()), lane.role(), proxies, ":xdp-mode :native");
                    ServerSocket _ = listen(site, OPEN_PORT);
                    ServerSocket _ = listen(site, FALLBACK_PORT)) {
                Row row = Row.of(
                        "connect",
                        "µs",
                        NetworkNamespace.run(
                                site.path(Site.CLIENT),
                                () -> new TreeMap<>(Map.of(
                                        "accepted",
                                        timeConnects(lane.vip(), OPEN_PORT),
                                        "refused first",
                                        timeConnects(lane.vip(), CLOSED_PORT)))));
                rows.accept(row.withGoal(Goal.atMost(
                        "refused first / accepted", row.median("refused first") / row.median("accepted"), 3)));
            }
        }
    }

    private static ServerSocket listen(Site site, int port) throws Exception {
        return NetworkNamespace.run(site.path(Site.BACKEND), () -> new ServerSocket(port, 2 * CONNECTS));
    }

    private static Samples timeConnects(String vip, int port) throws IOException {
        double[] micros = new double[CONNECTS];
        for (int i = 0; i < micros.length; i++) {
            try (SocketChannel channel = SocketChannel.open()) {
                InetSocketAddress address = new InetSocketAddress(InetAddress.ofLiteral(vip), port);
                long start = System.nanoTime();
                channel.connect(address);
                micros[i] = (System.nanoTime() - start) / 1e3;
            }
        }
        return new Samples(micros);
    }
}
