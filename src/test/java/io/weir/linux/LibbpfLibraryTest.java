package io.weir.linux;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LibbpfLibraryTest {

    @Test
    void loading_libbpf_fails_if_the_bundled_library_is_missing(@TempDir Path directory) {
        String missing = directory.resolve("libbpf.so.1").toString();
        assertThatThrownBy(() -> LibbpfLibrary.load(missing))
                .isInstanceOf(KernelException.class)
                .hasMessageContainingAll(missing, "reinstall Weir");
    }
}
