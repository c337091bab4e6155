package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import io.weir.cli.setup.SetupFiles;
import io.weir.config.setup.Setup;
import io.weir.config.setup.SetupRequest;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import io.weir.node.host.Finding;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SetupCommandTest {

    private final FakeCommandServices services = new FakeCommandServices();
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    @TempDir
    private Path etc;

    private int run(String... arguments) {
        return new Cli(services, new PrintWriter(out, true), new PrintWriter(err, true)).run(arguments);
    }

    private int setup(String... options) {
        return run(Stream.concat(
                        Stream.of("setup", "--etc", etc.toString(), "--vip", "192.0.2.80", "--target", "10.0.0.1:80"),
                        Stream.of(options))
                .toArray(String[]::new));
    }

    /** @param input the typed answers, separated by semicolons */
    private int setupWithInput(String input, String... options) {
        services.inputLines.addAll(List.of(input.split(";", -1)));
        return run(Stream.concat(Stream.of("setup", "--etc", etc.toString()), Stream.of(options))
                .toArray(String[]::new));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            192.0.2.300;192.0.2.80;53;udp;10.0.0.1;;y              | 192.0.2.300
            ;192.0.2.80;53;udp;10.0.0.1;;y                         | a value is required
            192.0.2.80;70000;53;udp;10.0.0.1;;y                    | 70000
            192.0.2.80;53;sctp;UDP;10.0.0.1;;y                     | neither tcp nor udp
            192.0.2.80;53;tcp udp;udp;10.0.0.1;;y                  | give only one value
            192.0.2.80;53;udp;10.0.0.1:dns;10.0.0.1;;y             | 10.0.0.1:dns
            192.0.2.80;53;udp;192.0.2.80;;10.0.0.1;y               | is a VIP and a backend
            2001:db8::80;53;udp;10.0.0.1;;;192.0.2.80;y            | need a backend with an IPv6 address
            192.0.2.80;53;udp;10.0.0.1;10.0.0.251;10.0.0.254;none;y | is an address of this host
            192.0.2.80/24;192.0.2.80;53;udp;10.0.0.1;no;y          | write the address alone, 192.0.2.80
            192.0.2.255;53;udp;10.0.0.1;N;192.0.2.80;y             | is the broadcast address on eth0
            192.0.2.80;53;udp;10.0.0.0;;10.0.0.1;y                 | is the network address on eth1
            192.0.2.80;53;udp;10.0.0.1;;sure;y                     | answer y or n
            """)
    void setup_explains_an_invalid_answer_and_prompts_again(String input, String expectedMessage) {
        assertThat(setupWithInput(input)).isZero();
        assertThat(out.toString()).contains(expectedMessage);
        assertThat(services.inputLines).isEmpty();
        Map<Path, String> interactiveFiles = Map.copyOf(services.writtenFiles);
        assertThat(setupWithInput("y", "--vip", "192.0.2.80", "--port", "53", "--udp", "--target", "10.0.0.1"))
                .isZero();
        assertThat(interactiveFiles).isEqualTo(services.writtenFiles);
    }

    /** In the simulated input, each ";" stands for the Enter key. */
    @Test
    void setup_prompts_only_for_missing_options() {
        assertThat(setupWithInput(
                        ";10.0.0.1;10.9.9.9;10.0.0.254;y", "--vip", "192.0.2.80", "--udp", "--peer", "10.0.0.252"))
                .isZero();
        assertThat(services.prompts).hasSize(4).last().asString().endsWith("[10.9.9.9]: ");
        assertThat(out.toString())
                .contains(
                        "is not in any network of this host", "--port 80 --udp --target 10.0.0.1 --gateway 10.0.0.254");
    }

    @ParameterizedTest
    @CsvSource({"10.0.0.251, only with --mode full-nat", "127.0.0.1, cannot reach the backend"})
    void nat_mode_allows_local_backends_only_on_a_standalone_node(String localAddress, String error) {
        assertThat(setupWithInput("y", "--vip", "192.0.2.80", "--target", localAddress + ":8080"))
                .isZero();
        assertThat(services.writtenFiles.values())
                .anyMatch(text -> text.contains("{:ip \"" + localAddress + "\" :port 8080}"));
        assertThat(setupWithInput(
                        "y",
                        "--vip",
                        "192.0.2.80",
                        "--target",
                        localAddress,
                        "--peer",
                        "10.0.0.252",
                        "--gateway",
                        "10.0.0.254"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains(error);
    }

    @Test
    void an_invalid_command_line_option_aborts_the_interactive_setup() {
        assertThat(setupWithInput("192.0.2.80;;;10.0.0.1;", "--interface", "eth7"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("eth7 has no address");
    }

    @Test
    void setup_prompts_again_if_the_answers_give_an_invalid_configuration() {
        services.refusals = List.of(":4: proxies[0]: wrong");
        assertThat(setupWithInput("192.0.2.80;;;10.0.0.1;;", "--yes")).isEqualTo(ExitCode.USAGE);
        assertThat(out.toString()).contains("proxies[0]: wrong");
        assertThat(services.prompts.getLast()).startsWith("Ports");
        assertThat(err.toString()).contains("the input has ended");
        assertThat(services.writtenFiles).isEmpty();
    }

    @Test
    void a_dry_run_of_setup_shows_the_files_without_writing_them() {
        assertThat(setup("--dry-run")).isZero();
        assertThat(out.toString())
                .contains("+++ " + etc.resolve("weir/weir.edn"), "+   :listen {:interfaces [\"eth0\"]");
        assertThat(services.writtenFiles).isEmpty();
    }

    @Test
    void setup_warns_that_a_dry_run_consumes_the_join_token() {
        assertThat(setup("--dry-run")).isZero();
        assertThat(out.toString()).doesNotContain("token");

        services.joinReply = Optional.of("key\0{:proxies []}");
        assertThat(setupWithInput("n", "--join", "10.0.0.252", "--token", "00")).isZero();
        assertThat(out.toString()).endsWith("nothing was written, but the token is used up\n");
        assertThat(setupWithInput("", "--join", "10.0.0.252", "--token", "00", "--dry-run"))
                .isZero();
        assertThat(out.toString())
                .endsWith("has used up the token: run 'weir cluster invite' again before you join.\n");
    }

    @ParameterizedTest
    @CsvSource({"--mode dsr, true", "--mode dsr --bgp 10.0.0.254, true", "--gateway 10.0.0.254, false"})
    void joining_a_dsr_cluster_suggests_the_command_that_prepares_the_backends(String options, boolean expectsHint) {
        assertThat(setup(("--peer 10.0.0.252 --shared --yes " + options).split(" ")))
                .isZero();
        services.joinReply = Optional.of("key\0" + services.writtenFiles.get(etc.resolve("weir/weir.edn")));
        out.getBuffer().setLength(0);

        assertThat(setupWithInput("y", "--join", "10.0.0.252", "--token", "00")).isZero();
        assertThat(out.toString()).contains("'weir doctor' checks");
        assertThat(out.toString().contains("'weir backend PROXY'")).isEqualTo(expectsHint);
    }

    @Test
    void setup_prints_the_file_changes_only_with_the_diff_option() {
        assertThat(setup("--yes")).isZero();
        assertThat(out.toString())
                .contains("create " + etc.resolve("weir/weir.edn"))
                .doesNotContain(":listen");
        assertThat(setup("--yes", "--diff")).isZero();
        assertThat(out.toString()).contains("+   :listen");
    }

    @Test
    void setup_assigns_the_VIP_statically_only_if_there_is_no_failover_peer() throws Exception {
        Path addressesFile = etc.resolve("weir/addresses");
        assertThat(setup("--yes")).isZero();
        assertThat(services.writtenFiles.get(addressesFile)).endsWith("\naddress replace 192.0.2.80/32 dev eth0\n");
        assertThat(out.toString()).doesNotContain("ip address add");

        Files.createDirectories(addressesFile.getParent());
        Files.writeString(addressesFile, services.writtenFiles.get(addressesFile));
        assertThat(setup("--yes", "--peer", "10.0.0.252", "--gateway", "10.0.0.254"))
                .isZero();
        assertThat(services.writtenFiles.get(addressesFile)).doesNotContain("address replace");
    }

    @Test
    void setup_writes_nothing_without_confirmation() {
        services.defaultAnswer = Optional.of("n");
        assertThat(setup()).isZero();
        assertThat(services.lastPrompt).isEqualTo("Write these files? [y/N] ");
        assertThat(services.writtenFiles).isEmpty();
        services.defaultAnswer = Optional.empty();
        assertThat(setup()).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("--yes");
        assertThat(services.writtenFiles).isEmpty();
    }

    /** Also checks that a second run keeps the keyring. */
    @Test
    void setup_prints_the_command_to_run_on_the_failover_peer() throws Exception {
        assertThat(setup("--yes", "--peer", "10.0.0.252", "--gateway", "10.0.0.254"))
                .isZero();
        assertThat(services.writtenFiles)
                .containsOnlyKeys(
                        etc.resolve("weir/weir.edn"),
                        etc.resolve("keepalived/keepalived.conf"),
                        etc.resolve("weir/keyring"));
        assertThat(out.toString())
                .contains("weir setup --vip 192.0.2.80 --port 80 --target 10.0.0.1:80 --gateway 10.0.0.254 --name web"
                        + " --peer 10.0.0.251 --yes");

        for (Path file : services.writtenFiles.keySet()) {
            Files.createDirectories(file.getParent());
            Files.writeString(file, services.writtenFiles.get(file));
        }
        services.writtenFiles.clear();
        assertThat(setup("--yes", "--peer", "10.0.0.252", "--gateway", "10.0.0.254"))
                .isZero();
        assertThat(services.writtenFiles).isEmpty();
    }

    @Test
    void setup_gives_the_service_read_access_to_an_existing_keyring() throws Exception {
        Path keyring = Files.createDirectories(etc.resolve("weir")).resolve("keyring");
        Files.writeString(keyring, "key");
        Files.setPosixFilePermissions(keyring, PosixFilePermissions.fromString("rw-------"));
        SetupRequest request = new SetupRequest(
                "web",
                List.of(IpAddress.parse("192.0.2.80")),
                List.of("80"),
                Protocol.TCP,
                List.of(Endpoint.parse("10.0.0.1:80")),
                Optional.empty(),
                Optional.of(IpAddress.parse("10.0.0.252")),
                List.of(IpAddress.parse("10.0.0.254")),
                false,
                Mode.NAT,
                List.of(),
                Optional.empty(),
                SetupRequest.Cloud.NONE);
        SetupFiles files = new SetupFiles(etc, Setup.of(request, services.network()));
        files.addKeyring("daemon");
        files.write(services);
        assertThat(services.writtenFiles).containsEntry(keyring, "key");
    }

    @Test
    void an_invalid_configuration_is_not_written() {
        services.refusals = List.of(":4: proxies[0]: wrong");
        assertThat(setup("--yes")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString())
                .contains("nothing was written", etc.resolve("weir/weir.edn") + ":4: proxies[0]: wrong");
        assertThat(services.writtenFiles).isEmpty();
    }

    @Test
    void the_gateway_option_requires_the_peer_option() {
        assertThat(setup("--yes", "--gateway", "10.0.0.254")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("--gateway is only for a pair", "--peer");
    }

    @Test
    void the_error_for_an_overlong_name_states_the_length_limit() {
        assertThat(setup("--dry-run", "--name", "n".repeat(60))).isZero();
        assertThat(setup("--dry-run", "--name", "n".repeat(61))).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("--name", "1 to 60");
    }

    @Test
    void the_error_for_an_invalid_value_names_its_option() {
        assertThat(run("setup", "--vip", "192.0.2.300", "--target", "10.0.0.1:80"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(run("setup", "--vip", "192.0.2.80", "--target", "10.0.0.1:http"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(run("setup", "--vip", "192.0.2.80")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString().lines())
                .satisfiesExactly(
                        line -> assertThat(line).contains("--vip", "192.0.2.300"),
                        line -> assertThat(line).contains("--target", "10.0.0.1:http"),
                        line -> assertThat(line).contains("--target is missing"));
    }

    @Test
    void the_doctor_command_lists_problems_before_warnings() {
        services.findings = List.of(
                Finding.good("kernel"),
                Finding.warning("no weir runs"),
                Finding.problem("10.0.0.1:80 does not answer"));
        assertThat(run("doctor", "weir.edn")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString().lines())
                .containsExactly(
                        "✓ kernel",
                        "",
                        "What to do, the most important first:",
                        "✗ 10.0.0.1:80 does not answer",
                        "! no weir runs");
        services.findings = List.of(Finding.good("kernel"));
        assertThat(run("doctor", "weir.edn")).isZero();
    }

    @Test
    void manual_pages_are_generated_from_the_help() {
        var pages = new Cli(services, new PrintWriter(out), new PrintWriter(err)).manualPages();
        assertThat(pages).containsKeys("weir", "weir-setup", "weir-doctor", "weir-connections");
        assertThat(pages).doesNotContainKey("weir-demo-server");
        assertThat(pages.get("weir-drain")).contains(".SH OPTIONS", "\\-\\-timeout=SECONDS", ".SH ARGUMENTS", "TARGET");
    }
}
