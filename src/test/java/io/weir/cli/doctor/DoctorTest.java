package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.Configuration;
import io.weir.cli.setup.SetupHost;
import io.weir.config.ConfigFile;
import io.weir.model.Endpoint;
import io.weir.node.host.Finding;
import io.weir.node.host.Finding.Level;
import io.weir.node.host.Reachability;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DoctorTest {

    @TempDir
    private Path directory;

    private List<Finding> runDoctor(String proxy) throws IOException {
        Path file = Files.writeString(directory.resolve("weir.edn"), "{:proxies [" + proxy + "]}");
        return new Doctor(new SetupHost(), false)
                .examine(
                        file,
                        () -> new Configuration(
                                ConfigFile.read(file).desired(), List.of(), List.of(), List.of(), List::of));
    }

    @Test
    void a_backend_without_a_port_is_tested_on_its_health_check_port() throws IOException {
        try (ServerSocket backend = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            int port = backend.getLocalPort();
            assertThat(runDoctor("""
                            {:name "web" :listen {:interfaces ["lo"] :ports [80 443]}
                             :default-target {:ip "127.0.0.1" :health-check {:port %d}}}""".formatted(port)))
                    .contains(Finding.good("the backend 127.0.0.1:" + port + " of web accepts connections"));
        }
    }

    @Test
    void doctor_tells_an_unprivileged_user_to_run_it_with_sudo() throws IOException {
        // Without root, doctor cannot inspect the data path. It must not wrongly report the data path as detached.
        try (ServerSocket backend = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            List<Finding> findings = runDoctor("""
                    {:name "web" :listen {:interfaces ["lo"] :port 80}
                     :default-target {:ip "127.0.0.1" :port %d}}""".formatted(backend.getLocalPort()));
            assertThat(findings)
                    .anyMatch(finding ->
                            finding.level() == Level.WARNING && finding.text().contains("run it with sudo"));
            assertThat(findings).noneMatch(finding -> finding.text().contains("no data path is attached"));
        }
    }

    @Test
    void doctor_reports_an_exception_in_one_of_its_checks_as_a_warning() {
        assertThat(new Doctor(new SetupHost(), true).examine(directory, () -> {
                    throw new IllegalStateException("no rights");
                }))
                .contains(Finding.warning("cannot check the configuration: no rights"));
    }

    @Test
    void doctor_reports_an_unknown_interface_in_a_link_local_backend_address() {
        assertThat(Reachability.connectError(Endpoint.parse("[fe80::1%none0]:80")))
                .contains("there is no interface none0");
    }
}
