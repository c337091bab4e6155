package io.weir.cli.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cli.CommandFailure;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import org.junit.jupiter.api.Tag;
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
    @Tag("lab") // it takes root, and the user that Debian's package of BIRD makes
    void the_directory_of_birds_user_is_written_to_and_its_links_lead_nowhere() throws IOException {
        UserPrincipal bird = etc.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName("bird");
        Path secret = Files.writeString(etc.resolve("shadow"), "secret");
        Path file =
                Files.setOwner(Files.createDirectory(etc.resolve("bird")), bird).resolve("bird.conf");
        Files.createSymbolicLink(file, secret);
        SetupHost.writeShared(file, "first");
        SetupHost.writeShared(file, "second");

        assertThat(file).hasContent("second");
        assertThat(file.resolveSibling("bird.conf.old")).isSymbolicLink();
        assertThat(file.resolveSibling("bird.conf.old.2")).hasContent("first");
        assertThat(secret).hasContent("secret");
        assertThat(etc.toFile().list()).containsOnly("bird", "shadow");

        Path other = Files.setOwner(Files.createDirectory(etc.resolve("weir")), bird);
        assertThatThrownBy(() -> SetupHost.writeShared(other.resolve("weir.edn"), "new"))
                .hasMessageContaining("belongs to the user bird");
    }

    @Test
    void a_place_that_cannot_be_written_is_named() throws IOException {
        Path file = Files.writeString(etc.resolve("etc"), "no directory").resolve("weir.edn");
        assertThatThrownBy(() -> SetupHost.writeShared(file, "new"))
                .isInstanceOf(CommandFailure.class)
                .hasMessageContaining("cannot write " + file);
    }
}
