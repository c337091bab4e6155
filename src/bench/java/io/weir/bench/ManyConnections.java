package io.weir.bench;

import static io.weir.dataplane.abi.Addresses.ownAddress;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Plural;
import io.weir.testing.Leftovers;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;

/**
 * Measures two operations that take longer with more connections: joining a cluster, and listing connections.
 *
 * @param mode NAT or full NAT
 */
record ManyConnections(Mode mode) implements ControlBenchmark {

    private static final int MILLION = 1_000_000;

    private static final String BY_API = "listing half by the API";
    private static final String FROM_PINS = "listing half from the pins";
    private static final String JOIN = "a joining node holds all";

    @Override
    public String name() {
        return mode == Mode.NAT ? "connections" : "connections-full-nat";
    }

    @Override
    public String description() {
        return "Two processes with the program's own JVM options, a keyring, and a router between them, with offloads on, as on a real NIC. One gets half of the"
                + " connections, 'weir connections --limit' lists them into a pipe, and it gets the rest. Then the other is started; the time"
                + " runs from its command until it says that it is ready. With --long, NAT also runs with ten million connections.";
    }

    @Override
    public List<Integer> sizes(Effort effort) {
        // In full NAT, ten million connections to one target would need more source addresses than a node supports.
        return effort.equals(Effort.LONG) && mode == Mode.NAT
                ? List.of(MILLION / 10, MILLION, 10 * MILLION)
                : List.of(MILLION / 10, MILLION);
    }

    @Override
    public String describe(int size) {
        return Plural.of(size, "connection");
    }

    @Override
    public OptionalDouble maxRatio(String row, int connections) {
        return OptionalDouble.of(connections >= MILLION && (row.equals(BY_API) || row.equals(JOIN)) ? 0.5 : 1);
    }

    @Override
    public List<Row> measure(Checkout checkout, int connections, Effort effort) throws IOException {
        Path keyring = Files.createTempFile(Leftovers.ownName(Bench.NAME) + "-", ".keyring");
        try (Site site = new Site()) {
            Files.writeString(keyring, HexFormat.of().formatHex(new SecureRandom().generateSeed(32)) + "\n");
            site.shell(Site.BACKEND, "echo 1 >/proc/sys/net/ipv4/ip_forward");
            Site.Lane first = lane(site, "first");
            Site.Lane second = lane(site, "second");
            try (WeirProcess activeNode = startNode(checkout, site, first, second, keyring, connections)) {
                int half = Math.ceilDiv(connections, 2);
                addFlows(activeNode, 0, half);
                Row byApi = timeListing(checkout, site, first, BY_API, "--url http://127.0.0.1:8081", half);
                Row fromPins = timeListing(checkout, site, first, FROM_PINS, "--pin-path " + activeNode.pins(), half);
                addFlows(activeNode, half, half);
                long start = System.nanoTime();
                try (WeirProcess joiningNode = startNode(checkout, site, second, first, keyring, connections)) {
                    joiningNode.awaitReady();
                    Row join = Row.of(JOIN, "s", WEIR, (System.nanoTime() - start) / 1e9)
                            .withNote("weir's start took " + Numbers.format(joiningNode.startSeconds()) + " s");
                    requireReplicas(joiningNode, connections);
                    return List.of(
                            byApi,
                            fromPins,
                            join,
                            Row.of("resident, the joining node", "MB", WEIR, joiningNode.residentMegabytes()),
                            Row.of("resident, its peer", "MB", WEIR, activeNode.residentMegabytes()));
                }
            }
        } finally {
            Files.delete(keyring);
        }
    }

    private static Site.Lane lane(Site site, String name) {
        Site.Lane lane = site.addLane(name);
        site.setOffloads(lane, true);
        site.shell(lane.role(), "ip link set lo up; ip route add 10.2.0.0/16 via " + lane.backend());
        return lane;
    }

    private WeirProcess startNode(
            Checkout checkout, Site site, Site.Lane lane, Site.Lane peer, Path keyring, int connections) {
        String proxies = """
                [{:name "web" :listen {:interfaces ["client0"] :address "192.0.2.1" :port 80} %s
                  :default-target {:ip "172.16.2.2" :port 8080}}]""".formatted(mode == Mode.NAT ? "" : ":mode :full-nat");
        return new WeirProcess(checkout, site.path(lane.role()), lane.role(), proxies, """
                :admin-api {:enabled true} :connection-timeout-sec 86400 :max-connections %d
                :cluster {:enabled true :node-id "%s" :bind-address "10.2.%d.1" :seeds ["10.2.%d.1:7946"] :keyring-file "%s"}""".formatted(
                        connections + connections / 4, lane.role(), lane.number(), peer.number(), keyring));
    }

    private void addFlows(WeirProcess weir, int existing, int connections) throws IOException {
        Map<String, BpfMap> maps = new PinnedMaps(weir.pins()).openAll();
        try (Driver driver = new Driver();
                FlowTable table = new FlowTable(weir.checkout(), maps::get)) {
            if (mode == Mode.FULL_NAT) {
                addSources(maps.get(MapShape.SOURCES), existing + connections);
            }
            table.skip(existing);
            // The node has one proxy and one target. Both have ID 1.
            table.add(Addresses.V4, WeirTables.TCP, connections, 1, 0, driver.jiffies(), flow -> {
                FlowAbi.Flow.PROXY.set(flow, 0, 1);
                FlowAbi.Flow.MODE.set(flow, mode == Mode.NAT ? FlowAbi.MODE_NAT : FlowAbi.MODE_FULL_NAT);
            });
        } finally {
            maps.values().forEach(BpfMap::close);
        }
    }

    /** Writes the source addresses that {@link FlowTable#add} gives to full NAT flows. Their IDs start at 1. */
    private static void addSources(BpfMap sources, int connections) {
        for (int i = 0; i <= Math.ceilDiv(connections, 1 << Addresses.PORT_BITS); i++) {
            byte[] address = Addresses.V4.translated().clientOf(i << Addresses.PORT_BITS);
            sources.put(i + 1, ownAddress(IpAddress.ofBytes(address)));
        }
    }

    private static Row timeListing(
            Checkout checkout, Site site, Site.Lane lane, String name, String source, int expectedCount) {
        long start = System.nanoTime();
        String listed = site.shell(
                lane.role(),
                checkout.command("connections --limit " + expectedCount + " " + source + " | grep -c ^tcp"));
        double seconds = (System.nanoTime() - start) / 1e9;
        if (!listed.strip().equals(Integer.toString(expectedCount))) {
            throw new IllegalStateException(name + " gave " + listed.strip() + " of " + expectedCount + " connections");
        }
        return Row.of(name, "s", WEIR, seconds);
    }

    private static void requireReplicas(WeirProcess weir, int connections) throws IOException {
        try (BpfMap state = new PinnedMaps(weir.pins()).open(MapShape.SHADOW_STATE);
                Arena arena = Arena.ofConfined()) {
            long replicas = FlowCommandAbi.ShadowState.ALL.get(state.firstValue(arena));
            if (replicas < connections) {
                throw new IllegalStateException(
                        "the node is ready with " + replicas + " of " + connections + " connections");
            }
        }
    }
}
