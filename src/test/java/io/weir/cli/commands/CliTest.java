package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import io.weir.config.ConfigFile;
import io.weir.model.Flow;
import io.weir.model.NodeLocation;
import io.weir.model.Settings;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class CliTest {

    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private final FakeCommandServices services = new FakeCommandServices();

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "statsu                    | weir: unknown command 'statsu': did you mean 'status'?",
                "help xyz                  | weir: unknown command 'xyz': see 'weir --help'",
                "statsu --help             | weir: unknown command 'statsu': did you mean 'status'?",
                "version statsu            | weir: unknown command 'statsu': did you mean 'status'?",
                "conections                | weir: unknown command 'conections': did you mean 'connections'?",
                "run --interfcae eth0      | weir: unknown option '--interfcae': did you mean '--interface'? see 'weir run --help'",
                "check -c                  | weir: Missing required parameter for option '--config' (FILE): see 'weir check --help'",
                "run -p eighty -i eth0     | weir: --port: 'eighty' is not a whole number: write digits only, as in 30",
                "run -p 010 -i eth0        | weir: --port: '010' is not a whole number: write digits only, as in 30",
                "connections --limit 1,000 | weir: --limit: '1,000' is not a whole number: write digits only, as in 30",
                "drain a --timeout 30s     | weir: --timeout: '30s' is not a whole number: write digits only, as in 30",
                "top --interval 0,5        | weir: --interval: '0,5' is not a number: write it as in 0.5",
                "drain 10.0.0.1:080        | weir: '10.0.0.1:080' is not a valid endpoint: write 10.0.0.1:80 or [2001:db8::1]:80; 'weir status' lists the targets",
                "run -p 80                 | weir: -p and -t need an interface: add -i IFACE",
                "-t 10.0.0.1:80            | weir: -p and -t need an interface: add -i IFACE",
                "run -c a.edn -i eth0      | weir: -c and -i cannot be combined: a file names its own interfaces",
                "run -w -i eth0            | weir: --watch and -i cannot be combined: there is no file to watch",
                "connections --limit 0     | weir: --limit must be at least 1, not 0",
                "connections --yes         | weir: --yes requires --delete",
                "connections --all         | weir: --all requires --delete",
                "connections --state open  | weir: --state must be established or closing, not 'open'",
                "connections --target a    | weir: --target: 'a' is not a valid endpoint: write 10.0.0.1:80 or [2001:db8::1]:80",
                "top --sort size           | weir: --sort must be new, active, bytes, packets or target, not 'size'",
                "top --interval 0          | weir: --interval must be from 0.1 to 3600 seconds, not 0.0",
                "wrong.edn                 | weir: unknown command 'wrong.edn': a configuration is run with 'weir run wrong.edn', and checked with 'weir check wrong.edn'",
                "status wrong.edn          | weir: 'weir status' takes no 'wrong.edn': name a configuration with -c wrong.edn",
                "check a.edn b.edn         | weir: one configuration at a time: 'weir check a.edn', then 'weir check b.edn'",
                "run a.edn b.edn           | weir: one configuration at a time: 'weir run a.edn', then 'weir run b.edn'",
                "status 10.0.0.1:80        | weir: 'weir status' takes no '10.0.0.1:80': see 'weir status --help'",
                "drain web 10.0.0.1:80     | weir: give the proxy with --proxy: 'weir drain 10.0.0.1:80 --proxy web'",
                "drain web 10.0.0.1:any    | weir: give the proxy with --proxy: 'weir drain 10.0.0.1:any --proxy web'",
                "undrain 10.0.0.1:80 web   | weir: give the proxy with --proxy: 'weir undrain 10.0.0.1:80 --proxy web'",
                "drain --bogus             | weir: unknown option '--bogus': see 'weir drain --help'",
                "status --bogus=s3cret     | weir: unknown option '--bogus': see 'weir status --help'",
                "check --url http://a a.edn | weir: --url requires --diff",
                "check --pin-path /a a.edn | weir: --pin-path requires --diff",
                "status --pin-path /a --key-file k | weir: --key-file and --pin-path cannot be combined: --pin-path does not use the admin API",
                "status --pin-path /a -c a.edn | weir: one data path at a time: --pin-path /a, or the pin path in the -c file, /sys/fs/bpf/weir",
                "detach --pin-path /a -c a.edn | weir: one data path at a time: --pin-path /a, or the pin path in the -c file, /sys/fs/bpf/weir",
                "reload new.edn            | weir: 'weir reload' takes no 'new.edn': it reloads the file that weir was started with",
                "detach web                | weir: 'weir detach' takes no 'web': see 'weir detach --help'",
                "check wrong.edn           | weir: wrong.edn:1: wrong",
                "run pair.edn              | weir: pair.edn:2: settings.admin-api.tls: no pair",
                "check pair.edn            | weir: pair.edn:2: settings.admin-api.tls: no pair",
                "check a.edn -c b.edn      | weir: one configuration at a time: a.edn, or -c b.edn",
                "run refused.edn           | weir: refused.edn:3: settings.metrics: not yet",
                "run a.edn -c b.edn        | weir: one configuration at a time: a.edn, or -c b.edn",
                "run a.edn -i eth0         | weir: -c and -i cannot be combined: a file names its own interfaces",
                "run -c refused.edn        | weir: refused.edn:3: settings.metrics: not yet",
                "check -c wrong.edn        | weir: wrong.edn:1: wrong"
            })
    void a_usage_error_prints_one_line_and_exits_with_2(String arguments, String line) {
        assertThat(run(arguments.split(" +"))).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).isEqualTo(line + "\n");
        assertThat(out.toString()).isEmpty();
        assertThat(services.startedConfig).isNull();
    }

    @ParameterizedTest
    @CsvSource({
        "valid.edn, 1, started",
        "wrong.edn, 2, wrong.edn:1: wrong",
        "refused.edn, 2, 'refused.edn:3: settings.metrics: not yet'"
    })
    void the_command_line_of_the_service_behaves_like_its_long_form(String file, int exitCode, String message) {
        assertThat(run("run", "-c", "/service/" + file)).isEqualTo(exitCode);
        assertThat(run("run", "--config", "/service/" + file)).isEqualTo(exitCode);

        assertThat(err.toString()).isEqualTo(("weir: " + message + "\n").repeat(2));
    }

    /** Combines each top-level option with each subcommand except {@code run}. */
    static Stream<Arguments> optionsBeforeCommands() {
        return commands()
                .filter(command -> !command.isEmpty() && !command.equals("run"))
                .flatMap(command -> Stream.of(
                                "-c refused.edn", "--config=refused.edn", "-i eth0", "-p 80", "-t a", "-s", "-w")
                        .map(option -> Arguments.of(option, command)));
    }

    @ParameterizedTest
    @MethodSource("optionsBeforeCommands")
    void an_option_has_the_same_effect_before_and_after_the_command(String option, String command) {
        services.environment.put("WEIR_URL", "nowhere");
        int expectedExitCode = run((command + " " + option).split(" "));
        String expectedOutput = out + "|" + err;
        out.getBuffer().setLength(0);
        err.getBuffer().setLength(0);

        assertThat(run((option + " " + command).split(" "))).isEqualTo(expectedExitCode);
        assertThat(out + "|" + err).isEqualTo(expectedOutput);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "-c wrong.edn check",
                "-v -c wrong.edn check",
                "-cwrong.edn check",
                "-c wrong.edn run",
                "-s -c wrong.edn run"
            })
    void the_configuration_file_option_can_precede_the_command(String arguments) {
        assertThat(run(arguments.split(" "))).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).endsWith("weir: wrong.edn:1: wrong\n");
    }

    @Test
    void a_configuration_file_named_like_a_command_is_read_as_a_file() {
        assertThat(run("-c", "status", "check")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).startsWith("status is valid: ");
    }

    @ParameterizedTest
    @ValueSource(strings = {"-c second.edn detach", "detach -c second.edn", "detach"})
    void the_detach_command_uses_the_pin_path_from_the_configuration_file(String arguments) {
        services.files.put(
                "second.edn",
                ConfigFile.parse("{:proxies [] :settings {:pin-path \"/sys/fs/bpf/second\"}}", "second.edn"));
        services.environment.put("WEIR_CONFIG", "second.edn");

        assertThat(run(arguments.split(" "))).isEqualTo(ExitCode.DONE);
        assertThat(services.detachedPinPath).isEqualTo(Path.of("/sys/fs/bpf/second"));
    }

    @ParameterizedTest
    @CsvSource({
        "help, Usage: weir [",
        "help help, Usage: weir [",
        "help status, Usage: weir status ",
        "version, weir ",
        "--version, weir "
    })
    void help_and_version_options_also_work_without_leading_hyphens(String arguments, String expectedPrefix) {
        assertThat(run(arguments.split(" "))).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).startsWith(expectedPrefix);
    }

    @ParameterizedTest
    @ValueSource(strings = {"check", "run", "-c", "check -c", "status -c", "detach --pin-path", "status --key-file"})
    void an_empty_file_name_is_refused(String arguments) {
        assertThat(run((arguments + " ").split(" ", -1))).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString())
                .startsWith("weir: ")
                .endsWith("the file name is empty\n")
                .hasLineCount(1);
    }

    @Test
    void weir_check_warns_about_a_valid_file_that_weir_run_would_refuse() {
        assertThat(run("check", "-c", "refused.edn")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .startsWith("refused.edn is valid: ")
                .contains("'weir run' would refuse it: refused.edn:3: settings.metrics: not yet");
    }

    @Test
    void the_check_command_accepts_a_file_as_a_positional_argument() {
        assertThat(run("check", "refused.edn")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).startsWith("refused.edn is valid: ");
        assertThat(run("check", "refused.edn", "-c", "refused.edn")).isEqualTo(ExitCode.DONE);
    }

    @Test
    void the_check_command_does_not_repeat_an_error_as_a_warning() {
        services.missingOnHost = List.of("no address", "no route");
        services.serviceStartErrors = List.of("no address");
        assertThat(run("check", "web.edn")).isEqualTo(ExitCode.USAGE);
        assertThat(out.toString())
                .startsWith("web.edn is valid")
                .contains("no route")
                .doesNotContain("no address");
        assertThat(err).hasToString("weir: the service would not start: no address\n");
    }

    @Test
    void detach_can_read_the_pin_path_from_a_configuration_file_with_errors() {
        services.location = Optional.of(NodeLocation.of(Settings.DEFAULT));
        assertThat(run("detach", "-c", "wrong.edn")).isEqualTo(ExitCode.USAGE);
        assertThat(services.detachedPinPath).isNull();

        services.location = Optional.of(NodeLocation.of(Settings.DEFAULT.withPinPath(Path.of("/other"))));
        assertThat(run("detach", "-c", "wrong.edn")).isEqualTo(ExitCode.DONE);
        assertThat(services.detachedPinPath).isEqualTo(Path.of("/other"));
        assertThat(err.toString()).endsWith("weir: warning: wrong.edn:1: wrong\n");
    }

    @Test
    void the_check_command_warns_of_requirements_that_this_host_does_not_meet() {
        services.missingOnHost = List.of("there is no interface eth9");
        assertThat(run("check", "-c", "web.edn")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines()).contains("warning: on this host: there is no interface eth9");
    }

    @Test
    void weir_without_arguments_or_configuration_prints_an_introduction() {
        assertThat(run()).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString())
                .startsWith("weir: nothing to run: ")
                .contains("weir demo", "weir check FILE", "weir run FILE", "weir --help");
        assertThat(services.startedConfig).isNull();
    }

    /** Returns the name of each subcommand, and an empty string for {@code weir} without a subcommand. */
    static Stream<String> commands() {
        PrintWriter nullWriter = new PrintWriter(Writer.nullWriter());
        return new Cli(new FakeCommandServices(), nullWriter, nullWriter)
                .manualPages().keySet().stream().map(page -> page.replaceFirst("^weir-?", ""));
    }

    @Test
    void the_help_text_lists_commands_under_headings_with_one_line_per_command() {
        assertThat(run("--help")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .contains("\n\nTroubleshoot:\n  doctor       Diagnose this host's network setup\n  explain ");
        assertThat(out.toString()
                        .lines()
                        .filter(line -> line.matches("  [a-z-]+ {2,}[A-Z].*"))
                        .map(line -> line.strip().split(" ")[0]))
                .containsExactlyInAnyOrderElementsOf(
                        commands().filter(name -> !name.isEmpty()).toList());
    }

    @ParameterizedTest
    @MethodSource("commands")
    void help_lines_fit_in_80_columns_and_are_not_wrapped_too_early(String command) {
        assertThat(run((command + " --help").strip().split(" "))).isEqualTo(ExitCode.DONE);
        List<String> lines = out.toString().lines().toList();
        assertThat(lines).isNotEmpty().allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
        for (int i = 1; i < lines.size(); i++) {
            String previousLine = lines.get(i - 1);
            String firstWord = lines.get(i).split(" ")[0];
            if (isProse(previousLine) && isProse(lines.get(i))) {
                assertThat(previousLine.length() + 1 + firstWord.length())
                        .as("'" + previousLine + "' is broken before '" + firstWord + "'")
                        .isGreaterThan(76);
            }
        }
    }

    private static boolean isProse(String line) {
        return line.matches("[A-Za-z].*") && !line.startsWith("Usage:") && !line.endsWith(":");
    }

    @Test
    void the_detach_command_uses_the_pin_path_from_its_command_line() {
        assertThat(run("detach", "--pin-path", "/sys/fs/bpf/other")).isEqualTo(ExitCode.DONE);
        assertThat(services.detachedPinPath).isEqualTo(Path.of("/sys/fs/bpf/other"));
        assertThat(services.wasDetachForced).isFalse();
        assertThat(out.toString()).isEqualTo("removed 3 pins\n");
        assertThat(run("detach", "--force")).isEqualTo(ExitCode.DONE);
        assertThat(services.wasDetachForced).isTrue();
    }

    @Test
    void the_status_command_exits_with_3_if_no_data_path_is_pinned() {
        assertThat(run("status", "--pin-path", "/none")).isEqualTo(ExitCode.UNREACHABLE);
        assertThat(err.toString()).isEqualTo("weir: nothing is pinned under /none\n");
    }

    @Test
    void the_status_command_lists_interfaces_only_in_verbose_mode() {
        assertThat(run("status", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).startsWith("LISTENER").doesNotContain("INTERFACE");
        assertThat(run("status", "-v", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines())
                .contains(
                        "INTERFACE  ATTACHED",
                        "eth0       tc",
                        "LISTENER       PROTOCOL  TARGETS",
                        "192.0.2.80:80  tcp       10.0.0.1:80 100.0%",
                        "TARGET       ACTIVE  CONNECTIONS  BYTES TO  BYTES FROM",
                        "10.0.0.1:80       1           20       300        4000",
                        "OTHER PACKETS  VERDICT  PACKETS",
                        "not_service    passed         7");
    }

    @Test
    void the_status_command_reports_that_the_data_path_is_attached_in_another_namespace() {
        services.otherNamespace = Optional.of("is attached in another network namespace: enter that one (nsenter)");
        assertThat(run("status", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .startsWith("the data path is attached in another network namespace: enter that one (nsenter)\n")
                .doesNotContain("INTERFACE");
        out.getBuffer().setLength(0);
        assertThat(run("status", "--json", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("\"elsewhere\" : \"is attached in another network namespace");
    }

    @Test
    void firewall_problems_appear_in_the_status_output() {
        services.obstacles = List.of("the firewall drops something: accept it");
        assertThat(run("status", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).startsWith("warning: the firewall drops something: accept it\n");
    }

    @Test
    void json_field_names_are_in_kebab_case() {
        assertThat(run("status", "--json", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .contains("\"source\" : \"data-path\"", "\"bytes-to-target\" : 300", "\"reason\" : \"not_service\"");
        out.getBuffer().setLength(0);
        assertThat(run("connections", "--json", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .contains(
                        "\"age-sec\" : 9",
                        "\"client\" : \"192.0.2.1:4000\"",
                        "\"proxy\" : null",
                        "\"bytes-forward\" : null");
    }

    @Test
    void the_connections_command_shows_byte_columns_only_if_bytes_are_counted() {
        assertThat(run("connections", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines())
                .containsExactly(
                        "PROTO  CLIENT          VIP            TARGET       STATE        AGE s  IDLE s",
                        "tcp    192.0.2.1:4000  192.0.2.80:80  10.0.0.1:80  established      9       0");
        services.totals = Optional.of(new Flow.Totals(1, 512, 2, 70_000));
        out.getBuffer().setLength(0);
        assertThat(run("connections", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("IDLE s   TO    FROM\n").containsPattern(" 512  70.0 k\\R");
    }

    @ParameterizedTest
    @CsvSource({
        "--target, 10.0.0.1:80, 1",
        "--target, 10.0.0.1:81, 0",
        "--client, 192.0.2.0/24, 1",
        "--client, 192.0.2.2, 0",
        "--protocol, tcp, 1",
        "--protocol, udp, 0",
        "--state, established, 1",
        "--state, closing, 0"
    })
    void connection_filters_also_apply_when_reading_the_pinned_flow_table(
            String option, String value, int expectedRows) {
        assertThat(run("connections", "--pin-path", "/pins", option, value)).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines()).hasSize(1 + expectedRows);
    }

    @Test
    void the_connections_command_prints_a_note_when_it_reaches_its_limit() {
        assertThat(run("connections", "--limit", "1", "--pin-path", "/pins")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("192.0.2.1:4000").endsWith("showing the first 1; --limit shows more\n");
    }

    @Test
    void an_unexpected_failure_prints_a_stack_trace_only_in_verbose_mode() {
        assertThat(run("detach", "--pin-path", "/broken")).isEqualTo(ExitCode.FAILED);
        assertThat(err.toString()).isEqualTo("weir: broken (unexpected; -v shows where)\n");
        err.getBuffer().setLength(0);
        assertThat(run("detach", "--pin-path", "/broken", "-v")).isEqualTo(ExitCode.FAILED);
        assertThat(err.toString()).contains("at io.weir.cli.commands.CliTest");
    }

    private int run(String... arguments) {
        return new Cli(services, new PrintWriter(out, true), new PrintWriter(err, true)).run(arguments);
    }
}
