// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.verbs;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.Rig;
import io.weir.cli.ExitCode;
import io.weir.config.ConfigFile;
import io.weir.revision.Revision;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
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
}
