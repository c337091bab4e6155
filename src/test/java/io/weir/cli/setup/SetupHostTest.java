package io.weir.cli.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cli.CommandFailure;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SetupHostTest {

    @TempDir
    private Path etc;

    @Test
    void every_file_of_the_operator_is_kept() throws IOException {
        Path file = Files.writeString(etc.resolve("weir.edn"), "by hand");
        SetupHost.writeShared(file, "first");
        SetupHost.writeShared(file, "second");
        SetupHost.writeShared(file, "third");
        assertThat(file).hasContent("third");
        assertThat(etc.resolve("weir.edn.old")).hasContent("by hand");
        assertThat(etc.resolve("weir.edn.old.2")).hasContent("first");
        assertThat(etc.resolve("weir.edn.old.3")).hasContent("second");
    }

    @Test
    void a_kept_file_is_the_same_to_the_byte_and_as_secret() throws IOException {
        byte[] latin = "# für auth_pass".getBytes(StandardCharsets.ISO_8859_1);
        Path file = Files.write(etc.resolve("keepalived.conf"), latin);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        SetupHost.writeShared(file, "new");
        Path old = etc.resolve("keepalived.conf.old");
        assertThat(old).hasBinaryContent(latin);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(old)))
                .isEqualTo("rw-------");
    }

    @Test
    void a_place_that_cannot_be_written_is_named() throws IOException {
        Path file = Files.writeString(etc.resolve("etc"), "no directory").resolve("weir.edn");
        assertThatThrownBy(() -> SetupHost.writeShared(file, "new"))
                .isInstanceOf(CommandFailure.class)
                .hasMessageContaining("cannot write " + file);
    }
}
