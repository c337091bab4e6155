package io.weir.linux;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LibbpfLibraryTest {

    @Test
    void a_missing_bundled_libbpf_is_an_error_with_no_fallback(@TempDir Path directory) {
        String missing = directory.resolve("libbpf.so.1").toString();
        assertThatThrownBy(() -> LibbpfLibrary.load(missing))
                .isInstanceOf(KernelException.class)
                .hasMessageContainingAll(missing, "reinstall Weir");
    }
}
