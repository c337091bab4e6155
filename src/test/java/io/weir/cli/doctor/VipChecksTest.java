package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.ConfigFile;
import io.weir.config.setup.Network.IfAddress;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.node.host.Finding;
import io.weir.node.vip.KeepalivedFile;
import io.weir.policy.VipRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VipChecksTest {

    private static final String KEEPALIVED_TEMPLATE = """
            global_defs { vrrp_notify_fifo "/run/weir/vrrp" }
            global_defs { vrrp_garp_master_refresh 2 }
            static_ipaddress {
                192.0.2.80
            }
            vrrp_instance clients
            {
                virtual_ipaddress_excluded { ! a comment }
                    LINE
                }
            }
            """;

    @TempDir
    private Path directory;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            192.0.2.80/32 dev eth0 | MASTER | 192.0.2.80 | ''
            192.0.2.80             | BACKUP | 192.0.2.1  | ''
            include */*.vips       | BACKUP | 192.0.2.1  | ''
            192.0.2.80             | BACKUP | 192.0.2.80 | PROBLEM .* ip address del 192.0.2.80/24 dev eth0.*
            192.0.2.80             | MASTER | 192.0.2.1  | PROBLEM this host lacks 192.0.2.80 .*
            192.0.2.80             | FAULT  | 192.0.2.1  | PROBLEM .* is in the FAULT state.*
            192.0.2.80             | none   | 192.0.2.80 | WARNING weir does not know the role .*
            ! 192.0.2.80           | BACKUP | 192.0.2.1  | PROBLEM the VIP 192.0.2.80 of web is missing .*
            192.0.2.8              | BACKUP | 10.0.0.1   | WARNING .* unless it is routed .*
            include my more.vips   | BACKUP | 192.0.2.1  | WARNING .* does not expand.*
            ${VIP}                 | BACKUP | 192.0.2.1  | WARNING .* does not expand.*
            """)
    void doctor_checks_the_vips_against_the_keepalived_configuration_and_the_vrrp_role(
            String line, String role, String hostAddress, String expected) throws IOException {
        Files.writeString(Files.createDirectory(directory.resolve("more")).resolve("web.vips"), "192.0.2.80");
        assertThat(findings(KEEPALIVED_TEMPLATE.replace("LINE", line), role, hostAddress))
                .matches(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # global_defs              | the instance                | its second address  | is found
            ''                         | ''                          | ''                  | true
            vrrp_garp_master_refresh 2 | ''                          | ''                  | false
            vrrp_garp_master_refresh 2 | garp_master_refresh 0       | ''                  | true
            vrrp_garp_master_refresh 0 | garp_master_refresh 60      | ''                  | false
            ''                         | ! garp_master_refresh 2     | ''                  | true
            ''                         | garp_master_refresh_repeat 2| ''                  | true
            ''                         | @lb-1 garp_master_refresh 2 | ''                  | false
            ''                         | use_vmac                    | 192.0.2.81 dev eth0 | false
            ''                         | use_vmac                    | 10.0.0.254 dev eth1 | true
            ''                         | use_vmac                    | 2001:db8::80        | true
            ''                         | use_vmac;vmac_xmit_base     | ''                  | true
            """)
    void a_missing_garp_master_refresh_is_reported(
            String global, String instance, String secondAddress, boolean isReported) throws IOException {
        String file = "global_defs {;%s;};vrrp_instance clients {;interface eth0;%s;virtual_ipaddress {;192.0.2.80;};"
                + "virtual_ipaddress_excluded {;%s;};}";
        String report =
                findings(file.formatted(global, instance, secondAddress).replace(';', '\n'), "BACKUP", "192.0.2.1");
        assertThat(report.contains("WARNING keepalived does not repeat the gratuitous ARP of clients"))
                .isEqualTo(isReported);
    }

    @Test
    void the_example_keepalived_configurations_set_garp_master_refresh() {
        for (String host : List.of("lb-1", "lb-2")) {
            KeepalivedFile file = new KeepalivedFile(Path.of("cluster-config/keepalived-" + host + ".conf"));
            assertThat(file.devices()).hasSize(4).containsEntry(IpAddress.parse("2001:db8:1::fe"), "eth1");
            assertThat(file.withoutRefresh()).isEmpty();
        }
    }

    @Test
    void doctor_reports_when_keepalived_and_weir_use_different_notify_fifos() throws IOException {
        assertThat(findings(
                        KEEPALIVED_TEMPLATE.replace("LINE", "192.0.2.80").replace("/weir/", "/"),
                        "MASTER",
                        "192.0.2.80"))
                .contains("add 'vrrp_notify_fifo /run/weir/vrrp'");
    }

    @Test
    void doctor_reports_missing_weir_settings_in_a_keepalived_file_written_for_haproxy() throws IOException {
        String file = """
                vrrp_script check { script "SCRIPT" }
                vrrp_instance clients { virtual_ipaddress { ADDRESS } }
                """;
        assertThat(findingsWithoutFifo(file.replace("SCRIPT", "pgrep haproxy").replace("ADDRESS", "192.0.2.80")))
                .contains(
                        "PROBLEM the VIP 192.0.2.81 of new is missing in",
                        "WARNING weir does not know which host has the VIPs",
                        "runs weir-ready, so this host can take the VIPs")
                .doesNotContain("192.0.2.80");
        assertThat(findingsWithoutFifo(
                        file.replace("SCRIPT", "/usr/bin/weir-ready").replace("ADDRESS", "192.0.2.80")))
                .doesNotContain("runs weir-ready");
        assertThat(findingsWithoutFifo(file.replace("ADDRESS", "192.0.2.53")))
                .as("a keepalived that moves only another program's address")
                .isEmpty();
    }

    @Test
    void a_keepalived_configuration_that_includes_itself_is_refused() {
        assertThatThrownBy(() -> findings("include *.conf", "MASTER", "192.0.2.80"))
                .hasMessageContaining("includes itself");
    }

    @ParameterizedTest
    @CsvSource({
        "--dont-fork, /etc/keepalived/keepalived.conf",
        "-n -f /a, /a",
        "-nf/a, /a",
        "--use-file=/a -n, /a",
        "--use-file /a, /a"
    })
    void the_keepalived_configuration_path_is_read_from_the_keepalived_command_line(String arguments, Path file) {
        assertThat(KeepalivedFile.configPath(List.of(arguments.split(" ")))).isEqualTo(file);
    }

    /** Inside a container, the keepalived process is not visible, so the doctor looks for keepalived's socket. */
    @Test
    void the_doctor_can_check_keepalived_from_inside_a_container() throws IOException {
        VipChecks checks = checks("192.0.2.1");
        Vrrp backup = new Vrrp(true, Map.of("clients", new VipRole.Backup(0)));
        Path file = directory.resolve("keepalived.conf");
        assertThat(format(checks.keepalived(backup, Optional.empty(), false, file)))
                .startsWith("PROBLEM keepalived is not running");
        assertThat(format(checks.keepalived(backup, Optional.empty(), true, file)))
                .matches("WARNING keepalived runs, .* --volume /etc/keepalived.*");
        Files.writeString(file, KEEPALIVED_TEMPLATE.replace("LINE", "192.0.2.81"));
        assertThat(format(checks.keepalived(backup, Optional.empty(), true, file)))
                .startsWith("PROBLEM the VIP 192.0.2.80 of web is missing");
    }

    private String findingsWithoutFifo(String keepalived) throws IOException {
        Desired desired = ConfigFile.read(Files.writeString(directory.resolve("weir.edn"), """
                {:proxies [{:name "old" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80} :default-target "10.0.0.1:80"}
                           {:name "new" :listen {:interfaces ["eth0"] :address "192.0.2.81" :port 80} :default-target "10.0.0.1:80"}]}"""))
                .desired();
        IpAddress localAddress = IpAddress.parse("192.0.2.1");
        return format(new VipChecks(desired, List.of(new IfAddress("eth0", localAddress, new Cidr(localAddress, 24))))
                .compareWithoutFifo(
                        new KeepalivedFile(Files.writeString(directory.resolve("keepalived.conf"), keepalived))));
    }

    private static String format(List<Finding> findings) {
        return findings.stream()
                .map(finding -> finding.level() + " " + finding.text())
                .collect(Collectors.joining("\n"));
    }

    private VipChecks checks(String hostAddress) throws IOException {
        Desired desired = ConfigFile.read(Files.writeString(directory.resolve("weir.edn"), """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.0.0.1" :port 80}}]
                 :settings {:vrrp-notify-fifo "/run/weir/vrrp"}}"""))
                .desired();
        IpAddress localAddress = IpAddress.parse(hostAddress);
        return new VipChecks(desired, List.of(new IfAddress("eth0", localAddress, new Cidr(localAddress, 24))));
    }

    private String findings(String keepalived, String role, String hostAddress) throws IOException {
        return format(checks(hostAddress)
                .compare(
                        new KeepalivedFile(Files.writeString(directory.resolve("keepalived.conf"), keepalived)),
                        VipRole.Told.of(role)
                                .map(notifiedRole -> Map.of("clients", VipRole.first(notifiedRole, 0)))
                                .orElse(Map.of())));
    }
}
