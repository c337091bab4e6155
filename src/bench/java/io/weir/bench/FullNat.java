// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.linux.bpf.BpfLink;
import io.weir.stats.Reason;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntFunction;

/** Compares Weir's full NAT mode, with and without the PROXY protocol, to its NAT mode, nftables and HAProxy. */
final class FullNat implements Part {

    private static final int CONNECTIONS = 1 << 20;
    private static final int NAT_PROGRAM = 1;
    private static final int FULL_PROGRAM = 2;

    private static final String NAT = "nat";
    private static final String FULL = "full NAT";
    private static final String FLOW_ENTRY = "nat + index";
    private static final String CACHED_ENTRY = "nat + cached index";
    private static final String DIRECT = "direct";
    private static final String PASS = "XDP passing";
    private static final String WEIR = "weir XDP";
    private static final String WEIR_TC = "weir TC";
    private static final String HAPROXY = "HAProxy";

    /** The rate of new connections varies more between rounds than the contenders differ. */
    private static final int NEW_CONNECTION_ROUNDS_FACTOR = 3;

    /**
     * Makes wrk send a PROXY header of version 2 before each request. Without a function "request", wrk asks for the
     * request only twice: once to check that it is HTTP, and once for use.
     */
    private static final String HEADER_SCRIPT = """
            local header = "\\r\\n\\r\\n\\0\\r\\nQUIT\\n\\33\\17\\0\\12" .. "\\10\\0\\0\\1\\192\\0\\2\\1\\156\\64\\0\\80"
            local init = wrk.init
            wrk.init = function(args)
              init(args)
              local request, is_checked = wrk.request(), false
              wrk.request = function()
                local prefix = is_checked and header or ""
                is_checked = true
                return prefix .. request
              end
            end
            """;

    @Override
    public String name() {
        return "full-nat";
    }

