// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.bench.PoolTables.Key;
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
    private static final int OPENINGS = 10_000;
    private static final int CONNECTS = 500;
    private static final int OPEN = 8000;
    private static final int CLOSED = 8001;

    @Override
    public String name() {
        return "pools";
    }

    @Override
    public String method() {
        return "ns a SYN as in 'packets', IPv4, eight targets, one balancing option at a time; the time of connect() through veth with native XDP, to a"
                + " target that accepts at once, and with a retry after a target refuses.";
    }

    @Override
    public List<String> commands() {
        return List.of("ethtool");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.inside(Router.BALANCER, () -> {
                try (Driver driver = new Driver()) {
                    WeirTables.Wire wire = router.wire(driver);
                    syns(driver, wire, Mode.NAT, EnumSet.allOf(Key.class), effort, rows);
                    syns(
                            driver,
                            wire,
                            Mode.FULL_NAT,
                            EnumSet.of(Key.NONE, Key.LEAST_CONNECTIONS, Key.STORED),
                            effort,
                            rows);
                }
                return true;
            });
        }
        refusals(rows);
    }

    private static void syns(
            Driver driver, WeirTables.Wire wire, Mode mode, Set<Key> keys, Effort effort, Consumer<Row> rows) {
        Map<Key, WeirTables> all = new EnumMap<>(Key.class);
        try {
            for (Key key : keys) {
                all.put(key, new WeirTables(CONNECTIONS, wire));
                new PoolTables(all.get(key), driver, wire.hz()).write(key, mode);
                driver.install(1 + key.ordinal(), all.get(key).xdp());
            }
            for (Driver.Pick pick : List.of(Driver.Pick.SEQUENCE, Driver.Pick.RANDOM)) {
                Driver.Plan plan = new Driver.Plan(Addresses.V4, Packets.synAlone(Addresses.V4), pick, 1L << 30);
                Map<String, Turns.Turn> turns = new HashMap<>();
                all.keySet()
                        .forEach(key ->
                                turns.put(key.text, new Turns.Turn(plan, 1 + key.ordinal(), () -> {}, OPENINGS)));
                String name = (mode == Mode.NAT ? "SYN, " : "full-NAT SYN, ")
                        + (pick == Driver.Pick.RANDOM ? "random clients" : "client after client");
                Row row = new Turns(driver, effort).take(name, turns, Packets.XDP_REDIRECT);
                for (Key key : keys) {
                    if (key != Key.NONE) {
                        double most = key == Key.LEAST_CONNECTIONS || key == Key.STORED ? 1.25 : 1.1;
                        row = row.with(Goal.atMost(key.text + " / none", row.ratio(key.text, Key.NONE.text), most));
                    }
                }
                rows.accept(row);
            }
            all.values().forEach(tables -> tables.requireOnly(Reason.NONE, Reason.HALF_OPEN_EVICTED, Reason.RETRIED));
        } finally {
            all.values().forEach(WeirTables::close);
        }
    }

    /**
     * Measures the time to connect when the first target refuses and Weir retries on another target. The refusing
     * target is tried first for 90 % of the connections, so the median time includes a retry.
     */
    private static void refusals(Consumer<Row> rows) throws Exception {
        try (Site site = new Site()) {
            Site.Lane lane = site.lane("native");
            String proxies = """
                    [{:name "plain" :listen {:interfaces ["client0"] :address "%1$s" :port %3$d} :default-target "%2$s:%3$d"}
                     {:name "retried" :listen {:interfaces ["client0"] :address "%1$s" :port %4$d} :algorithm :round-robin :retries 1
                      :default-target [{:ip "%2$s" :port %4$d :weight 9} {:ip "%2$s" :port %3$d :weight 1}]}]
                    """.formatted(lane.vip(), lane.backend(), OPEN, CLOSED);
            try (WeirProcess _ = new WeirProcess(site.path(lane.role()), lane.role(), proxies, ":xdp-mode :native");
                    ServerSocket _ =
                            NetworkNamespace.run(site.path(Site.BACKEND), () -> new ServerSocket(OPEN, 4 * CONNECTS))) {
                Row row = Row.of(
                        "connect",
                        "µs",
                        NetworkNamespace.run(
                                site.path(Site.CLIENT),
                                () -> new TreeMap<>(Map.of(
                                        "accepted",
                                        connects(lane.vip(), OPEN),
                                        "refused first",
                                        connects(lane.vip(), CLOSED)))));
                rows.accept(row.with(Goal.atMost(
                        "refused first / accepted", row.median("refused first") / row.median("accepted"), 3)));
            }
        }
    }

    private static Samples connects(String vip, int port) throws IOException {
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
