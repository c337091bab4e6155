package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.LoadBalancer;
import io.weir.config.ConfigText;
import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.Listen;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.Clang;
import io.weir.testing.LabTest;
import io.weir.testing.Run;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests startup errors of {@code weir run}. Each must print one clear line, return the right exit code, and leave the
 * host unchanged.
 */
@LabTest
class BadStartTest {

    private static Site site;
    private static Path xdpProgram;
    private static int testCount;

    private final Weir weir = new Weir(site.balancer(), "weir" + ++testCount);
    private List<String> initialHostState = KernelNetworkState.of(site.balancer());

    @BeforeAll
    static void build() throws IOException {
        site = Site.twoArm(1, Frames.NO_OFFLOADS);
        xdpProgram = Files.write(site.lab().file("other.o"), Clang.compileBpf("""
                #include <linux/bpf.h>
                #include <bpf/bpf_helpers.h>
                SEC("xdp") int somebody_else(struct xdp_md *context) { return XDP_PASS; }
                """));
    }

    @AfterEach
    void removeXdpProgram() {
        site.balancer().ip("link set front xdpgeneric off", "link set front xdpdrv off");
    }

    @AfterAll
    static void close() {
        site.close();
    }

    @Test
    void weir_run_without_privileges_reports_the_missing_capability() {
        Path config = writeConfig(site.desired(Settings.DEFAULT.withPinPath(weir.pinPath()), 100));
        Program.Exit result = weir.start(
                        List.of("setpriv", "--inh-caps=-all", "--bounding-set=-all"), "run", "-c", config.toString())
                .awaitExit();

        assertRefused(result, 4, "weir: run: CAP_NET_ADMIN and CAP_BPF and CAP_PERFMON missing, even for root: ");
        assertThat(result.errors()).hasSize(1);
        assertThat(result.output()).isEmpty();
        assertHostUnchanged();
    }

    @Test
    void weir_run_reports_the_name_of_a_missing_interface() {
        Proxy proxy = site.desired(Settings.DEFAULT, 100).proxies().getFirst();
        Listen listen = new Listen(
                List.of("eth77"),
                Site.PORT,
                proxy.listen().address(),
                proxy.listen().protocols());
        Desired desired = new Desired(List.of(Site.proxy("web", listen, proxy.defaultGroup())), Settings.DEFAULT);

        assertRefused(weir.launch(desired).awaitExit(), 1, "eth77");
        assertHostUnchanged();
    }

    /** Omits XdpMode.AUTO, which tolerates an existing XDP program and is tested in {@link SharedHostCases}. */
    @ParameterizedTest
    @EnumSource(names = {"NATIVE", "GENERIC"})
    void weir_run_reports_an_existing_xdp_program_and_does_not_replace_it(XdpMode mode) {
        String attachMode = mode == XdpMode.GENERIC ? "xdpgeneric" : "xdpdrv";
        site.balancer().run("ip link set front " + attachMode + " obj " + xdpProgram + " sec xdp");
        initialHostState = KernelNetworkState.of(site.balancer());

        Program node = weir.launch(site.desired(Settings.DEFAULT.withXdpMode(mode), 100));

        assertRefused(node.awaitExit(), 1, "front already has an XDP program", "which is not weir's");
        assertHostUnchanged();
        assertThat(site.balancer().run("bpftool net show"))
                .contains("front")
                .contains(mode == XdpMode.GENERIC ? "generic" : "driver");
    }

