package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.node.host.Finding;
import io.weir.node.host.Finding.Level;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests how {@code weir doctor} checks the systemd service. These tests use a fake systemd. The script
 * src/test/machines/package.sh tests with a real systemd.
 */
class ServiceChecksTest {

    @TempDir
    private Path directory;

    private final Map<String, String> properties = new HashMap<>();
    private final Set<String> inaccessiblePaths = new HashSet<>();
    private Path configFile;

    @BeforeEach
    void install() throws IOException {
        configFile = Files.writeString(directory.resolve("weir.edn"), """
                {:proxies []
                 :settings {:vrrp-notify-fifo "/run/weir/vrrp" :admin-api {:enabled true :port 18081 :api-key-file "%s"}
                            :cluster {:enabled true :bind-port 17946 :keyring-file "%s"}}}""".formatted(
                Files.createFile(directory.resolve("api-key")), Files.createFile(directory.resolve("keyring"))));
        properties.put(
                "ExecStart weir.service",
                "{ path=/usr/bin/weir ; argv[]=/usr/bin/weir run -c " + configFile + " ; }\n");
        properties.put("WorkingDirectory weir.service", "/var/lib/weir\n");
        properties.put("RuntimeDirectory weir.service", "weir\n");
        properties.put("LogsDirectory weir.service", "weir\n");
        properties.put("ProtectSystem weir.service", "strict\n");
        properties.put("User weir.service", "weir\n");
        properties.put("UnitFileState weir.service", "enabled\n");
        properties.put("UnitFileState keepalived.service", "enabled\n");
    }

    private List<Finding> runChecks() {
        return serviceChecks()
                .examine(configFile, ConfigFile.read(configFile).desired().settings());
    }

    private List<String> startErrors(String settings) {
        return serviceChecks()
                .accessProblems(ConfigFile.parse("{:proxies [] :settings {" + settings + "}}", "")
                        .settings());
    }

    private ServiceChecks serviceChecks() {
        return new ServiceChecks(command -> command[0].equals("systemctl")
                ? Optional.ofNullable(properties.get(command[command.length - 2] + " " + command[command.length - 1]))
                : Optional.of("").filter(_ -> !inaccessiblePaths.contains(command[command.length - 1])));
    }

    @Test
    void the_service_as_packaged_has_no_problems() {
        assertThat(runChecks()).extracting(Finding::level).containsExactly(Level.GOOD);
    }

    @ParameterizedTest
    @ValueSource(strings = {"weir.edn", "api-key", "keyring"})
    void a_file_that_the_service_user_cannot_read_is_reported_as_a_problem(String name) {
        inaccessiblePaths.add(directory.resolve(name).toString());
        assertThat(runChecks()).singleElement().satisfies(finding -> {
            assertThat(finding.level()).isEqualTo(Level.PROBLEM);
            assertThat(finding.text()).contains("chgrp weir " + directory.resolve(name));
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"weir", "keepalived"})
    void doctor_warns_if_a_service_is_not_enabled_to_start_at_boot(String service) {
        properties.put("UnitFileState " + service + ".service", "disabled\n");
        assertThat(runChecks()).singleElement().satisfies(finding -> {
            assertThat(finding.level()).isEqualTo(Level.WARNING);
            assertThat(finding.text()).endsWith("systemctl enable " + service);
        });
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                ":admin-api {:enabled true :port 18081 :api-key-file \"no.key\"} | the service cannot find /var/lib/weir/no.key",
                ":access-log {:enabled true :path \"/var/log/access.log\"} | the service cannot write /var/log/access.log (ProtectSystem",
                ":dns-cache-path \"/home/me/dns\" | the service cannot write /home/me/dns (ProtectHome",
                ":vrrp-notify-fifo \"/tmp/no-fifo\" | the service cannot write /tmp/no-fifo (PrivateTmp",
                ":dns-cache-path \"/usr/weir/dns\" | the service's user weir may not write to /usr:"
            })
    void the_doctor_reports_inaccessible_paths(String settings, String expectedPrefix) {
        properties.put("ProtectHome weir.service", "yes");
        properties.put("PrivateTmp weir.service", "yes");
        properties.put("ReadWritePaths weir.service", "/sys/fs/bpf -/usr/weir");
        inaccessiblePaths.add("/usr");
        assertThat(startErrors(settings)).singleElement().asString().startsWith(expectedPrefix);
    }

    @Test
    void directories_that_systemd_creates_for_the_service_count_as_accessible() {
        assertThat(startErrors("""
                :access-log {:enabled true :path "/var/log/weir/access.log"}
                :admin-api {:enabled true :port 18081 :api-key-file "/run/credentials/weir.service/key"}""")).isEmpty();
    }

    @Test
    void a_port_in_use_is_reported_unless_the_service_itself_uses_it() throws IOException {
        try (ServerSocket occupiedSocket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            String settings = ":metrics {:enabled true :port " + occupiedSocket.getLocalPort() + "}";
            assertThat(startErrors(settings))
                    .singleElement()
                    .asString()
                    .startsWith("another program listens on :port " + occupiedSocket.getLocalPort() + " of :metrics");
            properties.put("UID weir.service", String.valueOf(Files.getAttribute(configFile, "unix:uid")));
            assertThat(startErrors(settings)).isEmpty();
        }
    }

    @Test
    void service_checks_are_skipped_if_no_systemd_unit_uses_the_configuration_file() {
        inaccessiblePaths.add(configFile.toString());
        properties.put("ExecStart weir.service", "{ argv[]=/usr/bin/weir run -c " + configFile + ".other ; }\n");
        assertThat(runChecks()).isEmpty();
        properties.clear();
        assertThat(runChecks()).isEmpty();
    }
}
