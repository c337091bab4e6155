package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.DirectCommands;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests starting and stopping Weir as a separate process, including the error messages. */
@Tag("lab")
class ProgramLabTest {

    private static final String NAMESPACE =
            "weir-test-program-" + ProcessHandle.current().pid();
    private static final Path PINS = Path.of("/sys/fs/bpf", NAMESPACE);

    @TempDir
    private Path directory;

    @BeforeEach
    void create_a_namespace_with_one_interface() throws Exception {
        execute("ip netns add " + NAMESPACE);
        execute("ip -n " + NAMESPACE + " link add front type veth peer name far");
        execute("ip -n " + NAMESPACE + " link set front up");
        execute("ip -n " + NAMESPACE + " link set far up");
        execute("ip -n " + NAMESPACE + " addr add 192.0.2.1/24 dev front");
    }

    @AfterEach
    void remove() throws Exception {
        if (Files.exists(PINS)) {
            DirectCommands.run(Path.of("/run/netns", NAMESPACE), PINS, node -> node.detach(false));
        }
        execute("ip netns del " + NAMESPACE);
    }

    /**
     * Without a configuration file, Weir uses the default pin path and /run/weir. The test mounts private file systems
     * on both, to stay isolated from the host.
     */
    @Test
    void command_line_flags_can_be_used_instead_of_a_configuration_file() throws Exception {
        List<String> apart = List.of(
                "nsenter",
                "--net=/run/netns/" + NAMESPACE,
                "unshare",
                "--mount",
                "sh",
                "-ec",
                "mkdir -p /run/weir; mount -t tmpfs run /run/weir; mount -t bpf bpf /sys/fs/bpf; exec \"$@\"",
                "sh");
        try (Program program = Program.start(apart, "-i", "front", "-p", "8000", "-t", "10.0.0.1:8080", "-s")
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
    void sigterm_detaches_the_data_path_if_the_on_stop_setting_is_detach() throws Exception {
        try (Program program = weir("run", "-c", config(":on-stop :detach")).awaitOutput(" ready: ")) {
            assertThat(PINS).isDirectory();
            program.signal("TERM");
            assertThat(program.exitCode()).as(program.output()).isEqualTo(143);
            assertThat(PINS).as(program.output()).doesNotExist();
        }
        assertThat(PINS).doesNotExist();
    }

    @Test
    void the_error_for_unreadable_pins_suggests_chown() throws Exception {
        Path set = Files.createDirectories(PINS.resolve("0123456789ab"));
        Files.setPosixFilePermissions(set, Set.of());
        String withoutOverride = "--bounding-set=-all,+bpf,+net_admin,+perfmon";
        try (Program program = Program.start(
                List.of("setpriv", withoutOverride, "--inh-caps=-all"), "detach", "--pin-path", PINS.toString())) {
            assertThat(program.exitCode()).isEqualTo(1);
            assertThat(program.output())
                    .startsWith("weir: this user may not read " + set)
                    .contains("'chown -R root " + PINS + "'");
        } finally {
            Files.delete(set);
            Files.delete(PINS);
        }
    }

    @Test
    void capabilities_bpf_net_admin_and_perfmon_are_enough_to_run_and_to_resize_the_tables() throws Exception {
        for (int connections : new int[] {1000, 2000}) {
            try (Program program = Program.start(
                            List.of(
                                    "nsenter",
                                    "--net=/run/netns/" + NAMESPACE,
                                    "setpriv",
                                    "--bounding-set=-all,+bpf,+net_admin,+perfmon",
                                    "--inh-caps=-all"),
                            "run",
                            "-c",
                            config(":max-connections " + connections))
                    .awaitOutput(" ready: ")) {
                program.signal("TERM");
                assertThat(program.exitCode()).as(program.output()).isEqualTo(143);
            }
        }
    }

    private static Program weir(String... arguments) throws IOException {
        return Program.startIn(NAMESPACE, arguments);
    }

    private String config(String settings) throws IOException {
        Path file = directory.resolve("weir.edn");
        Files.writeString(file, """
                {:proxies [{:name "web"
                            :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.0.0.1" :port 8080}}]
                 :settings {:pin-path "%s" %s}}
                """.formatted(PINS, settings));
        return file.toString();
    }

    private static void execute(String command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command.split(" ")).inheritIO().start();
        assertThat(process.waitFor()).as(command).isZero();
    }
}
