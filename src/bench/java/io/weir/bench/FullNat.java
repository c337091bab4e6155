// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.stats.Reason;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;

/** Compares Weir's full NAT mode, with and without the PROXY protocol, to its NAT mode, nftables and HAProxy. */
final class FullNat implements Part {

    private static final int CONNECTIONS = 1 << 20;
    private static final int NAT_PROGRAM = 1;
    private static final int FULL_PROGRAM = 2;

    private static final String NAT = "nat";
    private static final String FULL = "full NAT";
    private static final String DIRECT = "direct";
    private static final String WEIR = "weir XDP";
    private static final String WEIR_TC = "weir TC";
    private static final String HAPROXY = "HAProxy";

    @Override
    public String name() {
        return "full-nat";
    }

    @Override
    public String method() {
        return "ns a packet as in 'packets'; packets a second as in 'pps', compared with nftables with DNAT and masquerade; requests as"
                + " in 'http', and new connections with a PROXY header of version 2 that nginx reads.";
    }

    @Override
    public List<String> commands() {
        return List.of("wrk", "nginx", "haproxy", "nft", "curl", "ethtool", "taskset");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.inside(Router.BALANCER, () -> {
                try (Driver driver = new Driver()) {
                    for (Addresses net : List.of(Addresses.V4, Addresses.V6)) {
                        packets(driver, router.wire(driver), net, effort, rows);
                    }
                    Forwarding.masquerade(router, driver, effort, rows);
                }
                return true;
            });
        }
        requests(effort, rows);
    }

    private static void packets(Driver driver, WeirTables.Wire wire, Addresses net, Effort effort, Consumer<Row> rows)
            throws IOException {
        try (WeirTables nat = new WeirTables(CONNECTIONS, wire);
                WeirTables full = new WeirTables(CONNECTIONS, wire);
                FlowTable natFlows = new FlowTable(nat::map, Optional.empty());
                FlowTable fullFlows = new FlowTable(full::map, Optional.empty())) {
            driver.install(NAT_PROGRAM, nat.xdp());
            driver.install(FULL_PROGRAM, full.xdp());
            nat.installFlows(net, CONNECTIONS, driver.jiffies());
            full.installTranslatedFlows(net, CONNECTIONS, driver.jiffies());
            for (Packets.Way way : List.of(Packets.Way.TO_TARGET, Packets.Way.TO_CLIENT)) {
                boolean isReply = way == Packets.Way.TO_CLIENT;
                for (int flows : List.of(1 << 10, 1 << 17, 1 << 20)) {
                    Map<String, Turns.Turn> turns = Map.of(
                            NAT, Packets.segment(net, NAT_PROGRAM, way, flows, () -> natFlows.age(net)),
                            FULL,
                                    Packets.segment(
                                            isReply ? net.translated() : net,
                                            FULL_PROGRAM,
                                            way,
                                            flows,
                                            () -> fullFlows.age(net)));
                    String name = "established, " + (net.v4() ? "v4, " : "v6, ") + way.text + ", " + flows + " flows";
                    Row row = new Turns(driver, effort).take(name, turns, Packets.XDP_REDIRECT);
                    double most = isReply ? 1.2 : 1.15;
                    rows.accept(row.with(Goal.atMost("full NAT / nat", row.ratio(FULL, NAT), most)));
                }
            }
            nat.requireOnly(Reason.NONE);
            full.requireOnly(Reason.NONE);
            if (net.v4()) {
                Row row = Row.of(
                        "index of source ports",
                        "bytes a connection",
                        new TreeMap<>(Map.of(NAT, bytes(nat), FULL, bytes(full))));
                rows.accept(
                        row.with(Goal.atMost(FULL, row.median(FULL), 48)).with(Goal.atMost(NAT, row.median(NAT), 0)));
            }
        }
    }

    private static Samples bytes(WeirTables tables) throws IOException {
        return new Samples(tables.portIndexMegabytes() * (1 << 20) / CONNECTIONS);
    }

    private static void requests(Effort effort, Consumer<Row> rows) throws IOException {
        Path files = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-full-nat");
        try (Site site = new Site()) {
            Site.Lane direct = site.lane("direct");
            Site.Lane xdp = site.lane("native");
            Site.Lane tc = site.lane("tc");
            Site.Lane proxied = site.lane("haproxy");
            try (WeirProcess _ = weir(site, xdp);
                    WeirProcess _ = weir(site, tc);
                    BackgroundProcess nginx = BackgroundProcess.start(site.path(Site.BACKEND), Http.nginx(files));
                    BackgroundProcess haproxy =
                            BackgroundProcess.start(site.path(proxied.role()), haproxy(files, proxied))) {
                Map<String, String> addresses = new TreeMap<>(Map.of(
                        DIRECT, direct.backend(), WEIR, xdp.vip(), WEIR_TC, tc.vip(), HAPROXY, proxied.gateway()));
                addresses.values().forEach(address -> Http.awaitService(site, address, Http.HTTP));
                Load load = new Load(site, List.of(nginx, haproxy));

                Row kept = rates(
                        "keep-alive",
                        addresses,
                        effort,
                        address -> load.run(address, Http.HTTP, effort.loadSeconds(), ""));
                rows.accept(kept.with(Goal.atLeast("weir XDP / direct", kept.ratio(WEIR, DIRECT), 0.95))
                        .with(Goal.atLeast("weir XDP / HAProxy", kept.ratio(WEIR, HAPROXY), 1.5)));
                // The load balancers add a PROXY header, so they use the server port that expects one. The "direct"
                // baseline has no load balancer and thus no header, so it uses the plain HTTP port.
                Row fresh = rates(
                        "new connection with a header for each request",
                        addresses,
                        effort,
                        address -> load.run(
                                address,
                                address.equals(direct.backend()) ? Http.HTTP : Http.WITH_HEADER,
                                effort.loadSeconds(),
                                "-H 'Connection: close'"));
                rows.accept(fresh.with(Goal.atLeast("weir XDP / HAProxy", fresh.ratio(WEIR, HAPROXY), 1.5))
                        .noting("direct / HAProxy " + Numbers.text(fresh.ratio(DIRECT, HAPROXY))));
            }
        } finally {
            Http.delete(files);
        }
    }

    private static Row rates(
            String name, Map<String, String> addresses, Effort effort, Function<String, Load.Result> load) {
        Map<String, List<Load.Result>> results = new TreeMap<>();
        for (int round = 0; round < effort.trafficRounds(); round++) {
            addresses.forEach((contender, address) ->
                    results.computeIfAbsent(contender, _ -> new ArrayList<>()).add(load.apply(address)));
        }
        return Http.row(name, "requests a second", results, Load.Result::perSecond);
    }

    /**
     * Starts Weir in full NAT mode, in the lane's network namespace. The lane's role ("native" or "tc") is used as the
     * :xdp-mode setting.
     */
    private static WeirProcess weir(Site site, Site.Lane lane) {
        String proxy =
                "{:name \"p%2$d\" :mode :full-nat :listen {:interfaces [\"client0\"] :address \"%1$s\" :port %2$d :protocols [:tcp]}"
                        + " :default-target {:ip \"%3$s\" :port %2$d} %4$s}";
        String proxies = "[" + proxy.formatted(lane.vip(), Http.HTTP, lane.backend(), "")
                + proxy.formatted(lane.vip(), Http.WITH_HEADER, lane.backend(), ":proxy-protocol :v2") + "]";
        return new WeirProcess(site.path(lane.role()), lane.role(), proxies, ":xdp-mode :" + lane.role());
    }

    private static List<String> haproxy(Path files, Site.Lane lane) throws IOException {
        return Http.haproxy(files, """
                listen web
                    bind %1$s:%3$d
                    server one %2$s:%3$d
                listen header
                    bind %1$s:%4$d
                    server one %2$s:%4$d send-proxy-v2
                """.formatted(lane.gateway(), lane.backend(), Http.HTTP, Http.WITH_HEADER));
    }
}
