// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.cli.doctor.VipChecks;
import io.weir.config.ConfigFile;
import io.weir.node.host.Finding;
import io.weir.testing.LabTest;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests what {@code weir doctor} reports about a BFD session between two BIRD daemons. */
@LabTest
class BfdTest {

    private final Lab lab = new Lab();
    private final Host node = lab.host("node");
    private final Host router = lab.host("router");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void weir_doctor_warns_about_a_bgp_session_until_BFD_is_up() {
        lab.link(node, "eth0", router, "eth0");
        node.address("eth0", "192.0.2.1/24");
        router.address("eth0", "192.0.2.2/24");
        for (Host host : List.of(node, router)) {
            host.start("bird", "-f", "-c", writeBirdConfig(host, false), "-s", socket(host));
        }
        awaitFinding(Finding.Level.WARNING, "BFD with 192.0.2.2 is off");

        enableBfd(node);
        awaitFinding(Finding.Level.WARNING, "BFD with 192.0.2.2 is down");

        enableBfd(router);
        awaitFinding(Finding.Level.GOOD, "BFD with 192.0.2.2 is up");
    }

    @Test
    void neighbours_with_the_same_link_local_address_have_separate_BFD_states() {
        lab.link(node, "eth0", router, "eth0");
        lab.link(node, "eth1", router, "eth1");
        for (Host host : List.of(node, router)) {
            int hostNumber = host.equals(node) ? 1 : 2;
            String config = "router id 192.0.2." + hostNumber + "; protocol device {} protocol bfd {}\n";
            for (String device : List.of("eth0", "eth1")) {
                host.address(device, "fe80::" + hostNumber + "/64");
                config += """
                        protocol bgp {
                            local fe80::%d as 6500%1$d; neighbor fe80::%d%%%s external; bfd %s;
                            connect delay time 1; connect retry time 1; error wait time 1, 1;
                            ipv6 { import none; export none; };
                        }
                        """.formatted(
                                hostNumber,
                                3 - hostNumber,
                                device,
                                host.equals(router) && device.equals("eth0") ? "off" : "on");
            }
            host.start(
                    "bird", "-f", "-c", lab.write(host.role() + ".conf", config).toString(), "-s", socket(host));
        }
        awaitFinding(Finding.Level.GOOD, "BFD with fe80::2%eth1 is up");
        awaitFinding(Finding.Level.WARNING, "BFD with fe80::2%eth0 is down");
    }

    private void awaitFinding(Finding.Level level, String text) {
        VipChecks checks =
                new VipChecks(ConfigFile.parse("""
                        {:proxies [] :settings {:pin-path "%s" :bgp {:enabled true :control-socket "%s"}}}
                        """.formatted(lab.pins("node"), socket(node)), "weir.edn"), List.of());
        Await.until(
                text,
                () -> node.in(checks::announcements).stream()
                        .anyMatch(finding ->
                                finding.level() == level && finding.text().startsWith(text)));
    }

    private void enableBfd(Host host) {
        writeBirdConfig(host, true);
        host.run("birdc -s " + socket(host) + " configure");
    }

    private String writeBirdConfig(Host host, boolean hasBfd) {
        int hostNumber = host.equals(node) ? 1 : 2;
        return lab.write(host.role() + ".conf", """
                        router id 192.0.2.%d;
                        protocol device {}
                        %s
                        protocol bgp {
                            local as 6500%1$d; neighbor 192.0.2.%d external; bfd %s;
                            connect delay time 1; connect retry time 1; error wait time 1, 1;
                            ipv4 { import none; export none; };
                        }
                        """.formatted(
                                hostNumber, hasBfd ? "protocol bfd {}" : "", 3 - hostNumber, hasBfd ? "on" : "off"))
                .toString();
    }

    private String socket(Host host) {
        return lab.file(host.role() + ".ctl").toString();
    }
}
