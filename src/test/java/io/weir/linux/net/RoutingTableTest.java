package io.weir.linux.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.linux.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("lab")
class RoutingTableTest {

    private static final String NAMESPACE =
            "weir-test-routes-" + ProcessHandle.current().pid();

    @BeforeEach
    void createTwoLinks() throws Exception {
        ip("netns add " + NAMESPACE);
        ip("-n " + NAMESPACE + " link set lo up");
        addVeth("left", "192.0.2.1/24", "2001:db8:1::1/64");
        addVeth("right", "198.51.100.1/24", "2001:db8:2::1/64");
        ip("-n " + NAMESPACE + " route add 203.0.113.0/24 via 198.51.100.2");
        ip("-n " + NAMESPACE + " route add unreachable 203.0.113.9");
        ip("-n " + NAMESPACE + " -6 route add default via 2001:db8:2::2");
    }

    @AfterEach
    void deleteNamespace() throws Exception {
        ip("netns del " + NAMESPACE);
    }

    @Test
    void a_packet_leaves_by_the_interface_of_its_most_specific_route() throws Exception {
        assertThat(egressIfindex("192.0.2.77")).hasValue(ifindex("left"));
        assertThat(egressIfindex("203.0.113.1")).hasValue(ifindex("right"));
        assertThat(egressIfindex("2001:db8:1::77")).hasValue(ifindex("left"));
        assertThat(egressIfindex("2001:db8:ffff::1")).hasValue(ifindex("right"));
    }

    @Test
    void a_route_lookup_finds_no_interface_for_a_local_or_unreachable_address() throws Exception {
        assertThat(egressIfindex("10.0.0.1")).isEmpty();
        assertThat(egressIfindex("203.0.113.9")).isEmpty();
        assertThat(egressIfindex("192.0.2.1")).isEmpty();
        assertThat(egressIfindex("::1")).isEmpty();
    }

    @Test
    void only_addresses_of_this_host_are_reported_as_local() throws Exception {
        assertThat(areLocal("192.0.2.1", "198.51.100.1", "2001:db8:1::1", "127.0.0.9", "::1"))
                .containsOnly(true);
        assertThat(areLocal("192.0.2.77", "203.0.113.9", "10.0.0.1", "2001:db8:1::77", "192.0.2.255"))
                .containsOnly(false);
    }

    @Test
    void a_dump_of_one_table_returns_its_routes_of_both_families_and_no_others() throws Exception {
        assertThat(prefixLengthsIn(179)).isEmpty();
        ip("-n " + NAMESPACE + " route add blackhole 10.0.0.0/8 table 179");
        ip("-n " + NAMESPACE + " route add blackhole 2001:db8:9::/48 table 179");
        ip("-n " + NAMESPACE + " route add blackhole 10.0.0.0/9 table 180");

        assertThat(prefixLengthsIn(179)).containsExactly(8, 48);
    }

    @Test
    void an_interface_without_a_carrier_is_not_up() throws Exception {
        inNamespace(() -> {
            Await.until("the link has a carrier", () -> NetworkInterfaces.isUp("left"));
            ip("-n " + NAMESPACE + " link set left-peer down");

            Await.until("the link has no carrier", () -> !NetworkInterfaces.isUp("left"));
            assertThat(NetworkInterfaces.isUp("left-peer")).isFalse();
            assertThat(NetworkInterfaces.isUp("absent")).isFalse();
            assertThat(NetworkInterfaces.isUp("lo")).isTrue();
            return null;
        });
    }

    private static List<Integer> prefixLengthsIn(int table) throws Exception {
        return inNamespace(() -> {
            List<Integer> lengths = new ArrayList<>();
            RoutingTable.forEachIn(table, route -> lengths.add(route.prefixLength()));
            return lengths;
        });
    }

    private static List<Boolean> areLocal(String... addresses) throws Exception {
        return inNamespace(() -> {
            try (RoutingTable table = new RoutingTable()) {
                return Stream.of(addresses)
                        .map(address ->
                                table.isLocal(InetAddress.ofLiteral(address).getAddress()))
                        .toList();
            }
        });
    }

    private static OptionalInt egressIfindex(String address) throws Exception {
        return inNamespace(() -> {
            try (RoutingTable table = new RoutingTable()) {
                return table.interfaceTo(InetAddress.ofLiteral(address).getAddress());
            }
        });
    }

    private static int ifindex(String name) throws Exception {
        return inNamespace(() -> NetworkInterfaces.index(name).orElseThrow());
    }

    private static <T> T inNamespace(java.util.concurrent.Callable<T> work) throws Exception {
        return NetworkNamespace.run(Path.of("/run/netns", NAMESPACE), work);
    }

    private static void addVeth(String name, String v4, String v6) throws Exception {
        ip("-n " + NAMESPACE + " link add " + name + " type veth peer name " + name + "-peer");
        ip("-n " + NAMESPACE + " link set " + name + "-peer up");
        ip("-n " + NAMESPACE + " link set " + name + " up");
        ip("-n " + NAMESPACE + " addr add " + v4 + " dev " + name);
        ip("-n " + NAMESPACE + " addr add " + v6 + " dev " + name + " nodad");
    }

    private static void ip(String arguments) throws IOException, InterruptedException {
        Process process =
                new ProcessBuilder(("ip " + arguments).split(" ")).inheritIO().start();
        assertThat(process.waitFor()).as("ip " + arguments).isZero();
    }
}
