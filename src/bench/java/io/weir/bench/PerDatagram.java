// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.model.Mode;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Compares the cost of a UDP datagram on a {@code :per-datagram} listener with the cost of a TCP SYN. The two are
 * comparable because the data path must choose a target for each.
 */
final class PerDatagram implements Part {

    private static final int CONNECTIONS = 1 << 20;

    /** Packets per burst. Each packet may create a flow, so a large burst would fill the flow table. */
    private static final int PACKETS = 2_000;

    private static final int ROUNDS_FACTOR = 5;
    private static final int PROGRAM = 1;
    private static final Addresses ADDRESSES = Addresses.V4;

    private static final String SYN = "SYN";
    private static final String ONE_SOCKET = "one socket";
    private static final String NEW_SOCKETS = "new sockets";

    @Override
    public String name() {
        return "per-datagram";
    }

    @Override
    public String description() {
        return "ns a packet as in 'packets', IPv4, eight targets: datagrams that all come from one socket, datagrams that each"
                + " come from a new socket, and SYNs of new connections in the same mode.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.callIn(Router.BALANCER, () -> {
                try (Driver driver = new Driver()) {
                    WeirTables.Topology wire = router.linkInfo(driver);
                    for (Mode mode : Mode.values()) {
                        rows.accept(measure(driver, wire, mode, effort));
                    }
                }
                return true;
            });
        }
    }

    private static Row measure(Driver driver, WeirTables.Topology wire, Mode mode, Effort effort) {
        try (WeirTables tables = new WeirTables(CONNECTIONS, wire)) {
            new PoolTables(tables, driver, wire.hz()).writePerDatagram(mode);
            driver.install(PROGRAM, tables.xdp());
            List<Driver.Step> datagram = List.of(new Driver.Step(
                    Frame.udp(ADDRESSES, true, ADDRESSES.vip(), Addresses.VIP_PORT, Frame.BYTES),
                    Router.ifindex(Router.CLIENT_SIDE)));
            Map<String, InterleavedRunner.Variant> variants = Map.of(
                    SYN, variant(Packets.synOnly(ADDRESSES), Driver.FlowOrder.SEQUENCE),
                    ONE_SOCKET, variant(datagram, Driver.FlowOrder.SAME),
                    NEW_SOCKETS, variant(datagram, Driver.FlowOrder.SEQUENCE));
            String name = ":mode :" + mode.name().toLowerCase(Locale.ROOT).replace('_', '-');
            Row row = new InterleavedRunner(driver, effort.withMoreRounds(ROUNDS_FACTOR))
                    .measure(name, variants, Packets.XDP_REDIRECT);
            tables.requireOnly(Reason.NONE, Reason.HALF_OPEN_EVICTED);
            return row.withGoal(Goal.atMost(ONE_SOCKET + " / " + SYN, row.ratio(ONE_SOCKET, SYN), 1))
                    .withGoal(Goal.atMost(NEW_SOCKETS + " / " + SYN, row.ratio(NEW_SOCKETS, SYN), 1));
        }
    }

    private static InterleavedRunner.Variant variant(List<Driver.Step> steps, Driver.FlowOrder flowOrder) {
        return new InterleavedRunner.Variant(
                new Driver.Plan(ADDRESSES, steps, flowOrder, 1L << 30), PROGRAM, () -> {}, PACKETS);
    }
}
