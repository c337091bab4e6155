package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.attach.Detach;
import io.weir.linux.NetworkNamespace;
import io.weir.model.Endpoint;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

@LabTest
class NextHopWatchTest {

    private static final Path PIN_PATH = Path.of("/sys/fs/bpf/weir-next-hops-test");
    private static final Endpoint TARGET = Endpoint.of("10.9.0.2", 80);
    private static final Endpoint TARGET_V6 = Endpoint.of("fd09::2", 80);
    private static final Endpoint ROUTED_TARGET = Endpoint.of("10.20.0.2", 80);

    private final Namespaces namespaces = new Namespaces("nh");

    @BeforeEach
    void prepare() {
        namespaces.create("lb");
        namespaces.create("peer");
        namespaces.connect("lb", "front", "peer", "eth0");
        namespaces.run("peer", "ip address add 10.9.0.2/24 dev eth0; ip address add 10.9.0.3/24 dev eth0");
        namespaces.run("peer", "ip address add 10.9.0.4/24 dev eth0; ip address add fd09::2/64 dev eth0 nodad");
        namespaces.run("lb", "ip address add 10.9.0.1/24 dev front; ip address add fd09::1/64 dev front nodad");
        namespaces.run("lb", "ip route add 10.20.0.0/16 via 10.9.0.3; ip route add default via 10.9.0.4 table 100");
    }

    @AfterEach
    void cleanUp() {
        namespaces.close();
    }

    /** Also checks that the kernel keeps the neighbour entries after the {@link NextHopWatch} is closed. */
    @Test
    void the_mac_addresses_of_next_hops_are_resolved_before_traffic_arrives() throws Exception {
        try (NextHopWatch watch = startWatch()) {
            watch.requestScan(Set.of(TARGET, TARGET_V6, ROUTED_TARGET));
            for (String hop : List.of("10.9.0.2", "fd09::2", "10.9.0.3", "10.9.0.4")) {
                awaitNeighbour(hop, line -> line.contains("managed") && line.contains("REACHABLE"));
            }
            assertThat(neighbour("10.20.0.2")).isEmpty();
        }
        assertThat(neighbour("10.9.0.2")).contains("managed");
    }

    @Test
    void a_changed_mac_address_is_found_without_a_gratuitous_arp() throws Exception {
        String shortenTimers =
                "cd /proc/sys/net/ipv4/neigh/front; echo 1000 >base_reachable_time_ms; echo 1 >ucast_solicit;"
                        + " echo 1 >delay_first_probe_time";
        namespaces.run("lb", shortenTimers);
        try (NextHopWatch watch = startWatch()) {
            watch.requestScan(Set.of(TARGET));
            awaitNeighbour("10.9.0.2", line -> line.contains("REACHABLE"));
        }
        namespaces.run("peer", "ip link set eth0 address 02:00:00:00:77:01");
        awaitNeighbour("10.9.0.2", line -> line.contains("02:00:00:00:77:01"));
    }

    @Test
    void neighbour_entries_of_other_programs_are_not_changed() throws Exception {
        namespaces.run("lb", "ip neighbour add 10.9.0.2 lladdr 02:00:00:00:00:01 dev front nud permanent");
        namespaces.run("lb", "ip neighbour add 10.9.0.3 dev front managed");
        namespaces.run("lb", "ip neighbour add 10.9.0.4 lladdr 02:00:00:00:00:04 dev front nud reachable extern_learn");
        try (NextHopWatch watch = startWatch()) {
            watch.requestScan(Set.of(TARGET, TARGET_V6, ROUTED_TARGET));
            awaitNeighbour("fd09::2", line -> line.contains("managed"));
        }
        detach();
        assertThat(neighbour("10.9.0.2"))
                .contains("02:00:00:00:00:01", "PERMANENT")
                .doesNotContain("proto");
        assertThat(neighbour("10.9.0.3")).contains("managed").doesNotContain("proto");
        assertThat(neighbour("10.9.0.4")).contains("extern_learn").doesNotContain("managed", "proto");
    }

    @Test
    void only_the_neighbour_entries_of_current_targets_keep_the_managed_flag() throws Exception {
        try (NextHopWatch watch = startWatch()) {
            watch.requestScan(Set.of(TARGET, TARGET_V6));
            awaitNeighbour("10.9.0.2", line -> line.contains("managed"));
            awaitNeighbour("fd09::2", line -> line.contains("managed"));

            namespaces.run("lb", "ip neighbour del fd09::2 dev front");
            watch.requestScan(Set.of(TARGET_V6));
            awaitNeighbour("10.9.0.2", line -> !line.contains("managed"));
            awaitNeighbour("fd09::2", line -> line.contains("managed"));
        }
        try (NextHopWatch restarted = startWatch()) { // simulates a restart of the process
            restarted.requestScan(Set.of(TARGET));
            awaitNeighbour("10.9.0.2", line -> line.contains("managed"));
            awaitNeighbour("fd09::2", line -> !line.contains("managed"));
        }
    }

    @Test
    void detaching_the_data_path_leaves_no_neighbour_entry_with_the_managed_flag() throws Exception {
        try (NextHopWatch watch = startWatch()) {
            watch.requestScan(Set.of(TARGET, Endpoint.of("10.9.0.77", 80)));
            awaitNeighbour("10.9.0.2", line -> line.contains("managed"));
            awaitNeighbour("10.9.0.77", line -> line.contains("managed"));
        }
        assertThat(detach()).anyMatch(line -> line.matches("released [0-9] neighbours .*"));
        assertThat(namespaces.run("lb", "ip neighbour")).doesNotContain("managed");
    }

    private List<String> detach() throws Exception {
        return NetworkNamespace.run(namespaces.path("lb"), () -> Detach.everythingUnder(PIN_PATH));
    }

    private NextHopWatch startWatch() throws Exception {
        return NetworkNamespace.run(namespaces.path("lb"), () -> new NextHopWatch(PIN_PATH));
    }

    private String neighbour(String address) {
        return namespaces.run("lb", "ip neighbour show " + address).strip();
    }

    private void awaitNeighbour(String address, Predicate<String> condition) {
        long deadline = System.nanoTime() + Duration.ofSeconds(40).toNanos();
        String line = neighbour(address);
        while (!condition.test(line)) {
            assertThat(System.nanoTime()).as(address + ": " + line).isLessThan(deadline);
            LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
            line = neighbour(address);
        }
    }
}