    @ParameterizedTest
    @CsvSource({
        ":admin-api, 127.0.0.1, the admin API cannot listen on 127.0.0.1:7070: Address already in use",
        ":metrics, 127.0.0.1, the metrics server cannot listen on 127.0.0.1:7070: Address already in use",
        ":metrics, 198.51.100.9, the metrics server cannot listen on 198.51.100.9:7070: Cannot assign requested address"
    })
    void a_restart_that_cannot_listen_keeps_the_running_programs(String server, String address, String error)
            throws IOException {
        Program first = weir.launch(configWith(""));
        first.awaitLine(line -> line.contains(" ready: "));
        first.stop();
        List<String> attached = KernelNetworkState.of(site.balancer());
        Path accessLog = site.lab().file("access" + testCount + ".log");
        String settings = "%s {:enabled true :bind \"%s\" :port 7070} :access-log {:enabled true :path \"%s\"}";

        try (ServerSocket _ = site.balancer().in(() -> new ServerSocket(7070, 1, InetAddress.ofLiteral("127.0.0.1")))) {
            assertRefused(
                    weir.launch(configWith(settings.formatted(server, address, accessLog)))
                            .awaitExit(),
                    1,
                    error);

            assertThat(KernelNetworkState.of(site.balancer())).containsExactlyElementsOf(attached);
            assertThat(accessLog).doesNotExist();
        } finally {
            weir.detach();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {":admin-api", ":metrics"})
    void a_restart_with_an_http_server_on_the_cluster_port_keeps_the_running_programs(String server) {
        Program first = weir.launch(configWith(""));
        first.awaitLine(line -> line.contains(" ready: "));
        first.stop();
        List<String> attached = KernelNetworkState.of(site.balancer());
        String settings = server + """
                 {:enabled true :bind "127.0.0.1" :port 7946}
                :cluster {:enabled true :insecure true :node-id "lb1" :bind-address "127.0.0.1" :seeds ["127.0.0.1:7946"]}""";

        try {
            assertRefused(
                    weir.launch(configWith(settings)).awaitExit(),
                    1,
                    ":port of " + server + " is 7946, which is also :bind-port of :cluster: use different ports");

            assertThat(KernelNetworkState.of(site.balancer())).containsExactlyElementsOf(attached);
        } finally {
            weir.detach();
        }
    }

    @Test
    void a_second_node_reports_the_first_node_instead_of_its_busy_admin_port() {
        String config = configWith(":admin-api {:enabled true}");
        Program first = weir.launch(config);
        first.awaitLine(line -> line.contains(" ready: "));
        try {
            assertRefused(weir.launch(config).awaitExit(), 1, "another weir runs on " + weir.pinPath());
        } finally {
            first.stop();
            weir.detach();
        }
    }

    /** A start that is interrupted cleans up in the same way. */
    @Test
    void an_interrupted_thread_still_removes_the_data_path() throws Exception {
        Settings settings = Settings.DEFAULT.withPinPath(weir.pinPath()).withOnStop(Settings.OnStop.DETACH);

        boolean staysInterrupted = site.balancer().inNewThread(() -> {
            try (LoadBalancer _ = LoadBalancer.start(site.desired(settings, 100))) {
                Thread.currentThread().interrupt();
            }
            return Thread.interrupted();
        });

        assertThat(staysInterrupted).isTrue();
        assertHostUnchanged();
    }

    @Test
    void a_pin_path_outside_of_a_bpf_file_system_is_refused() {
        Path nonBpfPath = site.lab().file("pins");
        Path config = writeConfig(site.desired(Settings.DEFAULT.withPinPath(nonBpfPath), 100));

        Program.Exit result =
                weir.start(List.of(), "run", "-c", config.toString()).awaitExit();

        assertRefused(result, 1, nonBpfPath + " is not in a BPF file system");
        assertThat(nonBpfPath).doesNotExist();
        assertHostUnchanged();
    }

    @Test
    void weir_run_fails_if_the_pin_path_holds_pins_of_another_program() throws IOException {
        // Pin an unrelated BPF map under the pin path. Weir must name that map in its error, and must not delete it.
        Files.createDirectories(weir.pinPath());
        Path foreign = weir.pinPath().resolve("somebodys");
        Run.command(
                "bpftool",
                "map",
                "create",
                foreign.toString(),
                "type",
                "array",
                "key",
                "4",
                "value",
                "4",
                "entries",
                "1",
                "name",
                "somebodys");

        assertRefused(weir.launch(site.desired(Settings.DEFAULT, 100)).awaitExit(), 1, "somebodys");

        assertThat(foreign).exists();
        assertThat(KernelNetworkState.of(site.balancer())).containsExactlyElementsOf(initialHostState);
        try (var remaining = Files.list(weir.pinPath())) {
            assertThat(remaining).containsExactly(foreign);
        }
    }

    @Test
    void a_duplicate_listener_is_refused_and_both_locations_are_reported() {
        Proxy proxy = site.desired(Settings.DEFAULT, 100).proxies().getFirst();
        Desired desired = new Desired(
                List.of(proxy, Site.proxy("again", proxy.listen(), proxy.defaultGroup())),
                Settings.DEFAULT.withPinPath(weir.pinPath()));

        assertRefused(
                weir.launch(ConfigText.of(desired)).awaitExit(), 2, "proxies[0].listen", "proxies[1].listen", "twice");
        assertHostUnchanged();
    }

    private String configWith(String settings) {
        return """
                {:proxies [{:name "web" :listen {:interfaces ["front"] :port 80} :default-target "192.0.2.99:80"}]
                 :settings {:pin-path "%s" %s}}
                """.formatted(weir.pinPath(), settings);
    }

    private Path writeConfig(Desired desired) {
        return site.lab().write("config.edn", ConfigText.of(desired));
    }

    /** Asserts that Weir exited with this status and printed one error line containing all the fragments. */
    static void assertRefused(Program.Exit result, int status, String... fragments) {
        List<String> errorLines = result.errors().stream()
                .filter(line -> line.startsWith("weir: "))
                .toList();
        assertThat(errorLines).as(result.toString()).hasSize(1);
        assertThat(errorLines.getFirst()).contains(fragments);
        assertThat(result.errors()).noneMatch(line -> line.startsWith("\tat ") || line.contains("Exception"));
        assertThat(result.status()).as(result.toString()).isEqualTo(status);
        Measurements.report("refused with %d: %s", result.status(), errorLines.getFirst());
    }

    private void assertHostUnchanged() {
        assertThat(weir.pinPath()).doesNotExist();
        assertThat(KernelNetworkState.of(site.balancer())).containsExactlyElementsOf(initialHostState);
    }
}
