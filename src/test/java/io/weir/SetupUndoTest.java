// SPDX-License-Identifier: Apache-2.0
package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.setup.SetupUndo;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code weir setup --undo}. */
class SetupUndoTest extends SwitchoverFixture {

    @Test
    void undo_restores_the_original_files_even_after_two_setups() throws IOException {
        switchOver();
        switchOver("--peer", "192.0.2.2");
        String editedConfig = Files.readString(etc.resolve("weir/weir.edn")) + ";; edited\n";
        write("weir/weir.edn", editedConfig);

        assertThat(setup("--undo", "--dry-run")).isZero();
        assertThat(etc.resolve("weir/keyring")).exists();
        assertThat(setup("--undo")).as(err.toString()).isZero();

        assertThat(keepalived).hasContent(KEEPALIVED);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(keepalived)))
                .isEqualTo("rw-------");
        assertThat(etc.resolve("weir/weir.edn")).hasContent(EMPTY_CONFIG);
        assertThat(etc.resolve("weir/keyring")).doesNotExist();
        assertThat(etc.resolve("weir/weir.edn.old.3")).hasContent(editedConfig);
        assertThat(setup("--undo")).isOne();
        assertThat(err.toString()).contains("nothing to undo");
    }

    @Test
    void undo_runs_all_its_steps_in_order_even_if_one_command_fails() {
        switchOver();
        List<String> commands = new ArrayList<>();
        CommandServices services = withOverride("run", arguments -> {
            String command = String.join(" ", ((List<?>) arguments[0]).toArray(String[]::new));
            boolean isRestored = Run.status("grep", "-q", "weir_ready", keepalived.toString()) != 0;
            commands.add(command + (isRestored ? " (old file)" : ""));
            return Optional.of(command + ": failed").filter(_ -> command.endsWith("haproxy"));
        });

        assertThatThrownBy(() -> new SetupUndo(etc, services).run(true, new PrintWriter(out)))
                .isInstanceOfSatisfying(
                        CommandFailure.class,
                        failure -> assertThat(failure.problems()).contains("systemctl enable --now haproxy: failed"));
        assertThat(commands)
                .containsExactly(
                        "systemctl stop keepalived",
                        "systemctl disable --now weir",
                        "weir detach --force",
                        "systemctl enable --now haproxy (old file)",
                        "systemctl start keepalived (old file)");
    }

    @Test
    void undo_changes_nothing_if_a_backup_is_missing_or_the_setup_record_is_damaged() throws IOException {
        switchOver();
        Files.delete(etc.resolve("keepalived/keepalived.conf.old"));
        assertThat(setup("--undo")).isOne();
        assertThat(err.toString()).contains("keepalived.conf.old is missing");

        write("weir/setup-record", "weir-setup 1\ncreated weir/weir.edn\ncreated haproxy/haproxy.cfg\n");
        assertThat(setup("--undo")).isOne();
        assertThat(err.toString()).contains("setup-record:3");
        assertThat(etc.resolve("weir/weir.edn")).content().contains("192.0.2.21");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {:proxies []}                                                             | ''
            {:proxies [{:name "old" :listen {:port 80} :default-target "10.0.0.1:80"}]} | standby state
            {:proxies [] :settings {:revisions true}}                                 | revisions running standby state
            {:proxies                                                                 | revisions running standby state
            """)
    void undoing_a_setup_renames_obsolete_state_files(String originalConfig, String keptFiles) throws IOException {
        write("weir/weir.edn", originalConfig);
        switchOver("--peer", "192.0.2.252", "--shared");
        Path state = etc.resolve("state");
        String roles = stateFiles().roles().getFileName().toString();
        List<String> names = List.of("revisions", "running", "standby", "state", roles);
        for (String name : names) {
            write("state/" + name + (name.equals("revisions") ? "/1" : ""), "past");
        }
        assertThat(setup("--undo", "--dry-run")).isZero();
        assertThat(out.toString()).contains("rename " + state.resolve(roles) + " to ");
        assertThat(state.toFile().list()).containsExactlyInAnyOrderElementsOf(names);

        new SetupUndo(etc, withOverride("run", _ -> Optional.empty())).run(true, new PrintWriter(out));

        assertThat(state.toFile().list())
                .containsExactlyInAnyOrderElementsOf(names.stream()
                        .map(name -> List.of(keptFiles.split(" ")).contains(name) ? name : name + ".old")
                        .toList());
    }

    @Test
    void undoing_the_setup_stops_weir_before_it_moves_the_stored_configurations() throws IOException {
        assertThat(setup("--vip", "192.0.2.80", "--target", "192.0.2.21:80")).isZero();
        write("state/revisions.old/1", "first");
        Path revision = write("state/revisions/1", "second");
        List<String> commands = new ArrayList<>();
        services = withOverride("run", arguments -> {
            commands.add(arguments[0] + " " + Files.exists(revision));
            return Optional.empty();
        });

        new SetupUndo(etc, services).run(true, new PrintWriter(out));

        assertThat(commands).containsExactly("[systemctl, stop, weir] true", "[systemctl, restart, weir] false");
        // The name "revisions.old" was already taken, so undo has renamed "revisions" to "revisions.old.2".
        assertThat(etc.resolve("state/revisions.old/1")).hasContent("first");
        assertThat(etc.resolve("state/revisions.old.2/1")).hasContent("second");
    }

    @Test
    void undo_warns_if_keepalived_is_still_configured_to_track_weir() throws IOException {
        String advice = "systemctl disable --now keepalived";
        switchOver();
        String configTrackingWeir = Files.readString(keepalived);
        assertThat(setup("--undo")).isZero();
        assertThat(setup("--vip", "192.0.2.80", "--target", "192.0.2.21:80")).isZero();
        assertThat(setup("--undo", "--dry-run")).isZero();
        Files.delete(keepalived);
        assertThat(setup("--undo", "--dry-run")).isZero();
        assertThat(out.toString()).doesNotContain(advice);

        write("keepalived/keepalived.conf", configTrackingWeir);

        assertThat(setup("--undo")).isZero();
        assertThat(out.toString()).contains(advice);
    }

    @Test
    void undoing_a_setup_in_a_custom_etc_directory_keeps_the_state_files() throws IOException {
        // "weir setup --etc DIR" may prepare files for another host. So undoing it must not touch this host's state.
        switchOver();
        Path revision = write("state/revisions/1", "past");
        assertThat(setup("--undo")).isZero();
        assertThat(revision).exists();
    }
}
