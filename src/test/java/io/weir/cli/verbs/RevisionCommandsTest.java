// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.verbs;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.Rig;
import io.weir.cli.ExitCode;
import io.weir.config.ConfigFile;
import io.weir.model.Target;
import io.weir.revision.Revision;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Printing revisions, and making them. */
class RevisionCommandsTest extends NodeCommandFixture {

    @Test
    void a_printed_revision_has_no_control_characters_and_means_the_same() throws IOException {
        String text = Rig.WEB.replaceFirst(":name \"web\"", "$0 :health-check {:type :tcp :send \"a\033[2J\233b\"}")
                + "; \033]0;title\007\n";
        rig.configurations.stored =
                Revision.of(Optional.empty(), new Revision.Origin("root", "lb-1", 1, ""), 0, List.of(), text);

        assertThat(run("history", "current")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("; \\u001b]0;title\\u0007\n").doesNotContain("\033", "\233");
        assertThat(ConfigFile.parse(out.toString(), "")).isEqualTo(ConfigFile.parse(text, ""));

        assertThat(json("history", "current", "--json").path("text").asText()).isEqualTo(text);
        assertThat(out.toString()).doesNotContain("\033", "\233");
    }

    @ParameterizedTest
    @ValueSource(strings = {"6c1f", " 6c1f\r\nyes\n", "weir setup --join 192.0.2.1 --token 6c1f\n"})
    void the_token_of_an_invitation_can_come_from_a_file(String text) throws IOException {
        String file = Files.writeString(directory.resolve("token"), text).toString();

        run("setup", "--join", "192.0.2.1", "--token-file", file);

        assertThat(services.token).isEqualTo("6c1f");
        assertThat(run("setup", "--join", "192.0.2.1", "--token-file", file, "--token", "00"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(run("setup", "--join", "192.0.2.1", "--token-file", file + ".none"))
                .isEqualTo(ExitCode.USAGE);
    }

    @Test
    void a_restore_does_not_depend_on_the_revision_that_was_saved() throws IOException {
        run("history", "current");
        String backup = Files.writeString(directory.resolve("backup.edn"), out.toString())
                .toString();

        assertThat(run("apply", backup, "--dry-run")).isEqualTo(ExitCode.DONE);
        assertThat(rig.configurations.applied.parent()).contains(rig.configurations.stored.id());

        assertThat(run("apply", "--restore", backup, "--dry-run")).isEqualTo(ExitCode.DONE);
        assertThat(rig.configurations.applied.parent()).isEmpty();
        assertThat(rig.configurations.applied.text()).isEqualTo("{:proxies []}\n");
    }

    @ParameterizedTest
    @CsvSource({
        "target add web 10.0.0.1:8080,     0",
        "target remove web 10.0.0.9:80,    0",
        "undrain 10.0.0.2:8080,            0",
        "drain 10.0.0.1:8080,              0",
        "target remove nowhere 10.0.0.9:80, 1",
        "undrain 10.0.0.9:80,              1",
        "drain 10.0.0.9:80,                1"
    })
    void if_needed_accepts_what_is_done_already_but_no_other_refusal(String command, int exitCode) {
        assertThat(run("drain", "10.0.0.1:8080")).isEqualTo(ExitCode.DONE);

        assertThat(run(command.split(" "))).isEqualTo(ExitCode.FAILED);
        assertThat(run((command + " --if-needed").split(" ")))
                .as(err.toString())
                .isEqualTo(exitCode);
        assertThat(rig.configurations.changed).isNull();
    }

    @Test
    void if_needed_still_does_what_is_left_to_do() {
        rig.put("/api/v1/proxies/web/targets", "[\"10.0.0.1:8080\", \"[2001:db8::1]:80\"]");

        assertThat(run("target", "add", "web", "10.0.0.1:8080", "5", "--if-needed"))
                .isEqualTo(ExitCode.DONE);
        assertThat(changedTargets()).extracting(Target::weight).containsExactly(5, 100);

        assertThat(run("target", "remove", "web", "[2001:DB8:0::1]:80", "--if-needed"))
                .isEqualTo(ExitCode.DONE);
        assertThat(changedTargets()).hasSize(1);
    }

    private List<Target> changedTargets() {
        return rig.configurations.changed.proxies().getFirst().defaultGroup().targets();
    }
}
