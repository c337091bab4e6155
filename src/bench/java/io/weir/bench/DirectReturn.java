// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.model.Plural;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Compares layer-2 direct server return ({@code :mode :dsr}) with NAT, and IPIP with {@link MachineLimit}. */
final class DirectReturn implements Part {

    private static final int CONNECTIONS = 1 << 20;
    private static final int NAT_PROGRAM = 1;
    private static final int DIRECT_PROGRAM = 2;

    @Override
    public String name() {
        return "dsr";
    }

    @Override
    public String description() {
        return "ns a packet of an established connection, as in 'packets'. The program 'limit' only reads the flow's"
                + " record, makes room for the outer header and changes the packet.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.callIn(Router.BALANCER, () -> {
                try (Driver driver = new Driver()) {
                    List.of(Addresses.V4, Addresses.V6)
                            .forEach(addresses -> measure(driver, router.linkInfo(driver), addresses, effort, rows));
                    measureIpip(driver, router.linkInfo(driver), effort, rows);
                }
                return true;
            });
        }
    }

    private static void measure(
            Driver driver, WeirTables.Topology wire, Addresses addresses, Effort effort, Consumer<Row> rows) {
        try (WeirTables nat = new WeirTables(CONNECTIONS, wire);
                WeirTables direct = new WeirTables(CONNECTIONS, wire);
                FlowTable natFlows = new FlowTable(nat::map);
                FlowTable directFlows = new FlowTable(direct::map)) {
            driver.install(NAT_PROGRAM, nat.xdpCopies());
            driver.install(DIRECT_PROGRAM, direct.xdpCopies());
            nat.installFlows(addresses, CONNECTIONS, driver.jiffies());
            direct.installDirectFlows(addresses, CONNECTIONS, driver.jiffies());
            for (int flows : List.of(1, 1 << 10, 1 << 17, 1 << 20)) {
                Map<String, InterleavedRunner.Variant> variants = Map.of(
                        "nat",
                                Packets.establishedVariant(
                                        addresses,
                                        NAT_PROGRAM,
                                        Packets.Direction.TO_TARGET,
                                        flows,
                                        () -> natFlows.age(addresses)),
                        "by MAC",
                                Packets.establishedVariant(
                                        addresses,
                                        DIRECT_PROGRAM,
                                        Packets.Direction.TO_TARGET,
                                        flows,
                                        () -> directFlows.age(addresses)));
                Row row = new InterleavedRunner(driver, effort)
                        .measure(
                                (addresses.v4() ? "v4, " : "v6, ") + Plural.of(flows, "flow"),
                                variants,
                                Packets.XDP_REDIRECT);
                rows.accept(row.withGoal(Goal.atMost("by MAC / nat", row.ratio("by MAC", "nat"), 0.9)));
            }
            nat.requireOnly(Reason.NONE);
            direct.requireOnly(Reason.NONE);
        }
    }

    private static void measureIpip(Driver driver, WeirTables.Topology wire, Effort effort, Consumer<Row> rows) {
        try (MachineLimit _ = new MachineLimit(driver, CONNECTIONS);
                WeirTables tunneled = new WeirTables(CONNECTIONS, wire);
                FlowTable table = new FlowTable(tunneled::map)) {
            driver.install(DIRECT_PROGRAM, tunneled.xdpCopies());
            tunneled.installTunneledFlows(Addresses.V4, CONNECTIONS, driver.jiffies());
            for (int flows : List.of(1 << 17, 1 << 20)) {
                Map<String, InterleavedRunner.Variant> variants = Map.of(
                        "weir",
                        Packets.establishedVariant(
                                Addresses.V4,
                                DIRECT_PROGRAM,
                                Packets.Direction.TO_TARGET,
                                flows,
                                () -> table.age(Addresses.V4)),
                        "limit",
                        Packets.limitVariant(Addresses.V4, MachineLimit.ESTABLISHED_IPIP, flows));
                Row row = new InterleavedRunner(driver, effort)
                        .measure("IPIP, v4, " + Plural.of(flows, "flow"), variants, Packets.XDP_REDIRECT);
                rows.accept(row.withNote("weir / limit: " + Numbers.format(row.ratio("weir", "limit"))));
            }
            tunneled.requireOnly(Reason.NONE);
        }
    }
}
