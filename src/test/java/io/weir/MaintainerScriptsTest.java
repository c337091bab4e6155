package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the Debian maintainer scripts in a fake root directory, with stub commands that record their arguments. */
class MaintainerScriptsTest {

    private static final String RECORD_CALL = "echo \"$(basename \"$0\") $*\" >>\"$CALLS\"\n";

    @TempDir
    private Path root;

    private Path calls;

    @BeforeEach
    void createFakeRoot() throws IOException {
        calls = Files.createFile(root.resolve("calls"));
        for (String directory : List.of(
                "bin",
                "etc/weir",
                "run/systemd/system",
                "sys/fs/bpf/weir/links",
                "sys/fs/bpf/weir/tables-1",
                "usr/lib/weir",
                "var/lib/systemd/deb-systemd-helper-masked")) {
            Files.createDirectories(root.resolve(directory));
        }
        Files.writeString(root.resolve("usr/lib/weir/tables"), "tables-1\n");
        for (String name : List.of("deb-systemd-helper", "deb-systemd-invoke", "systemd-sysusers", "chgrp")) {
            stubCommand(name, RECORD_CALL);
        }
        stubCommand("ischroot", "exit ${CHROOT:-1}\n");
        stubCommand("weir", RECORD_CALL + "exit ${WEIR:-0}\n");
        stubCommand("systemctl", RECORD_CALL + """
                case "$*" in
                    *is-active*) case "$*" in *--quiet*) ;; *) echo "$STATE" ;; esac; [ "$STATE" = active ] ;;
                esac
                """);
    }

