// SPDX-License-Identifier: Apache-2.0
package io.weir.revision;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RevisionFilesTest {

    /** As format 1 has stored it. Every later version must open this. */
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

    @Test
    void the_first_format_opens_whole() throws IOException {
        Files.writeString(directory.resolve(ID), FORMAT_1);
        RevisionFiles files = new RevisionFiles(directory);

        Revision read = files.read(files.history().head().orElseThrow());

        assertThat(read.header().origin())
                .isEqualTo(new Revision.Origin("root from 127.0.0.1", "lb-1", 1_790_000_000_000L, "a file"));
        assertThat(read.text()).isEqualTo(";; ours\n{:proxies []}\n");
        assertThat(read.id()).isEqualTo(ID);
    }

    @Test
    void what_is_staged_damaged_or_of_a_later_format_is_left_out_and_stays() throws IOException {
        Revision first = Revision.parse(FORMAT_1);
        Revision second =
                Revision.of(Optional.of(first.header()), first.header().origin(), 0, List.of(), "{:proxies [1]}");
        RevisionFiles files = new RevisionFiles(directory);
        files.add(first);
        files.stage(second);
        assertThat(new RevisionFiles(directory).history().head()).contains(first.header());

        for (String stored :
                List.of(second.stored().replace("[1]}", ""), second.stored().replace("revision 1", "revision 2"))) {
            Files.writeString(directory.resolve(second.id()), stored);
            assertThat(new RevisionFiles(directory).history().head()).contains(first.header());
            assertThat(new RevisionFiles(directory).unreadable()).containsExactly(second.id());
            assertThat(directory.resolve(second.id())).hasContent(stored);
        }
    }
}
