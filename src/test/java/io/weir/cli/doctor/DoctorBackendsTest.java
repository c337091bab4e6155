package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.setup.SetupHost;
import io.weir.config.ConfigFile;
import io.weir.linux.NetworkNamespace;
import io.weir.policy.VipRole;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Tests the backend checks of {@code weir doctor}. One host simulates all backends. */
@LabTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DoctorBackendsTest {

    private static final Vrrp NO_VRRP = new Vrrp(false, Map.of());

    private final Namespaces hosts = new Namespaces("doc");
    private BackendChecks checks;

    @TempDir
    private Path directory;

    @BeforeAll
    void createNetwork() {
        for (String role : List.of("lb", "router", "web")) {
            hosts.create(role);
            hosts.run(role, "sysctl -qw net.ipv6.conf.default.accept_dad=0");
        }
        hosts.connect("lb", "eth0", "router", "eth0");
        hosts.connect("lb", "eth1", "web", "lb");
        hosts.connect("router", "eth1", "web", "router");
        String addresses = """
                ip address add 192.0.2.N/24 dev eth0; ip address add 2001:db8::N/64 dev eth0
                ip address add 10.0.0.N/24 dev eth1; ip address add 2001:db8:1::N/64 dev eth1
                """;
        hosts.run(
                "lb",
                addresses.replace("N", "251")
                        + "ip route add default via 192.0.2.250; ip route add unreachable 10.9.0.0/16");
        hosts.run(
                "router",
                addresses.replace("N", "250") + "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1");
        hosts.run("web", """
                ip link add br0 up type bridge mcast_snooping 0; ip link set lb master br0; ip link set router master br0
                for n in 1 2 3; do
                    ip address add 10.0.0.$n/24 dev br0; ip address add 2001:db8:1::$n/64 dev br0
                    ip rule add from 10.0.0.$n table $n; ip route add 10.0.0.0/24 dev br0 table $n
                done
                ip route add default via 10.0.0.250
                ip route add default via 10.0.0.251 table 1
                ip route add 192.0.2.0/24 via 10.0.0.251 table 3
                ip -6 route add default via 2001:db8:1::251
                """);
    }

    @AfterAll
    void close() {
        hosts.close();
    }

    @Test
    void doctor_detects_a_backend_that_replies_through_another_router() throws Exception {
        try (ServerSocket _ = NetworkNamespace.run(hosts.path("web"), () -> new ServerSocket(80))) {
            assertThat(runChecks("tcp", NO_VRRP, "10.0.0.1", "10.0.0.2", "10.0.0.3"))
                    .endsWith(
                            "GOOD the backend 10.0.0.1:80 of web answers clients through this host",
                            "PROBLEM the backend 10.0.0.2:80 of web answers clients such as 192.0.2.251 through another router, or not at all",
                            "WARNING the backend 10.0.0.3:80 of web answers clients such as 203.0.113.119 through another router, or not at all");
            assertThat(hosts.run("web", "ss -Htn state syn-recv")).isBlank();
        }
    }

    @Test
    void the_return_route_is_also_checked_for_udp_and_ipv6() throws Exception {
        assertThat(runChecks("udp", NO_VRRP, "2001:db8:1::1"))
                .singleElement()
                .asString()
                .endsWith("answers clients through this host");
        hosts.run("web", "ip -6 route replace default via 2001:db8:1::250");
        assertThat(runChecks("udp", NO_VRRP, "2001:db8:1::1"))
                .singleElement()
                .asString()
                .contains("PROBLEM", "another router");
    }

    /** Only the backend 10.0.0.2 is set up correctly. */
    @Test
    void doctor_reports_backend_problems_when_it_runs_on_a_vrrp_backup() throws Exception {
        Vrrp backup = new Vrrp(true, Map.of("clients", new VipRole.Backup(0)));
        assertThat(runChecks("udp", backup, "10.0.0.1", "10.0.0.2", "10.0.0.9", "10.9.0.1"))
                .containsExactly(
                        "PROBLEM there is no route to the backend 10.9.0.1:80 of web",
                        "PROBLEM the backend 10.0.0.1:80 of web answers clients through this host, which is the backup",
                        "GOOD the backend 10.0.0.2:80 of web is reachable; 'weir doctor' on the node with the VIP can test its return route",
                        "PROBLEM the backend 10.0.0.9:80 of web does not answer ARP");
        assertThat(checks.unreachable())
                .containsExactlyInAnyOrder(List.of("web", "10.9.0.1:80"), List.of("web", "10.0.0.9:80"));
    }

    /** Runs the backend checks of {@code weir doctor}, and returns the findings without their suggested fixes. */
    private List<String> runChecks(String protocol, Vrrp vrrp, String... backends) throws Exception {
        Path file = Files.writeString(
                directory.resolve("weir.edn"),
                Stream.of(backends)
                        .map(address -> "{:ip \"" + address + "\" :port 80 :weight "
                                + (100 / backends.length + (address.equals(backends[0]) ? 100 % backends.length : 0))
                                + "}")
                        .collect(Collectors.joining(
                                " ",
                                "{:proxies [{:name \"web\" :listen {:interfaces [\"eth0\"] :port 80 :protocols [:"
                                        + protocol + "]} :default-target [",
                                "]}]}")));
        checks = new BackendChecks(ConfigFile.read(file).desired(), new SetupHost());
        return NetworkNamespace.run(
                hosts.path("lb"),
                () -> Stream.concat(checks.reachability().stream(), checks.returnRoutes(vrrp).stream())
                        .map(finding -> finding.level() + " " + finding.text().replaceFirst(": .*", ""))
                        .toList());
    }
}
