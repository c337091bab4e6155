package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests starting and stopping Weir as a separate process, including the error messages. The process has only the Linux
 * capabilities that it needs. The tests must run in order, because one test reuses the BPF programs and maps that an
 * earlier test left in the kernel.
 */
@Tag("lab")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ProgramLabTest {

    private static final String NAMESPACE =
            "weir-test-program-" + ProcessHandle.current().pid();
    private static final Path BPF_ROOT = Path.of("/sys/fs/bpf", NAMESPACE);

    /** Where Weir pins its BPF objects during this test. */
    private static final Path PINS = BPF_ROOT.resolve("weir");

    private static final List<String> MINIMAL_CAPABILITIES =
            List.of("setpriv", "--bounding-set=-all,+bpf,+net_admin,+perfmon", "--inh-caps=-all");

    @TempDir
    private static Path directory;

    private static Program resizedNode;

    @BeforeAll
    static void create_a_namespace_with_one_interface() throws IOException {
        Files.createDirectory(BPF_ROOT);
        Files.createDirectory(directory.resolve("run"));
        Run.command("ip", "netns", "add", NAMESPACE);
        Run.withInput("""
                link add front type veth peer name far
                link set front up
                link set far up
                addr add 192.0.2.1/24 dev front
                """, "ip", "-n", NAMESPACE, "-batch", "-");
    }

    @AfterAll
    static void tearDown() {
        if (resizedNode != null) {
            resizedNode.close();
        }
        Leftovers.remove(NAMESPACE);
    }

    @Test
    @Order(1)
    void command_line_flags_can_be_used_instead_of_a_configuration_file() throws Exception {
        try (Program program = startWeir("-i", "front", "-p", "8000", "-t", "10.0.0.1:8080", "-s")
                .awaitOutput(" ready: ")) {
            try (Program status = Program.start(
                    List.of("nsenter", "--target", String.valueOf(program.pid()), "--net", "--mount"),
                    "status",
                    "-v",
                    "--pin-path",
                    "/sys/fs/bpf/weir")) {
                assertThat(status.exitCode()).as(status.output()).isZero();
                assertThat(status.output()).contains("front").contains(":8000").contains("10.0.0.1:8080");
            }
            program.signal("TERM");
            assertThat(program.exitCode()).as(program.output()).isEqualTo(143);
        }
    }

    @Test
    @Order(2)
    void weir_can_run_and_resize_its_tables_with_only_three_linux_capabilities() throws Exception {
        Path config =
                Files.writeString(directory.resolve("weir.edn"), """
                {:proxies [{:name "web"
                            :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.0.0.1" :port 8080}}]
                 :settings {:max-connections %d :on-stop :detach}}
                """.formatted(2 * Settings.DEFAULT.maxConnections()));

        resizedNode = startWeir("run", "-c", config.toString());

        assertThat(resizedNode.awaitOutput(" ready: ").output()).contains("flows were copied");
    }

    @Test
    @Order(3)
    void a_node_can_be_configured_to_detach_on_sigterm() throws Exception {
        assertThat(PINS).isDirectory();
        resizedNode.signal("TERM");
        assertThat(resizedNode.exitCode()).as(resizedNode.output()).isEqualTo(143);
        assertThat(PINS).as(resizedNode.output()).doesNotExist();
    }

    @Test
    void the_error_for_an_unreadable_bpf_pin_directory_suggests_chown() throws Exception {
        Path pins = BPF_ROOT.resolve("unreadable");
        Path unreadableDirectory = Files.createDirectories(pins.resolve("0123456789ab"));
        Files.setPosixFilePermissions(unreadableDirectory, Set.of());
        try (Program program = Program.start(MINIMAL_CAPABILITIES, "detach", "--pin-path", pins.toString())) {
            assertThat(program.exitCode()).isEqualTo(1);
            assertThat(program.output())
                    .startsWith("weir: this user may not read " + unreadableDirectory)
                    .contains("'chown -R root " + pins + "'");
        }
    }

    /** Starts Weir in the test's network namespace, with a private /run/weir and /sys/fs/bpf. */
    private static Program startWeir(String... arguments) throws IOException {
        String mounts = "mkdir -p /run/weir; mount --bind %s /run/weir; mount --bind %s /sys/fs/bpf; exec \"$@\""
                .formatted(directory.resolve("run"), BPF_ROOT);
        List<String> prefix = new ArrayList<>(List.of("env", "STATE_DIRECTORY=" + directory));
        prefix.addAll(
                List.of("nsenter", "--net=/run/netns/" + NAMESPACE, "unshare", "--mount", "sh", "-ec", mounts, "sh"));
        prefix.addAll(MINIMAL_CAPABILITIES);
        return Program.start(prefix, arguments);
    }
}
