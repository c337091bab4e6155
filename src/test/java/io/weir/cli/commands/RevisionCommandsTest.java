// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.cli.ExitCode;
import io.weir.cluster.revision.Revision;
import io.weir.config.ConfigFile;
import io.weir.model.Target;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the commands that print and create revisions, which are stored versions of the configuration. */
class RevisionCommandsTest extends NodeCommandFixture {

    @Test
    void a_printed_revision_has_no_control_characters_and_parses_to_the_same_configuration() throws IOException {
        String text = AdminFixture.WEB.replaceFirst(
                        ":name \"web\"", "$0 :health-check {:type :tcp :send \"a\033[2J\233b\"}\f")
                + "; \033]0;title\007\n";
        fixture.configurations.storedRevision =
                Revision.of(Optional.empty(), new Revision.Origin("root", "lb-1", 1, ""), 0, List.of(), text);

        assertThat(run("history", "current")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("; \\u001b]0;title\\u0007\n").doesNotContain("\033", "\233");
        assertThat(ConfigFile.parse(out.toString(), "")).isEqualTo(ConfigFile.parse(text, ""));

        assertThat(runJson("history", "current", "--json").path("text").asText())
                .isEqualTo(text);
        assertThat(out.toString()).doesNotContain("\033", "\233");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "%s",
                " %s\r\nyes\n",
                "weir setup --join 192.0.2.1 --token %s\n",
                "\ufeff%s",
                "\nnote: run this\nweir setup --token=%s --yes\n",
                "{\n  \"command\" : \"weir setup --join 192.0.2.1 --token %s\"\n}"
            })
    void the_token_for_joining_a_cluster_can_be_read_from_a_file(String text) throws IOException {
        String token = "6c1f".repeat(16);
        for (Charset charset : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE)) {
            services.token = "";
            join(Files.writeString(directory.resolve("token"), text.formatted(token), charset));

            assertThat(services.token).isEqualTo(token);
        }
    }

    private int join(Path file) {
        return run("setup", "--join", "192.0.2.1", "--token-file", file.toString());
    }

    @Test
    void a_truncated_join_token_file_is_refused_and_its_content_is_not_printed() throws IOException {
        Path truncatedFile = Files.writeString(directory.resolve("token"), "6c1f".repeat(15));
        String file = truncatedFile.toString();

        assertThat(join(truncatedFile)).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("has no token").doesNotContain("6c1f");
        assertThat(run("setup", "--join", "192.0.2.1", "--token-file", file, "--token", "00"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(run("setup", "--join", "192.0.2.1", "--token-file", file + ".none"))
                .isEqualTo(ExitCode.USAGE);
    }

    /**
     * {@code weir apply} normally sends the revision on which the file is based, so that the node can refuse an
     * outdated file. {@code --restore} must skip that check.
     */
    @Test
    void a_configuration_backup_can_be_restored_even_if_it_is_based_on_an_old_revision() throws IOException {
        run("history", "current");
        String backup = Files.writeString(directory.resolve("backup.edn"), out.toString())
                .toString();

        assertThat(run("apply", backup, "--dry-run")).isEqualTo(ExitCode.DONE);
        assertThat(fixture.configurations.appliedDraft.parent()).contains(fixture.configurations.storedRevision.id());

        assertThat(run("apply", "--restore", backup, "--dry-run")).isEqualTo(ExitCode.DONE);
        assertThat(fixture.configurations.appliedDraft.parent()).isEmpty();
        assertThat(fixture.configurations.appliedDraft.text()).isEqualTo("{:proxies []}\n");
    }

    @Test
    void a_backup_with_embedded_access_lists_may_exceed_the_size_limit_of_a_configuration_file() throws IOException {
        String text = "{:proxies []}\n;; weir-list 1 /list lb-1 1 0 " + "A".repeat(9 << 20) + "\n";
        Path backup = Files.writeString(directory.resolve("backup.edn"), text);

        assertThat(run("apply", "--restore", backup.toString(), "--dry-run"))
                .as(err.toString())
                .isEqualTo(ExitCode.DONE);
        assertThat(fixture.configurations.appliedDraft.text().length()).isEqualTo(text.length());
    }

    @Test
    void restoring_a_backup_warns_if_the_backup_lacks_the_contents_of_an_access_list() throws IOException {
        Path runningList = Files.writeString(directory.resolve("running.txt"), "198.51.100.1\n");
        String text = AdminFixture.WEB.replace(":listen", ":deny {:file \"" + runningList + "\"} :listen");
        fixture.operations.replace(ConfigFile.parse(text, ""));
        text = text.replace(":listen", ":allow {:file \"/etc/weir/new.txt\"} :listen");
        String backup = Files.writeString(directory.resolve("backup.edn"), text).toString();
        String prefix = backup + " has no ';; weir-list' line with the contents of ";
        List<String> warnings = List.of(
                prefix + runningList + ", so the running list stays in use; 'weir reload' reads the file again",
                prefix + "/etc/weir/new.txt, so the list is read from that file on this node");

        services.inputLines.add("n");
        run("apply", "--restore", backup);
        assertThat(out.toString()).endsWith("nothing has changed\n");
        assertThat(err.toString()).contains(warnings);
        for (String option : List.of("--dry-run", "--yes")) {
            assertThat(runJson("apply", "--restore", backup, "--json", option).path("warnings"))
                    .extracting(JsonNode::asText)
                    .isEqualTo(warnings);
        }
        assertThat(runJson("apply", backup, "--json", "--yes").has("warnings")).isFalse();

        Files.writeString(Path.of(backup), text + ";; weir-list 1 /etc/weir/new.txt lb-1 1 0 \n");
        assertThat(runJson("apply", "--restore", backup, "--json", "--yes").path("warnings"))
                .extracting(JsonNode::asText)
                .containsExactly(warnings.getFirst());
    }

    /** The command also prints a usage hint, which must go to standard error. */
    @Test
    void cluster_invite_prints_only_the_join_command_on_standard_output() {
        fixture.operations.replace(configWithAdminApi(":api-key \"" + KEY + "\""));

        assertThat(run("cluster", "invite")).as(err.toString()).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("weir setup --join 10.0.0.251 --token 00\n");
        assertThat(err.toString()).contains("add --from FILE");
    }

    @Test
    void an_empty_backup_is_refused_and_the_error_names_the_file() throws IOException {
        Path backup = Files.createFile(directory.resolve("backup.edn"));

        assertThat(run("apply", "--restore", backup.toString(), "--yes")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains(backup + " is empty");
    }

    @Test
    void the_standby_command_warns_if_it_cannot_store_the_state_on_disk() {
        run("standby", "--force");
        assertThat(out.toString()).contains("is in standby").doesNotContain("reboot");

        fixture.isDiskReadOnly = true;
        assertThat(run("standby", "--force")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("the standby ends with the next reboot");
    }

    @ParameterizedTest
    @CsvSource({
        "target add web 10.0.0.1:8080,     0",
        "target remove web 10.0.0.9:80,    0",
        "undrain 10.0.0.2:8080,            0",
        "drain 10.0.0.1:8080,              0",
        "target remove nowhere 10.0.0.9:80, 1",
        "target remove web 10.0.0.9,       0",
        "target remove web 10.0.0.1,       1",
        "target remove web 10.0.0.1:8080/32, 2",
        "undrain 10.0.0.9:80,              1",
        "drain 10.0.0.9:80,                1"
    })
    void idempotent_mode_accepts_a_change_that_is_already_in_effect(String command, int exitCode) {
        assertThat(run("drain", "10.0.0.1:8080")).isEqualTo(ExitCode.DONE);

        assertThat(run(command.split(" "))).isEqualTo(ExitCode.FAILED);
        assertThat(run((command + " --if-needed").split(" ")))
                .as(err.toString())
                .isEqualTo(exitCode);
        assertThat(fixture.configurations.changedConfig).isNull();
    }

    @Test
    void the_if_needed_option_does_not_skip_a_real_change() {
        fixture.put("/api/v1/proxies/web/targets", "[\"10.0.0.1:8080\", \"[2001:db8::1]:80\"]");

        assertThat(run("target", "add", "web", "10.0.0.1:8080", "5", "--if-needed"))
                .isEqualTo(ExitCode.DONE);
        assertThat(changedTargets()).extracting(Target::weight).containsExactly(5, 100);

        assertThat(run("target", "remove", "web", "[2001:DB8:0::1]:80", "--if-needed"))
                .isEqualTo(ExitCode.DONE);
        assertThat(changedTargets()).hasSize(1);
    }

    /** A target without a port can be written as "ADDRESS" or as "ADDRESS:any". */
    @ParameterizedTest
    @ValueSource(strings = {"10.0.0.1", "10.0.0.1:any"})
    void a_target_without_a_port_can_be_removed_by_its_address(String target) {
        fixture.operations.replace(ConfigFile.parse(
                "{:proxies [{:name \"web\" :listen {:interfaces [\"eth0\"] :ports [80 81]} :default-target [\"10.0.0.1\" \"10.0.0.2\"]}]}",
                ""));

        assertThat(run("target", "remove", "web", target, "--if-needed")).isEqualTo(ExitCode.DONE);
        assertThat(changedTargets())
                .extracting(remaining -> remaining.destination().text())
                .containsExactly("10.0.0.2:any");
    }

    private List<Target> changedTargets() {
        return fixture.configurations
                .changedConfig
                .proxies()
                .getFirst()
                .defaultGroup()
                .targets();
    }
}
