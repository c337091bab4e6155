package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.node.host.PinLock;
import io.weir.node.reload.ReloadRecord;
import io.weir.testing.DirectCommands;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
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

    @Test
    void the_run_command_lists_missing_capabilities_and_exits_with_4() throws Exception {
        try (Program program = Program.start(
                List.of("setpriv", "--bounding-set", "-all", "--inh-caps", "-all"), "run", "-c", config("front", ""))) {
            assertThat(program.exitCode()).isEqualTo(4);
            assertThat(program.output())
                    .startsWith("weir: run: CAP_NET_ADMIN and CAP_BPF and CAP_PERFMON missing, even for root: ")
                    .hasLineCount(1);
        }
    }

    @Test
    void the_run_command_reports_a_missing_interface_and_leaves_no_pins() throws Exception {
        try (Program program = weir("run", "-c", config("eth77", ""))) {
            assertThat(program.exitCode()).isEqualTo(1);
            assertThat(program.output()).contains("weir: ").contains("eth77").doesNotContain("\tat ");
        }
        assertThat(PINS).doesNotExist();
    }

    @Test
    void a_pin_path_outside_bpffs_is_refused() throws Exception {
        Path file = Path.of(config("front", ""));
        String elsewhere = directory.resolve("pins").toString();
        Files.writeString(file, Files.readString(file).replace(PINS.toString(), elsewhere));
        try (Program program = weir("run", "-c", file.toString())) {
            assertThat(program.exitCode()).isEqualTo(1);
            assertThat(program.output()).contains(elsewhere + " does not lie in a BPF file system");
        }
    }

    @Test
    void a_second_node_on_the_same_pin_path_or_interfaces_fails_and_names_the_first_node() throws Exception {
        execute("ip -n " + NAMESPACE + " link add back type veth peer name behind");
        execute("ip -n " + NAMESPACE + " link set back up");
        execute("ip -n " + NAMESPACE + " link set behind up");
        execute("ip -n " + NAMESPACE + " addr add 10.0.0.254/24 dev back");
        execute("ip -n " + NAMESPACE + " addr add 192.0.2.80/32 dev front"); // avoids a missing-VIP warning
        String file = config("front", ":protect-targets true");
        Path other = Path.of(PINS + "-other");
        Path second = directory.resolve("second.edn");
        Files.writeString(second, Files.readString(Path.of(file)).replace(PINS.toString(), other.toString()));
        try (Program first = weir("run", file).awaitOutput(" ready: ");
                Program late = weir("run", second.toString())) {
            assertThat(late.exitCode()).isEqualTo(1);
            assertThat(late.output().lines().filter(line -> !line.contains(" INFO ")))
                    .singleElement()
                    .asString()
                    .startsWith("weir: interface front is held by the data path under " + PINS + ": ");
            assertThat(other).doesNotExist();
            assertThat(first.output()).doesNotContain("WARN");

            try (Program samePins = weir("run", "-c", file)) {
                assertThat(samePins.exitCode()).isEqualTo(1);
                assertThat(samePins.output()).contains("another weir runs on " + PINS + " (process ", "stop it first");
            }
            assertThat(first.output()).doesNotContain("ERROR");
        }
    }

    @Test
    void the_data_path_stays_attached_after_sigterm_until_the_detach_command_runs() throws Exception {
        try (Program program = weir("run", "-c", config("front", "")).awaitOutput(" ready: ")) {
            program.signal("HUP");
            program.awaitOutput("reload (SIGHUP): nothing has changed");
            program.signal("TERM");
            program.exitCode();
        }
        assertThat(PINS).isDirectory();
        try (Program hidden =
                Program.start(List.of("ip", "netns", "exec", NAMESPACE), "status", "--pin-path", PINS.toString())) {
            assertThat(hidden.exitCode()).isEqualTo(3);
            assertThat(hidden.output())
                    .contains("the data path under " + PINS + " is hidden here", "nsenter --net=/run/netns/");
        }
        try (Program status = weir("status", "-v", "--pin-path", PINS.toString())) {
            assertThat(status.exitCode()).as(status.output()).isZero();
            assertThat(status.output())
                    .contains("front")
                    .contains("192.0.2.80:80")
                    .contains("10.0.0.1:8080");
        }
        try (Program detach = weir("detach", "--pin-path", PINS.toString())) {
            assertThat(detach.exitCode()).as(detach.output()).isZero();
        }
        assertThat(PINS).doesNotExist();
        try (Program status = weir("status", "--pin-path", PINS.toString())) {
            assertThat(status.exitCode()).isEqualTo(3);
            assertThat(status.output()).contains("nothing is pinned under " + PINS);
        }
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
    void the_detach_command_removes_all_pins_and_runtime_files_of_a_killed_node() throws Exception {
        try (Program program = weir("run", "-c", config("front", "")).awaitOutput(" ready: ")) {
            program.signal("KILL");
            program.exitCode();
        }
        assertThat(ReloadRecord.configuration(ReloadRecord.of(PINS))).isRegularFile();
        assertThat(end("detach", "--pin-path", PINS.toString())).startsWith("0 ");
        assertThat(PINS).doesNotExist();
        try (Stream<Path> files = Files.walk(Path.of("/run/weir"))) {
            assertThat(files.map(file -> String.valueOf(file.getFileName())))
                    .noneMatch(
                            name -> name.contains(NAMESPACE) || name.contains(String.valueOf(PinLock.position(PINS))));
        }
    }

    @Test
    void the_check_command_previews_a_change_and_the_reload_command_reports_the_result() throws Exception {
        String file = config("front", "");
        assertThat(end("reload", "--pin-path", PINS.toString()))
                .startsWith("3 ")
                .contains("no weir runs on " + PINS);
        try (Program program = weir("run", "-c", file, "--watch").awaitOutput(" ready: ")) {
            Files.writeString(
                    Path.of(file + ".new"), Files.readString(Path.of(file)).replace("8080", "9090"));
            String added = "proxies[web].default-target[10.0.0.1:9090]: none -> ";
            assertThat(end("check", "--diff", "--pin-path", PINS.toString(), "-c", file + ".new"))
                    .startsWith("0 ")
                    .contains(added);

            Files.move(Path.of(file + ".new"), Path.of(file), StandardCopyOption.REPLACE_EXISTING);
            program.awaitOutput(added);
            assertThat(program.output()).contains("reload (the file has changed): 2 changes");
            assertThat(end("status", "--pin-path", PINS.toString())).contains("10.0.0.1:9090");
            assertThat(end("reload", "--pin-path", PINS.toString())).isEqualTo("0 nothing has changed\n");

            config("front", ":max-connections 5 :udp-timeout-sec 7");
            program.awaitOutput("settings.max-connections: cannot change while weir runs");
            assertThat(end("reload", "--pin-path", PINS.toString()))
                    .startsWith("2 weir: ")
                    .contains("weir.edn:4: settings.max-connections: cannot change while weir runs");
            program.signal("TERM");
            program.exitCode();
        }
    }

    private static String end(String... arguments) throws Exception {
        try (Program program = weir(arguments)) {
            return program.exitCode() + " " + program.output();
        }
    }

    @Test
    void sigterm_detaches_the_data_path_if_the_on_stop_setting_is_detach() throws Exception {
        try (Program program =
                weir("run", "-c", config("front", ":on-stop :detach")).awaitOutput(" ready: ")) {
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
                            config("front", ":max-connections " + connections))
                    .awaitOutput(" ready: ")) {
                program.signal("TERM");
                assertThat(program.exitCode()).as(program.output()).isEqualTo(143);
            }
        }
    }

    private static Program weir(String... arguments) throws IOException {
        return Program.startIn(NAMESPACE, arguments);
    }

    private String config(String listenOn, String settings) throws IOException {
        Path file = directory.resolve("weir.edn");
        Files.writeString(file, """
                {:proxies [{:name "web"
                            :listen {:interfaces ["%s"] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.0.0.1" :port 8080}}]
                 :settings {:pin-path "%s" %s}}
                """.formatted(listenOn, PINS, settings));
        return file.toString();
    }

    private static void execute(String command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command.split(" ")).inheritIO().start();
        assertThat(process.waitFor()).as(command).isZero();
    }
}