    private void stubCommand(String name, String script) throws IOException {
        Path file = Files.writeString(root.resolve("bin").resolve(name), "#!/bin/sh\n" + script);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private int run(String script, Map<String, String> environment, String... arguments) throws Exception {
        Path file = Files.writeString(
                root.resolve(script),
                Files.readString(Path.of("packaging/debian", script))
                        .replace(". packaging/lifecycle.sh", Files.readString(Path.of("packaging/lifecycle.sh")))
                        .replaceAll("(?<![\\w.])/(run|sys|etc|var|usr)/", root + "/$1/"));
        ProcessBuilder builder = new ProcessBuilder("sh", file.toString());
        builder.command().addAll(List.of(arguments));
        builder.environment().clear(); // keep the developer's variables from affecting the stub commands
        builder.environment().putAll(environment);
        builder.environment().put("CALLS", calls.toString());
        builder.environment().put("PATH", root.resolve("bin") + ":/usr/bin:/bin");
        Process process = builder.redirectErrorStream(true)
                .redirectOutput(root.resolve("output").toFile())
                .start();
        assertThat(process.waitFor(30, TimeUnit.SECONDS)).isTrue();
        return process.exitValue();
    }

    private List<String> startAndStopCalls() throws IOException {
        return Files.readAllLines(calls).stream()
                .filter(call -> call.matches("(deb-systemd-invoke|systemctl) (re)?(start|stop).*"))
                .toList();
    }

    @ParameterizedTest
    @CsvSource({
        "inactive, false, ",
        "inactive, true,  deb-systemd-invoke start weir.service",
        "failed,   false, deb-systemd-invoke restart weir.service",
        "active,   false, deb-systemd-invoke restart weir.service",
    })
    void an_upgrade_does_not_start_a_service_that_the_operator_has_stopped(
            String state, boolean wasRemoved, String expected) throws Exception {
        if (wasRemoved) {
            Files.createFile(root.resolve("var/lib/systemd/deb-systemd-helper-masked/weir.service"));
        }
        assertThat(run("postinst", Map.of("STATE", state), "configure", "0.1")).isZero();
        assertThat(startAndStopCalls()).isEqualTo(expected == null ? List.of() : List.of(expected));
    }

    @Test
    void an_upgrade_keeps_the_api_key_and_custom_systemd_drop_in_files() throws Exception {
        Path key = Files.writeString(root.resolve("etc/weir/api-key"), "mine\n");
        Path customDropIn = root.resolve("run/systemd/system/weir.service.d/own.conf");
        Files.createDirectories(customDropIn.getParent());
        Files.writeString(customDropIn, "[Service]\nNice=1\n");
        Files.createDirectories(root.resolve("sys/fs/bpf/weir/tables-0"));
        assertThat(run("postinst", Map.of("STATE", "active"), "configure", "0.1"))
                .isZero();
        // An upgrade restarts the service twice. The first restart grants CAP_SYS_ADMIN, which Weir needs to read the
        // previous version's BPF maps. The second restart drops that capability again.
        assertThat(startAndStopCalls()).hasSize(2);
        assertThat(key).hasContent("mine");
        assertThat(customDropIn.getParent().toFile().list()).containsExactly("own.conf");
    }

    /**
     * Weir's BPF programs keep forwarding traffic after the service stops. Starting the service with no proxies
     * configured would cut off that traffic. So the installer may start the service only if there are proxies.
     */
    @ParameterizedTest
    @CsvSource({"false, false", "true, true"})
    void postinst_does_not_replace_a_live_data_path_with_an_empty_configuration(String hasProxies, boolean expectsStart)
            throws Exception {
        Files.createFile(root.resolve("sys/fs/bpf/weir/links/tc-ingress@eth0"));
        stubCommand("weir", "[ $2 != --has-proxies ] || echo $HAS_PROXIES\n");
        assertThat(run("postinst", Map.of("STATE", "inactive", "HAS_PROXIES", hasProxies), "configure"))
                .isZero();
        assertThat(startAndStopCalls())
                .isEqualTo(expectsStart ? List.of("deb-systemd-invoke start weir.service") : List.of());
        assertThat(Files.readString(root.resolve("output")).contains("would interrupt this host's traffic"))
                .isNotEqualTo(expectsStart);
    }

    @Test
    void postinst_detects_attached_bpf_programs_even_without_pinned_links() throws Exception {
        // On kernels before 6.6, older Weir versions attached TC programs without pinning a link. postinst must find
        // those programs through Weir's files in /run/weir.
        Path records = Files.createDirectories(root.resolve("run/weir/data-paths"));
        String name = root.resolve("sys/fs/bpf/weir").toString().substring(1).replace("/", "%2f");
        Files.writeString(records.resolve(name), "namespace\t1\t\ninterface\teth0\t2\n");
        stubCommand("weir", "[ $2 != --has-proxies ] || echo false\n");
        assertThat(run("postinst", Map.of("STATE", "inactive"), "configure")).isZero();
        assertThat(startAndStopCalls()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"/opt/weir/weir, false", "/usr/bin/weir, true"})
    void postinst_starts_the_service_only_if_its_unit_runs_the_packaged_binary(String program, boolean expectsStart)
            throws Exception {
        // If ExecStart does not point to the packaged /usr/bin/weir, postinst must warn instead of starting the unit.
        Path unit = Files.createDirectories(root.resolve("etc/systemd/system")).resolve("weir.service");
        Files.writeString(unit, "[Service]\nExecStart=" + root + program + " run\n");
        assertThat(run("postinst", Map.of("STATE", "active"), "configure")).isZero();
        assertThat(startAndStopCalls()).hasSize(expectsStart ? 1 : 0);
        assertThat(Files.readString(root.resolve("output")).contains(unit + " overrides it"))
                .isNotEqualTo(expectsStart);
    }

    @Test
    void removing_and_purging_the_package_deletes_the_generated_networkd_files() throws Exception {
        Path vipDropIn = writeDropIn("network/eth0.network.d/weir-setup.conf", "[Address]\nAddress=192.0.2.80/32\n");
        Path operatorDropIn = writeDropIn("network/eth0.network.d/weir.conf", "[Network]\nAddress=192.0.2.81/32\n");
        Path pairDropIn = writeDropIn("network/eth1.network.d/weir-setup.conf", "[Network]\nKeepConfiguration=yes\n");
        Path routesDropIn = writeDropIn("networkd.conf.d/weir-setup.conf", "[Network]\nManageForeignRoutes=no\n");
        stubCommand("userdel", RECORD_CALL);
        // Removing the package deletes only the file that assigns the VIP.
        assertThat(run("postrm", Map.of(), "remove")).isZero();
        assertThat(Stream.of(vipDropIn, operatorDropIn, pairDropIn, routesDropIn)
                        .filter(Files::exists))
                .containsExactly(operatorDropIn, pairDropIn, routesDropIn);
        // Purging also deletes the other files that "weir setup" wrote, but keeps the operator's own file.
        assertThat(run("postrm", Map.of(), "purge")).isZero();
        assertThat(Stream.of(operatorDropIn, pairDropIn, routesDropIn).filter(Files::exists))
                .containsExactly(operatorDropIn);
    }

    private Path writeDropIn(String name, String text) throws IOException {
        Path file = root.resolve("etc/systemd").resolve(name);
        Files.createDirectories(file.getParent());
        return Files.writeString(file, text);
    }

    @Test
    void a_purge_leaves_another_weir_installation_alone() throws Exception {
        Path unit = Files.createDirectories(root.resolve("etc/systemd/system")).resolve("weir.service");
        Files.writeString(unit, "[Service]\nExecStart=/opt/weir/weir run\n");
        Path keyring = Files.createFile(root.resolve("etc/weir/keyring"));
        stubCommand("userdel", RECORD_CALL);
        assertThat(run("prerm", Map.of("STATE", "active"), "remove")).isZero();
        assertThat(run("postrm", Map.of(), "purge")).isZero();
        assertThat(calls).content().doesNotContain("stop", "detach", "userdel");
        assertThat(keyring).exists();
    }

    @ParameterizedTest
    @CsvSource({"'', true", "';; ', false"})
    void package_removal_uses_the_configured_pin_path(String linePrefix, boolean isHonored) throws Exception {
        Path pins =
                Files.createDirectories(root.resolve("sys/fs/bpf/other/links")).getParent();
        Files.writeString(root.resolve("etc/weir/weir.edn"), linePrefix + ":pin-path \"" + pins + "\"\n");
        assertThat(run("prerm", Map.of("STATE", "inactive"), "remove")).isZero();
        assertThat(Files.readAllLines(calls).contains("weir detach --pin-path " + pins))
                .isEqualTo(isHonored);
    }

    @ParameterizedTest
    @CsvSource({"active, true", "inactive, false"})
    void an_aborted_package_removal_restarts_the_service_only_if_it_was_running(String state, boolean expectsStart)
            throws Exception {
        assertThat(run("prerm", Map.of("STATE", state, "WEIR", "1"), "remove")).isOne();
        assertThat(startAndStopCalls().contains("systemctl start weir.service")).isEqualTo(expectsStart);
        assertThat(root.resolve("output")).content().contains("the package stays");
    }

    @Test
    void the_package_can_be_removed_even_if_the_configuration_is_invalid() throws Exception {
        stubCommand("weir", RECORD_CALL + "[ $# = 3 ] || exit 2\n");
        assertThat(run("prerm", Map.of("STATE", "inactive"), "remove")).isZero();
        assertThat(Files.readAllLines(calls)).last().asString().startsWith("weir detach --pin-path ");
    }

    @ParameterizedTest
    @CsvSource({"true, 1", "false, 0"})
    void the_package_refuses_to_overwrite_an_installation_from_a_tarball(boolean hasTarball, int status)
            throws Exception {
        if (hasTarball) {
            Files.createFile(root.resolve("usr/lib/weir/tarball-files"));
        }
        assertThat(run("preinst", Map.of(), "install")).isEqualTo(status);
        assertThat(Files.readString(root.resolve("output")).contains("install.sh --remove"))
                .isEqualTo(hasTarball);
    }

    @Test
    void removing_the_package_in_a_chroot_does_not_detach_the_data_path_of_the_host() throws Exception {
        assertThat(run("prerm", Map.of("STATE", "active", "CHROOT", "0"), "remove"))
                .isZero();
        assertThat(calls).isEmptyFile();
    }
}
