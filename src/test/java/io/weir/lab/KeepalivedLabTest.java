package io.weir.lab;

import static io.weir.lab.ServiceUserTest.AS_USER;
import static io.weir.lab.ServiceUserTest.UID;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.IpAddress;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.UnansweredAddresses;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests Weir with keepalived, on a host where IP forwarding is off. Weir runs as an unprivileged service user.
 * keepalived starts first and uses a virtual MAC address.
 */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class KeepalivedLabTest {

    private static final String VIP = "192.0.2.90";

    private static Site site;
    private static Host lb;
    private static Weir weir;
    private static Program node;
    private static Program keepalived;
    private static Path runDirectory;

    @BeforeAll
    static void start() {
        site = Site.twoArm(1, Frames.OFFLOADED);
        lb = site.balancer();
        weir = new Weir(lb, "weir");
        runDirectory = site.lab().file("run");
        lb.run("sysctl -qw net.ipv4.ip_forward=0; install -d -o " + UID + " " + runDirectory + " " + weir.pinPath());
        site.lab().autoClose(Backend.start(lb, "local", 8088));
        startKeepalived();
        weir.writeConfig("""
                {:proxies [{:name "web" :listen {:interfaces ["front"] :address "%s" :port 80}
                            :default-target {:ip "10.80.1.2" :port 8080}}
                           {:name "local" :listen {:interfaces ["front"] :address "%<s" :port 88}
                            :default-target {:ip "127.0.0.1" :port 8088}}]
                 :settings {:pin-path "%s" :max-connections 1000 :vrrp-notify-fifo "%s"
                            :admin-api {:enabled true} :metrics {:enabled true}}}
                """.formatted(VIP, weir.pinPath(), runDirectory.resolve("vrrp")));
        node = weir.start(ServiceUserTest.withRunDirectory(runDirectory, AS_USER), "run", "-c", configPath());
        node.awaitLine(line -> line.contains(" ready: "));
    }

    @AfterAll
    static void stop() {
        if (site != null) {
            site.close();
        }
    }

    @Test
    @Order(1)
    void packets_that_arrive_on_the_macvlan_reach_both_remote_and_local_targets() throws IOException {
        assertServes();
        assertThat(get("8081/api/v1/status")).contains("\"obstacles\":[]");
    }

    @Test
    @Order(2)
    void the_node_knows_its_vrrp_role_even_if_it_cannot_read_the_keepalived_FIFO() {
        node.awaitLine(line -> line.contains("outage role_unknown: ") && line.contains("chown"));
        assertThat(get("8081/api/v1/status")).contains("{\"instance\":\"clients\",\"role\":\"master\",");
        lb.run("chown " + UID + " " + runDirectory.resolve("vrrp"));
        node.awaitLine(line -> line.contains("outage role_unknown is over"));
    }

    @Test
    @Order(3)
    void the_new_macvlan_interface_forwards_packets_after_keepalived_restarts() throws IOException {
        keepalived.stop();
        Await.until("the macvlan is gone", () -> !lb.run("ip -br link").contains("vrrp.90"));
        lb.run("mkfifo -m 666 " + runDirectory.resolve("vrrp")
                + " || true"); // the node may have created the FIFO already
        startKeepalived();
        Await.until(
                "route_localnet is set on the new macvlan",
                () -> lb.run("cat /proc/sys/net/ipv4/conf/vrrp.90/route_localnet")
                        .startsWith("1"));
        assertServes();
    }

    /** The test causes three problems: it removes the VIP, turns IP forwarding off, and makes a reload fail. */
    @Test
    @Order(4)
    void the_node_reports_several_simultaneous_problems() throws IOException {
        Await.until(
                "the node has been master for two seconds",
                () -> get("8081/api/v1/status")
                        .matches("(?s).*\"role\":\"master\",\"since-ms\":([2-9][0-9]{3}|[0-9]{5,}).*"));
        lb.run("ip address del " + VIP + "/32 dev vrrp.90; sysctl -qw net.ipv4.conf.back1.forwarding=0");
        String validConfig = Files.readString(Path.of(configPath()));
        weir.writeConfig(validConfig.replace(":max-connections", ":max-conections"));
        assertThat(command("reload").status()).isEqualTo(2);
        node.awaitLine(line -> line.contains("outage vip_missing: the VIP " + VIP + " was removed from vrrp.90"));
        node.awaitLine(line -> line.contains("outage forwarding_off: ") && line.contains("back1"));
        node.awaitLine(line -> line.contains("outage reload_failed: ") && line.contains("max-conections"));

        weir.writeConfig(validConfig);
        assertThat(String.join("\n", command("status").output()))
                .containsPattern("problem for .*: the VIP " + VIP)
                .containsPattern("problem for .*: .*net/ipv4/conf/back1/forwarding=1")
                .containsPattern("problem for .*: the last reload failed.*max-conections")
                .contains("the previous configuration is applied")
                .doesNotContain("warning: IP forwarding is off");
        assertThat(get("8081/ready")).contains("not-ready", VIP);
        assertThat(get("9090/metrics"))
                .contains(
                        "lb_outages{kind=\"vip_missing\"} 1",
                        "lb_outages{kind=\"forwarding_off\"} 1",
                        "lb_outages{kind=\"reload_failed\"} 1",
                        "lb_config_last_reload_successful 0");

        lb.run("ip address add " + VIP + "/32 dev vrrp.90; sysctl -qw net.ipv4.conf.back1.forwarding=1");
        get("8081/api/v1/reload -X POST");
        List.of("vip_missing", "forwarding_off", "reload_failed")
                .forEach(kind -> node.awaitLine(line -> line.matches(".*outage " + kind + " .*is over .*")));
        assertThat(get("8081/ready")).contains("\"ready\":true");
    }

    @Test
    @Order(5)
    void an_on_link_address_that_does_not_answer_arp_is_reported() {
        IpAddress unassigned = IpAddress.parse("10.80.1.99");
        Set<IpAddress> probed = Set.of(unassigned, IpAddress.parse("10.80.1.2"), IpAddress.parse("203.0.113.1"));
        Await.until(
                "only the unassigned address is reported",
                () -> lb.in(() -> UnansweredAddresses.probe(probed, HostAddresses.read()))
                        .equals(Set.of(unassigned)));
    }

    /**
     * Checks that a client can reach a remote target over UDP, and a local target over TCP.
     *
     * <p>The UDP datagram deliberately exceeds the route's MTU. This forces the data path to hand the datagram to the
     * kernel for fragmentation and forwarding.
     */
    private static void assertServes() throws IOException {
        lb.run("ip route replace 10.80.1.2/32 dev back1 mtu 1300");
        weir.awaitFreshNextHops();
        site.client().run("sysctl -qw net.ipv4.ip_no_pmtu_disc=1");
        try (EchoClient large = EchoClient.udp(site.client(), VIP, 80);
                EchoClient local = EchoClient.tcp(site.client(), VIP, 88)) {
            assertThat(large.request("x".repeat(1350))).isEqualTo("web1");
            assertThat(local.request()).isEqualTo("local");
        }
    }

    /**
     * Starts keepalived. The VIP is marked {@code no_track}, so that keepalived does not react when a test removes the
     * VIP from the interface.
     */
    private static void startKeepalived() {
        Lab lab = site.lab();
        Path file = lab.write("keepalived.conf", """
                global_defs {
                    vrrp_version 3
                    vrrp_notify_fifo %s
                }
                vrrp_instance clients {
                    interface front
                    use_vmac
                    virtual_router_id 90
                    advert_int 0.05
                    virtual_ipaddress {
                        %s/32 no_track
                    }
                }
                """.formatted(runDirectory.resolve("vrrp"), VIP));
        keepalived = lb.start(
                "keepalived",
                "--dont-fork",
                "--no-syslog",
                "--vrrp",
                "--use-file=" + file,
                "--pid=" + lab.file("keepalived.pid"),
                "--vrrp_pid=" + lab.file("vrrp.pid"));
        Await.until("keepalived is the master", () -> lb.run("ip -br address").contains(VIP));
    }

    private static String configPath() {
        return site.lab().file("weir.edn").toString();
    }

    private static Program.Exit command(String subcommand) {
        return weir.start(ServiceUserTest.withRunDirectory(runDirectory, List.of()), subcommand, "-c", configPath())
                .awaitExit();
    }

    private static String get(String portAndPath) {
        return lb.run("curl -sS --noproxy '*' http://127.0.0.1:" + portAndPath);
    }
}
