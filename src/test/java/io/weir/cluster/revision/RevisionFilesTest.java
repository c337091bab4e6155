// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RevisionFilesTest {

    /** A configuration revision in version 1 of the file format. All future Weir releases must be able to read it. */
    private static final String FORMAT_1 = """
            weir-revision 1
            number 1
            parent\s
            author root from 127.0.0.1
            node lb-1
            time 1790000000000
            note a file
            confirm 0
            settles\s

            ;; ours
            {:proxies []}
            """;

    private static final String ID = "1-741d34f3f4201b62";

    @TempDir
    Path directory;

    @TempDir
    Path stateDirectory;

    @Test
    void all_fields_are_read_from_a_revision_file_in_format_version_1() throws IOException {
        Files.writeString(directory.resolve(ID), FORMAT_1);
        RevisionFiles files = open();

        Revision revision = files.read(files.history().head().orElseThrow());

        assertThat(revision.header().origin())
                .isEqualTo(new Revision.Origin("root from 127.0.0.1", "lb-1", 1_790_000_000_000L, "a file"));
        assertThat(revision.text()).isEqualTo(";; ours\n{:proxies []}\n");
        assertThat(revision.id()).isEqualTo(ID);
    }

    @Test
    void uncommitted_or_unreadable_revision_files_are_ignored_but_not_deleted() throws IOException {
        Revision first = Revision.parse(FORMAT_1);
        Revision second =
                Revision.of(Optional.of(first.header()), first.header().origin(), 0, List.of(), "{:proxies [1]}");
        RevisionFiles files = open();
        files.add(first);
        files.stage(second);
        assertThat(open().history().head()).contains(first.header());

        for (String stored :
                List.of(second.encoded().replace("[1]}", ""), second.encoded().replace("revision 1", "revision 2"))) {
            Files.writeString(directory.resolve(second.id()), stored);
            assertThat(open().history().head()).contains(first.header());
            assertThat(open().unreadable()).containsExactly(second.id());
            assertThat(directory.resolve(second.id())).hasContent(stored);
        }
    }

    /** The test writes the state file without its usual zero padding. Weir must still be able to read it. */
    @Test
    void the_last_running_revision_is_read_from_a_state_file_in_format_version_1() throws IOException {
        Files.writeString(
                stateDirectory.resolve("running"),
                "weir-running 1\n" + ID + " 0123456789abcdef db.example\n"
                        + FORMAT_1.substring(0, FORMAT_1.indexOf(";; ours")));

        assertThat(open().lastRun()).contains(ID);
        assertThat(open().lastEntry().orElseThrow().unresolved()).containsExactly("db.example");
    }

    @Test
    void repair_recreates_the_deleted_files_of_the_last_two_configuration_revisions() throws IOException {
        RevisionFiles files = open();
        Revision first = Revision.parse(FORMAT_1);
        Revision second = childOf(first, "second");
        Revision third = childOf(second, "third");
        for (Revision revision : List.of(first, second, third)) {
            files.add(revision);
            files.markRunning(revision, Set.of());
        }
        for (Revision revision : List.of(first, second, third)) {
            Files.delete(directory.resolve(revision.id()));
        }

        assertThat(files.repair()).isTrue();

        assertThat(files.history().chain()).containsExactly(third.header(), second.header());
        assertThat(directory.resolve(third.id())).hasContent(third.encoded());
        assertThat(directory.resolve(second.id())).hasContent(second.encoded());
    }

    @Test
    void a_rollback_is_stored_durably_even_if_the_disk_is_full() throws IOException {
        RevisionFiles files = open();
        Revision first = Revision.parse(FORMAT_1);
        Revision bad = childOf(first, "bad");
        Revision rollback = childOf(bad, first.text());
        files.add(first);
        files.add(bad);
        files.markRunning(bad, Set.of());
        Path obstacle = Files.createDirectories(directory.resolve("staged.new/full"));

        assertThatIOException().isThrownBy(() -> files.stage(childOf(bad, "new")));
        files.stage(rollback);
        files.add(rollback);
        files.markRunning(rollback, Set.of());

        assertThat(files.storageError()).isPresent();
        assertThat(open().candidates(0)).containsExactly(rollback.header());
        assertThat(open().read(rollback.header())).isEqualTo(rollback);

        Files.delete(obstacle);
        files.repair();
        assertThat(files.storageError()).isEmpty();
        assertThat(directory.resolve(rollback.id())).hasContent(rollback.encoded());
    }

    private static Revision childOf(Revision parent, String text) {
        return Revision.of(Optional.of(parent.header()), parent.header().origin(), 0, List.of(), text);
    }

    private RevisionFiles open() throws IOException {
        return new RevisionFiles(
                directory, new RunRecord(stateDirectory.resolve("running"), stateDirectory.resolve("copy"), false));
    }
}
