// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.model.Plural;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Compares two cases of full NAT. In one, the client and the target have the same address family. In the other, Weir
 * translates between IPv4 and IPv6.
 */
final class CrossFamily implements Part {

    private static final int CONNECTIONS = 1 << 20;
    private static final int SAME_PROGRAM = 1;
    private static final int CROSS_PROGRAM = 2;

    private static final String SAME = "full NAT";
    private static final String CROSS = "across families";

    @Override
    public String name() {
        return "cross-family";
    }

    @Override
    public String description() {
        return "ns per packet of an established connection, as in 'packets', compared with full NAT to a target of the client's family.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.callIn(Router.BALANCER, () -> {
                try (Driver driver = new Driver()) {
                    WeirTables.Topology wire = router.linkInfo(driver);
                    measure(driver, wire, Addresses.V6, effort, rows);
                    measure(driver, wire, Addresses.V4, effort, rows);
                }
                return true;
            });
        }
    }

    private static void measure(
            Driver driver, WeirTables.Topology wire, Addresses clients, Effort effort, Consumer<Row> rows) {
        Addresses servers = clients.v4() ? Addresses.V6 : Addresses.V4;
        try (WeirTables same = new WeirTables(CONNECTIONS, wire);
                WeirTables cross = new WeirTables(CONNECTIONS, wire);
                FlowTable sameFlows = new FlowTable(same::map);
                FlowTable crossFlows = new FlowTable(cross::map)) {
            driver.install(SAME_PROGRAM, same.xdpCopies());
            driver.install(CROSS_PROGRAM, cross.xdpCopies());
            same.installTranslatedFlows(clients, CONNECTIONS, driver.jiffies());
            cross.installTranslatedFlows(clients, servers, CONNECTIONS, driver.jiffies());
            for (Packets.Direction direction : List.of(Packets.Direction.TO_TARGET, Packets.Direction.TO_CLIENT)) {
                boolean isReply = direction == Packets.Direction.TO_CLIENT;
                Addresses samePackets = isReply ? clients.translated() : clients;
                Addresses crossPackets = isReply ? servers.translated() : clients;
                for (int flows : List.of(1 << 10, 1 << 17, 1 << 20)) {
                    Map<String, InterleavedRunner.Variant> variants = Map.of(
                            SAME,
                                    Packets.establishedVariant(
                                            samePackets, SAME_PROGRAM, direction, flows, () -> sameFlows.age(clients)),
                            CROSS,
                                    Packets.establishedVariant(
                                            crossPackets,
                                            CROSS_PROGRAM,
                                            direction,
                                            flows,
                                            () -> crossFlows.age(clients)));
                    String name =
                            "v%d client, %s, %s".formatted(clients.family(), direction.label, Plural.of(flows, "flow"));
                    Row row = new InterleavedRunner(driver, effort).measure(name, variants, Packets.XDP_REDIRECT);
                    rows.accept(row.withGoal(Goal.atMost(CROSS + " / " + SAME, row.ratio(CROSS, SAME), 1.5)));
                }
            }
            same.requireOnly(Reason.NONE);
            cross.requireOnly(Reason.NONE);
        }
    }
}
