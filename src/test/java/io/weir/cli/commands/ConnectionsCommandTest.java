package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.ExitCode;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the {@code weir connections} command, which lists and ends connections. */
class ConnectionsCommandTest extends NodeCommandFixture {

    @Test
    void connections_are_filtered_on_the_server_and_fetched_in_pages() throws IOException {
        fixture.flows.add(1250);

        assertThat(runJson("connections", "--json", "--limit", "1200")).hasSize(1200);
        assertThat(run("connections", "--target", "10.0.0.1:8080", "--proxy", "web", "--limit", "2"))
                .isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .containsPattern("^PROTO +CLIENT +PROXY +TARGET +STATE +AGE s +IDLE s +TO +FROM\\n"
                        + "(tcp +198\\.51\\.10\\S+:40000 +web +10.0.0.1:8080 +established +2 +1 +100 +200\\n){2}"
                        + "showing the first 2; --limit shows more\\n$");
        assertThat(run("connections", "--client", "203.0.113.0/24")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines()).hasSize(1);
    }

    @Test
    void a_higher_row_limit_extends_the_connection_list_without_duplicates() {
        fixture.flows.add(6_500);
        assertThat(run("connections")).isEqualTo(ExitCode.DONE);
        List<String> shortList = out.toString().lines().limit(1 + 1_000).toList();

        assertThat(run("connections", "--limit", "6200")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines().limit(1 + 1_000)).isEqualTo(shortList);
        assertThat(out.toString().lines().distinct())
                .hasSize(1 + 6_200 + 1)
                .endsWith("showing the first 6200; --limit shows more");
    }

    @Test
    void a_connection_shows_its_sni_route_if_its_tls_hello_was_parsed() throws IOException {
        fixture.flows.add(5);

        assertThat(runJson("connections", "--json").findValuesAsText("hello-read"))
                .containsExactly("false", "false", "true", "false", "true");
        assertThat(runJson("connections", "--json").findValuesAsText("sni-route"))
                .containsExactly("null", "null", "*.example.com", "null", "null");
        assertThat(run("connections")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .containsPattern("FROM +SNI ROUTE\\n(.* 200\\n){2}.* 200 +\\*.example.com\\n.* 200\\n.* 200 +-\\n");
    }

    @Test
    void the_delete_option_shows_a_preview_and_asks_before_ending_connections() {
        fixture.flows.add(30);
        services.defaultAnswer = Optional.of("y");

        assertThat(run("connections", "--delete", "--target", "10.0.0.2:8080")).isEqualTo(ExitCode.DONE);
        assertThat(services.lastPrompt).isEqualTo("End 15 connections? [y/N] ");
        assertThat(out.toString())
                .startsWith("PROTO  CLIENT")
                .contains("10.0.0.2:8080", "and 5 more\n")
                .doesNotContain("10.0.0.1:8080")
                .endsWith("ended 15 connections\n");
        assertThat(fixture.openConnections()).isEqualTo(15);
    }

    @Test
    void the_yes_option_deletes_connections_without_confirmation() throws IOException {
        fixture.flows.add(30);

        assertThat(run("connections", "--delete", "--client", "198.51.100.1", "--yes"))
                .isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("ended 1 connection\n");
        assertThat(run("connections", "--delete", "--client", "203.0.113.1", "--yes"))
                .isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("no connection matches the options\n");
        assertThat(runJson("connections", "--delete", "--all", "--yes", "--json")
                        .path("ended")
                        .asInt())
                .isEqualTo(29);
        assertThat(services.lastPrompt).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "n", "no", "yesterday"})
    void deleting_connections_requires_confirmation(String answer) {
        fixture.flows.add(30);
        services.defaultAnswer = Optional.of(answer);

        assertThat(run("connections", "--delete", "--proxy", "web")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).endsWith("no connection was ended\n");
        assertThat(fixture.openConnections()).isEqualTo(30);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--proxy web              | 2 | nothing was ended: 30 connections would end, but there is no terminal to confirm on; --yes ends them without confirmation",
                "--yes                    | 2 | select connections with a filter such as --target, or end all of them with --all",
                "--all --proxy web --yes  | 2 | --all ends every connection: remove either --all or the filter options",
                "--proxy wbe --yes        | 1 | there is no proxy 'wbe'; the nearest known one is web",
                "--proxy web --limit 2    | 2 | --limit and --delete cannot be combined: all matching connections are ended",
                "--all --yes --pin-path / | 2 | --pin-path and --delete cannot be combined: only a running node can end connections",
            })
    void an_invalid_delete_command_prints_an_error_and_ends_no_connections(
            String options, int exitCode, String expectedError) {
        fixture.flows.add(30);

        assertThat(run(("connections --delete " + options).split(" "))).isEqualTo(exitCode);
        assertThat(err.toString()).isEqualTo("weir: " + expectedError + "\n");
        assertThat(fixture.openConnections()).isEqualTo(30);
    }
}
