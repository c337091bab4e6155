// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.files.LineFile;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.node.host.RuntimeFile;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfigProblemsTest {

    @Test
    void target_discovery_problems_are_written_to_a_file_for_the_doctor_command(@TempDir Path directory) {
        LineFile file = RuntimeFile.CONFIG_PROBLEMS.at(directory.resolve("problems"));

        Daemon.recordConfigProblems(
                Stream.of(Kind.PEER_DEAD, Kind.DISCOVERY_FAILED, Kind.TARGETS_DIFFER)
                        .map(kind -> new Outage(kind, "", kind.word()))
                        .toList(),
                file);

        assertThat(file.lines()).containsExactly("discovery_failed", "targets_differ");
    }
}
