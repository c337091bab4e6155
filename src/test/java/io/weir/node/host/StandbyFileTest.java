// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StandbyFileTest {

    @TempDir
    Path directory;

    private StandbyFile file() {
        return new StandbyFile(directory.resolve("standby"), directory.resolve("until-reboot"));
    }

    @Test
    void the_standby_file_is_empty_so_that_it_fits_on_a_full_disk() throws IOException {
        file().set(true);

        assertThat(file().path()).isEmptyFile();
    }

    @Test
    void temporary_standby_can_be_cancelled() throws IOException {
        file().setUntilReboot();
        assertThat(file().exists()).isTrue();

        file().set(false);
        assertThat(file().exists()).isFalse();
    }
}
