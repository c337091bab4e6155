package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.doctor.PeerChecks;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.node.host.Finding;
import io.weir.node.host.RuntimeFile;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole;
import io.weir.testing.LabTest;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests {@code weir doctor} on hosts where Weir is running. */
@LabTest
class DoctorLabTest {

    private static final String KEY = "01".repeat(32);
    private static final String OTHER_KEY = "02".repeat(32);

    @Test
    void weir_doctor_finds_injected_faults_without_changing_the_host() {
        try (Lab lab = new Lab()) {
            Host lb = lab.host("lb");
            Host web = lab.host("web");
            lab.link(lb, "eth0", web, "eth0");
            lab.link(lb, "eth1", lab.host("client"), "eth0");
            lb.address("eth0", "10.0.0.251/24");
            web.address("eth0", "10.0.0.1/24");
            web.address("eth0", "10.0.0.80/32"); // the host "web" also plays the VRRP master, so it has the VIP
            lab.autoClose(Backend.start(web, "web", 80));
            Backend unhealthy = lab.autoClose(Backend.start(web, "unhealthy", 81));
            lb.run("chmod 600 " + lab.write("keyring", KEY));
            Weir weir = new Weir(lb, "lb");
            weir.launch(configuration(lab, weir, "10.0.0.80", "")).awaitLine(line -> line.contains(" ready: "));
            startBackup(lb);
            Await.until(
                    "the node is the backup",
                    () -> VipWatch.lastKnown(RuntimeFile.ROLES.of(weir.pinPath()))
                                    .get("clients")
                            instanceof VipRole.Backup);

            Await.until(
                    "the health check has failed",
                    () -> new LabAdminClient(lb)
                            .get("health/checked")
                            .findValuesAsText("status")
                            .contains("unhealthy"));

            // Give "weir doctor" a cluster seed (a peer address) to contact. This test has only one node, so use that
            // node's own address.
            String seeds = "\"10.0.0.251:7946\"";
            String file = lab.write("asked.edn", configuration(lab, weir, "10.0.0.80", seeds))
                    .toString();
            assertThat(String.join("\n", weir.start(List.of(), "doctor", file).awaitSuccess()))
                    .contains(
                            "answers as lb, and has our key",
                            "has all VIPs",
                            "! the backend 10.0.0.1:81 of checked fails its health check (connection refused)",
                            "! hosts on eth1 reach every port",
                            "eth0 (veth) as tc",
                            "the clock is",
                            "open files of weir")
                    .doesNotContain("cannot check");
            assertThat(lb.run("curl -sS --noproxy '*' http://127.0.0.1:9090/metrics")
                            .lines()
                            .filter(line -> line.startsWith("lb_cluster_refused_total")))
                    .isNotEmpty()
                    .allMatch(line -> line.endsWith(" 0"));

            lab.write("keyring", OTHER_KEY + "\n" + KEY);
            assertThat(checkPeers(lb, configuration(lab, weir, "10.0.0.80", seeds)))
                    .noneMatch(finding -> finding.level() == Finding.Level.PROBLEM)
                    .anyMatch(finding -> finding.level() == Finding.Level.WARNING
                            && finding.text().startsWith("the peer 10.0.0.251:7946 lacks the first key"));

            lab.write("keyring", OTHER_KEY);
            lab.write("asked.edn", configuration(lab, weir, "10.0.0.81", seeds + " \"10.0.0.1:7946\""));
            lb.run("""
                    ip address add 10.0.0.80/32 dev eth0
                    sysctl -qw net.ipv4.conf.eth0.forwarding=0
                    curl -fsS --noproxy '*' --json '{"target": "10.0.0.1:80"}' http://127.0.0.1:8081/api/v1/drains
                    ip link set $(ip -br link | grep -o '^weir-[0-9a-f]*-2') down
                    nft 'add table inet f; add chain inet f in { type filter hook input priority 0; policy drop; }'
                    nft 'add rule inet f in iifname lo accept; add rule inet f in ct state established accept'
                    """);
            lb.defaultRoute("10.0.0.1");
            web.defaultRoute("10.0.0.251");
            unhealthy.close();
            Program.Exit result = weir.start(List.of(), "doctor", file).awaitExit();
            assertThat(result.status()).isEqualTo(1);
            assertThat(String.join("\n", result.output()))
                    .contains(
                            "the peer 10.0.0.251:7946 has a different keyring",
                            "the peer 10.0.0.1:7946 does not answer",
                            "has not loaded the current keys of its keyring",
                            "ip address del 10.0.0.80/32 dev eth0",
                            "the VIP 10.0.0.81 of web is missing in " + lab.file("keepalived.conf"),
                            "through this host, which is the backup",
                            "IP forwarding is off",
                            "the listener on 10.0.0.80:80 has no available target",
                            "the route of a.test has no available target",
                            "-2 is down",
                            "drops VRRP adverts",
                            "drops connections from peers",
                            "the backend 10.0.0.1:81 of checked does not answer")
                    .doesNotContain("fails its health check", "cannot check the targets' health");
        }
    }

    /** Runs only the cluster checks of {@code weir doctor}, which avoids loading the BPF programs. */
    private static List<Finding> checkPeers(Host host, String configuration) {
        Desired desired = ConfigFile.parse(configuration, "asked.edn");
        return host.in(() -> {
            PeerChecks checks = new PeerChecks(desired.settings().control().cluster());
            return Stream.concat(checks.peers().stream(), checks.localNode().stream())
                    .toList();
        });
    }

    private static String configuration(Lab lab, Weir weir, String vip, String seeds) {
        return """
                {:proxies [{:name "web" :listen {:interfaces ["eth0" "eth1"] :address "%s" :port 80}
                            :default-target {:ip "10.0.0.1" :port 80}
                            :sni-routes [{:sni-hostname "a.test" :target {:ip "10.0.0.1" :port 80}}]}
                           {:name "checked" :listen {:interfaces ["eth0"] :address "%<s" :port 81} :health-check {}
                            :default-target ["10.0.0.1:80" {:ip "10.0.0.1" :port 81 :health-check {:port 82}}]}]
                 :settings {:pin-path "%s" :max-connections 1000 :vrrp-notify-fifo "%s"
                            :admin-api {:enabled true} :metrics {:enabled true :port 9090}
                            :cluster {:enabled true :node-id "lb" :seeds [%s] :keyring-file "%s"}}}
                """.formatted(vip, weir.pinPath(), lab.file("vrrp"), seeds, lab.file("keyring"));
    }

    /**
     * Starts keepalived as VRRP backup. It stays backup for the whole test: it would become master only after three
     * missed adverts, and the advert interval is 200 s.
     */
    private static void startBackup(Host host) {
        Lab lab = host.lab();
        Path file = lab.write("keepalived.conf", """
                global_defs {
                    vrrp_notify_fifo %s
                    vrrp_garp_master_refresh 2
                }
                vrrp_instance clients {
                    state BACKUP
                    interface eth0
                    virtual_router_id 80
                    advert_int 200
                    virtual_ipaddress {
                        10.0.0.80/32
                    }
                }
                """.formatted(lab.file("vrrp")));
        host.start(
                "keepalived",
                "--dont-fork",
                "--no-syslog",
                "--vrrp",
                "--use-file=" + file,
                "--pid=" + lab.file("keepalived.pid"),
                "--vrrp_pid=" + lab.file("vrrp.pid"));
    }
}
