// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.node.host.Finding;
import io.weir.node.vip.KeepalivedFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeepalivedHostChecksTest {

    @TempDir
    private Path root;

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            1 | /usr/bin/bash /usr/bin/weir-ready                        | weir-ready
            1 | /usr/bin/bash /usr/lib/weir/weir-vips 192.0.2.80         | weir-vips 192.0.2.80
            1 | /usr/bin/bash /usr/libexec/keepalived/weir-ready         | weir-ready
            1 | /usr/bin/weir ready                                      | weir-ready
            1 | /usr/bin/bash -c '/usr/libexec/keepalived/weir-vips ::1' |
            1 | /usr/libexec/keepalived/weir-ready                       |
            0 | /usr/bin/bash /usr/bin/weir-ready                        |
            """)
    void doctor_suggests_a_fix_if_selinux_would_restrict_a_keepalived_script(
            String enforce, String command, String replacement) throws IOException {
        write("sys/fs/selinux/enforce", enforce);
        List<String> warnings =
                selinuxWarnings(write("keepalived.conf", "vrrp_script weir {\n script \"" + command + "\"\n}"));
        if (replacement == null) {
            assertThat(warnings).isEmpty();
        } else {
            assertThat(warnings)
                    .singleElement()
                    .asString()
                    .contains(command, "write \"/usr/bin/bash -c '/usr/libexec/keepalived/" + replacement + "'\"");
        }
    }

    @Test
    void doctor_warns_if_selinux_is_enforcing_and_the_weir_keepalived_module_is_missing() throws IOException {
        Path example = Path.of("cluster-config/keepalived-lb-1.conf");
        assertThat(selinuxWarnings(example)).isEmpty();
        write("sys/fs/selinux/enforce", "1");
        assertThat(selinuxWarnings(example)).singleElement().asString().contains("semodule -i");
        write("var/lib/selinux/targeted/active/modules/400/weir-keepalived/cil", "");
        assertThat(selinuxWarnings(example)).isEmpty();
    }

    @Test
    void doctor_warns_about_a_missing_vip_announcement_tool() throws IOException {
        Desired desired = ConfigFile.load(write("weir.edn", """
                {:proxies [{:name "a" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.0.0.1" :port 80}}
                           {:name "b" :listen {:interfaces ["eth0"] :address "2001:db8::80" :port 80}
                            :default-target {:ip "2001:db8:1::1" :port 80}}]}
                """));
        KeepalivedFile file = new KeepalivedFile(write("keepalived.conf", """
                vrrp_instance clients {
                    virtual_ipaddress {
                        192.0.2.80
                    }
                    notify_master "/usr/libexec/keepalived/weir-vips 192.0.2.80"
                }
                """));
        KeepalivedHostChecks checks = new KeepalivedHostChecks(root);
        assertThat(Finding.texts(checks.announcementTools(file, desired)))
                .singleElement()
                .asString()
                .endsWith("install perl");
        write("usr/bin/perl", "");
        assertThat(checks.announcementTools(file, desired)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            /usr/bin/bash -c '/usr/libexec/keepalived/weir-ready'    | usr/libexec/keepalived/weir-ready
            /usr/bin/bash -c '/usr/libexec/keepalived/weir-vips ::1' | usr/libexec/keepalived/weir-vips
            /usr/bin/bash /usr/bin/weir-ready /sys/fs/bpf/other      | usr/bin/weir-ready
            """)
    void doctor_reports_a_keepalived_script_that_does_not_exist(String command, String script) throws IOException {
        KeepalivedFile file =
                new KeepalivedFile(write("keepalived.conf", "vrrp_script weir {\n script \"" + command + "\"\n}"));
        KeepalivedHostChecks checks = new KeepalivedHostChecks(root);
        assertThat(Finding.texts(checks.missingScripts(file)))
                .singleElement()
                .asString()
                .contains("runs /" + script + ", which does not exist");
        write(script, "");
        assertThat(checks.missingScripts(file)).isEmpty();
    }

    private List<String> selinuxWarnings(Path keepalived) {
        return Finding.texts(new KeepalivedHostChecks(root).selinux(new KeepalivedFile(keepalived)));
    }

    private Path write(String name, String text) throws IOException {
        Files.createDirectories(root.resolve(name).getParent());
        return Files.writeString(root.resolve(name), text);
    }
}