    @Override
    public String description() {
        return "ns a packet as in 'packets'; packets a second as in 'pps', compared with nftables with DNAT and masquerade; requests as"
                + " in 'http', and new connections with a PROXY header of version 2 that nginx reads.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("wrk", "nginx", "haproxy", "nft", "curl", "ethtool", "taskset");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.callIn(Router.BALANCER, () -> {
                try (Driver driver = new Driver()) {
                    for (Addresses addresses : List.of(Addresses.V4, Addresses.V6)) {
                        measurePackets(driver, router.linkInfo(driver), addresses, effort, rows);
                    }
                    Forwarding.compareMasquerade(router, driver, effort, rows);
                }
                return true;
            });
        }
        measureRequests(effort, rows);
    }

    private static void measurePackets(
            Driver driver, WeirTables.Topology wire, Addresses addresses, Effort effort, Consumer<Row> rows)
            throws IOException {
        try (WeirTables nat = new WeirTables(CONNECTIONS, wire);
                WeirTables full = new WeirTables(CONNECTIONS, wire);
                FlowTable natFlows = new FlowTable(nat::map);
                FlowTable fullFlows = new FlowTable(full::map)) {
            driver.install(NAT_PROGRAM, nat.xdpCopies());
            driver.install(FULL_PROGRAM, full.xdpCopies());
            driver.installBehindIndexRead(nat.xdp());
            nat.installFlows(addresses, CONNECTIONS, driver.jiffies());
            full.installTranslatedFlows(addresses, CONNECTIONS, driver.jiffies());
            // In real traffic, each flow's SYN-ACK fills the reply cache. These flows had no handshake.
            Driver.Plan replies = Driver.Plan.of(
                    addresses.translated(), Packets.Direction.TO_CLIENT.step(addresses.translated()), CONNECTIONS);
            driver.run(replies, FULL_PROGRAM, 4 * CONNECTIONS, Packets.XDP_REDIRECT);
            for (Packets.Direction direction : List.of(Packets.Direction.TO_TARGET, Packets.Direction.TO_CLIENT)) {
                boolean isReply = direction == Packets.Direction.TO_CLIENT;
                for (int flows : List.of(1, 1 << 10, 1 << 17, 1 << 20)) {
                    IntFunction<InterleavedRunner.Variant> natVariant = program -> Packets.establishedVariant(
                            addresses, program, direction, flows, () -> natFlows.age(addresses));
                    Map<String, InterleavedRunner.Variant> variants = new HashMap<>();
                    variants.put(NAT, natVariant.apply(NAT_PROGRAM));
                    variants.put(
                            FULL,
                            Packets.establishedVariant(
                                    isReply ? addresses.translated() : addresses,
                                    FULL_PROGRAM,
                                    direction,
                                    flows,
                                    () -> fullFlows.age(addresses)));
                    if (isReply) {
                        variants.put(FLOW_ENTRY, natVariant.apply(Driver.FLOW_ENTRY_PROGRAM));
                        variants.put(CACHED_ENTRY, natVariant.apply(Driver.CACHED_ENTRY_PROGRAM));
                    }
                    String name = "established, " + (addresses.v4() ? "v4, " : "v6, ") + direction.label + ", " + flows
                            + " flows";
                    Row row = new InterleavedRunner(driver, effort).measure(name, variants, Packets.XDP_REDIRECT);
                    double maxRatio = isReply ? 1.2 : 1.15;
                    rows.accept(row.withGoal(Goal.atMost("full NAT / nat", row.ratio(FULL, NAT), maxRatio))
                            .withNote(isReply ? memoryLimit(row) : ""));
                }
            }
            nat.requireOnly(Reason.NONE);
            full.requireOnly(Reason.NONE);
            if (addresses.v4()) {
                Row row = Row.of(
                        "index of source ports",
                        "bytes a connection",
                        new TreeMap<>(Map.of(NAT, portIndexBytesPerFlow(nat), FULL, portIndexBytesPerFlow(full))));
                rows.accept(row.withGoal(Goal.atMost(FULL, row.median(FULL), 48))
                        .withGoal(Goal.atMost(NAT, row.median(NAT), 0)));
            }
        }
    }

    /** Describes the ratio that a reply would have if full NAT added nothing but the latency of the smallest index. */
    private static String memoryLimit(Row replies) {
        double nanos = Math.max(0, replies.median(FLOW_ENTRY) - replies.median(CACHED_ENTRY));
        return "waiting for an index entry takes " + Numbers.format(nanos) + " ns, which alone gives "
                + Numbers.format(1 + nanos / replies.median(NAT));
    }

    private static Samples portIndexBytesPerFlow(WeirTables tables) throws IOException {
        return new Samples(tables.portIndexMegabytes() * (1 << 20) / CONNECTIONS);
    }

    private static void measureRequests(Effort effort, Consumer<Row> rows) throws Exception {
        Path directory = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-full-nat");
        try (Site site = new Site()) {
            Site.Lane direct = site.addLane("direct");
            Site.Lane pass = site.addLane("pass");
            Site.Lane xdp = site.addLane("native");
            Site.Lane tc = site.addLane("tc");
            Site.Lane proxied = site.addLane("haproxy");
            try (Generator generator = new Generator();
                    BpfLink _ = Http.attachXdpPass(site, pass, generator, Router.CLIENT_SIDE);
                    BpfLink _ = Http.attachXdpPass(site, pass, generator, Router.SERVER_SIDE);
                    WeirProcess _ = startWeir(site, xdp);
                    WeirProcess _ = startWeir(site, tc);
                    BackgroundProcess nginx =
                            BackgroundProcess.start(site.path(Site.BACKEND), Http.nginxCommand(directory));
                    BackgroundProcess haproxy =
                            BackgroundProcess.start(site.path(proxied.role()), haproxyCommand(directory, proxied))) {
                Map<String, String> hosts = new TreeMap<>(Map.of(
                        DIRECT, direct.backend(), WEIR, xdp.vip(), WEIR_TC, tc.vip(), HAPROXY, proxied.gateway()));
                hosts.put(PASS, pass.backend());
                hosts.values().forEach(address -> Http.awaitService(site, address, Http.HTTP_PORT));
                WrkLoad load = new WrkLoad(site, List.of(nginx, haproxy));

                Row keepAlive = measureRates(
                        "keep-alive",
                        hosts,
                        effort.trafficRounds(),
                        address -> load.run(address, Http.HTTP_PORT, effort.loadSeconds(), ""));
                rows.accept(keepAlive
                        .withGoal(Goal.atLeast("weir XDP / direct", keepAlive.ratio(WEIR, DIRECT), 0.95))
                        .withGoal(Goal.atLeast("weir XDP / HAProxy", keepAlive.ratio(WEIR, HAPROXY), 1.5)));
                // In the two baselines, no load balancer adds the PROXY header, so the client sends it.
                List<String> baselines = List.of(direct.backend(), pass.backend());
                Path headerScript = Files.writeString(directory.resolve("header.lua"), HEADER_SCRIPT);
                Row newConnections = measureRates(
                        "new connection with a header for each request",
                        hosts,
                        effort.trafficRounds() * NEW_CONNECTION_ROUNDS_FACTOR,
                        address -> load.run(
                                address,
                                Http.PROXY_PROTOCOL_PORT,
                                effort.loadSeconds(),
                                "-H 'Connection: close'" + (baselines.contains(address) ? " -s " + headerScript : "")));
                rows.accept(newConnections
                        .withGoal(Goal.atLeast("weir XDP / HAProxy", newConnections.ratio(WEIR, HAPROXY), 1.5))
                        .withNote("direct / HAProxy " + Numbers.format(newConnections.ratio(DIRECT, HAPROXY))
                                + ", XDP passing / HAProxy " + Numbers.format(newConnections.ratio(PASS, HAPROXY))));
            }
        } finally {
            Http.deleteRecursively(directory);
        }
    }

    private static Row measureRates(
            String name, Map<String, String> hosts, int rounds, Function<String, WrkLoad.Result> load) {
        Map<String, List<WrkLoad.Result>> results = new TreeMap<>();
        for (int round = 0; round < rounds; round++) {
            hosts.forEach((contender, address) ->
                    results.computeIfAbsent(contender, _ -> new ArrayList<>()).add(load.apply(address)));
        }
        return Http.row(name, "requests a second", results, WrkLoad.Result::perSecond);
    }

    /** Starts Weir in full NAT mode. */
    private static WeirProcess startWeir(Site site, Site.Lane lane) {
        String proxy =
                "{:name \"p%2$d\" :mode :full-nat :listen {:interfaces [\"client0\"] :address \"%1$s\" :port %2$d :protocols [:tcp]}"
                        + " :default-target {:ip \"%3$s\" :port %2$d} %4$s}";
        String proxies = "[" + proxy.formatted(lane.vip(), Http.HTTP_PORT, lane.backend(), "")
                + proxy.formatted(lane.vip(), Http.PROXY_PROTOCOL_PORT, lane.backend(), ":proxy-protocol :v2") + "]";
        return new WeirProcess(site.path(lane.role()), lane.role(), proxies, ":xdp-mode :" + lane.role());
    }

    private static List<String> haproxyCommand(Path directory, Site.Lane lane) throws IOException {
        return Http.haproxy(
                directory, """
                listen web
                    bind %1$s:%3$d
                    server one %2$s:%3$d
                listen header
                    bind %1$s:%4$d
                    server one %2$s:%4$d send-proxy-v2
                """.formatted(lane.gateway(), lane.backend(), Http.HTTP_PORT, Http.PROXY_PROTOCOL_PORT));
    }
}
