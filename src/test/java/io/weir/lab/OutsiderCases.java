package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.lab.Site.Frames;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests that unauthorized users cannot control a node or read its data. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class OutsiderCases {

    private static final String AS_NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups ";
    private static final int API_PORT = 8081;
    private static final int METRICS_PORT = 9090;
    private static final int LOCAL_PORT = 90;
    private static final int OTHER_PORT = 7777;
    private static final int TIMEOUT_MS = 1500;

    private final RestartableNode node;
    private final Site site;
    private final Weir weir;
    private final Path accessLog;

    OutsiderCases(RestartableNode node) {
        this.node = node;
        this.site = node.control().site();
        this.weir = node.control().weir();
        this.accessLog = site.lab().file("access.log");
    }

    @BeforeEach
    void setUp() {
        node.startOrReload(config(weir, node.settings()));
    }

    /** Returns a configuration with two listeners: one for a remote target, and one for a target on loopback. */
    private String config(Weir weir, String settings) {
        return """
                {:proxies
                 [{:name "web" :listen {:interfaces ["front"] :address "%1$s" :port %2$d}
                   :default-target {:ip "%3$s" :port %4$d}}
                  {:name "local" :listen {:interfaces ["front"] :address "%1$s" :port %5$d}
                   :default-target {:ip "127.0.0.1" :port %4$d}}]
                 :settings {:pin-path "%6$s" :admin-api {:enabled true} :metrics {:enabled true}
                            :closing-timeout-sec 1 :access-log {:enabled true :path "%7$s"} %8$s}}
                """.formatted(
                        Site.VIP_V4,
                        Site.PORT,
                        site.serverV4(1).address(),
                        Site.SERVER_PORT,
                        LOCAL_PORT,
                        weir.pinPath(),
                        accessLog,
                        settings);
    }

    @Test
    void an_unprivileged_user_cannot_open_the_private_files_of_a_node() throws Exception {
        // Make a connection, so that the access log has an entry before its permissions are checked.
        assertThat(requestServerName(Site.VIP_V4, Site.PORT)).isEqualTo("web1");
        Await.until("the connection is in the log", () -> accessLog.toFile().length() > 0);

        assertThat(readableByNobody(accessLog.getParent() + " -type f"))
                .contains("weir.edn")
                .doesNotContain("access.log");
        assertThat(readableByNobody(weir.pinPath() + " -not -path '*/links*'")).isEmpty();
        assertThat(lockedInodes(node.process())).isNotEmpty().allSatisfy(inode -> {
            assertThat(site.balancer().run("find /run/weir -inum " + inode)).isNotEmpty();
            assertThat(readableByNobody("/run/weir -inum " + inode))
                    .as("lock files that another user could open and lock")
                    .isEmpty();
        });
    }

    /** The inodes of the files on which a process has locks (proc(5)). */
    private static List<String> lockedInodes(Program program) throws IOException {
        return Files.readAllLines(Path.of("/proc/locks")).stream()
                .map(line -> line.trim().split("\\s+"))
                // Keep only POSIX locks, to ignore the flock(2) lock that the JVM holds on one of its own files.
                .filter(fields -> fields[1].equals("POSIX") && fields[4].equals(Long.toString(program.pid())))
                .map(fields -> fields[5].substring(fields[5].lastIndexOf(':') + 1))
                .distinct()
                .toList();
    }

    private String readableByNobody(String findArguments) {
        return site.balancer().run(AS_NOBODY + "find " + findArguments + " -readable 2>/dev/null || true");
    }

    @Test
    void a_pin_path_owned_by_another_user_is_refused_and_the_user_is_named() {
        try (Site other = Site.twoArm(1, Frames.OFFLOADED)) {
            Weir refused = new Weir(other.balancer(), "weir");
            other.balancer().run("mkdir -p " + refused.pinPath() + " && chown 65534:65534 " + refused.pinPath());

            Program.Exit exit = refused.launch(config(refused, "")).awaitExit();

            assertThat(exit.status()).isEqualTo(1);
            assertThat(exit.errors())
                    .anySatisfy(line -> assertThat(line).contains(refused.pinPath() + " belongs to the user nobody"));
        }
    }

    @Test
    void a_host_on_the_same_link_cannot_reach_the_load_balancers_loopback_addresses() throws Exception {
        for (int port : List.of(Site.SERVER_PORT, OTHER_PORT)) {
            Backend.start(site.balancer(), "local", new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), port));
        }
        site.client()
                .run("ip addr flush dev lo; ip route add 127.0.0.0/8 via 192.0.2.1;"
                        + " sysctl -qw net.ipv4.conf.all.route_localnet=1 net.ipv4.conf.eth0.route_localnet=1");

        assertThat(requestServerName(Site.VIP_V4, LOCAL_PORT))
                .as("through the listener")
                .isEqualTo("local");
        assertUnreachable("127.0.0.1", Site.SERVER_PORT, OTHER_PORT, API_PORT, METRICS_PORT);
        assertThat(httpStatus("--interface 192.0.2.1 ", "status"))
                .as("local request from a non-loopback address")
                .isEqualTo("200");
    }

    @Test
    @Order(1)
    void the_protect_targets_option_stops_a_neighbour_from_reaching_a_target_directly() throws Exception {
        Backend.start(site.serverHost(1), "past", OTHER_PORT);
        String target = site.serverV4(1).address().toString();
        // Restart the node, because Weir warns about directly reachable targets only at startup. This test runs first,
        // so that the restart does not disturb the other tests.
        node.process().stop();
        node.start(config(weir, node.settings()));
        node.process().awaitLine(line -> line.contains("reach every port of " + target));
        assertThat(requestServerName(target, OTHER_PORT)).isEqualTo("past");

        assertThat(weir.reload(config(weir, node.settings() + " :protect-targets true"))
                        .status())
                .isZero();

        assertUnreachable(target, OTHER_PORT, Site.SERVER_PORT);
        assertThat(requestServerName(Site.VIP_V4, Site.PORT)).isEqualTo("web1");
    }

    @Test
    void the_admin_api_rejects_cross_origin_browser_requests() {
        String drain = "-H 'Content-Type: text/plain' -d '{\"target\": \"" + site.serverV4(1) + "\"}' ";

        assertThat(httpStatus("", "status")).isEqualTo("200");
        assertThat(httpStatus("-H 'Origin: http://127.0.0.1:8081' ", "status")).isEqualTo("200");
        assertThat(httpStatus("-H 'Origin: https://page.example' ", "status")).isEqualTo("403");
        assertThat(httpStatus("-H 'Origin: https://page.example' " + drain, "drains"))
                .isEqualTo("403");
        assertThat(httpStatus("-H 'Origin: null' " + drain, "drains")).isEqualTo("403");
        assertThat(httpStatus("-H 'Host: page.example:8081' ", "status"))
                .as("DNS rebinding")
                .isEqualTo("403");
        assertThat(site.balancer().run("curl -s http://127.0.0.1:8081/api/v1/drains"))
                .isEqualTo("[]");
    }

    private String httpStatus(String options, String path) {
        return site.balancer()
                .run("curl -s -o /dev/null -w '%{http_code}' " + options + "http://127.0.0.1:8081/api/v1/" + path);
    }

    private String requestServerName(String address, int port) throws IOException {
        try (EchoClient conversation = EchoClient.tcp(site.client(), address, port)) {
            return conversation.request();
        }
    }

    /** Asserts that none of the ports answers. Tries them concurrently, because each attempt waits for a timeout. */
    private void assertUnreachable(String address, Integer... ports) {
        InetAddress wildcard = new InetSocketAddress(0).getAddress();
        Queue<Integer> untried = new ConcurrentLinkedQueue<>(List.of(ports));
        ParallelClients.repeat(ports.length, () -> {
            int port = untried.remove();
            return assertThatThrownBy(() -> EchoClient.tcp(site.client(), wildcard, address, port, TIMEOUT_MS)
                            .close())
                    .as("%s:%d", address, port)
                    .isInstanceOf(SocketTimeoutException.class);
        });
    }
}
