package io.weir.node.reload;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.ConfigException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class ConfigSourceTest {

    @TempDir
    Path directory;

    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void a_fifo_as_the_config_file_is_refused_without_blocking() throws Exception {
        Path pipe = directory.resolve("weir.edn");
        new ProcessBuilder("mkfifo", pipe.toString()).inheritIO().start().waitFor();
        Path link = Files.createSymbolicLink(directory.resolve("link.edn"), pipe);

        assertThatThrownBy(() -> new ConfigSource(link, false, UnaryOperator.identity()).read())
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining(link + ": is not a regular file");
    }
}
