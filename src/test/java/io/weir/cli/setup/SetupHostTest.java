package io.weir.cli.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.weir.cli.CommandFailure;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

class SetupHostTest {

    @TempDir
    private Path etc;

    @Test
    void every_replaced_file_gets_a_backup() throws IOException {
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
    void the_backup_of_an_overwritten_file_has_its_original_bytes_and_permissions() throws IOException {
        byte[] latin1Bytes = "# für auth_pass".getBytes(StandardCharsets.ISO_8859_1);
        Path file = Files.write(etc.resolve("keepalived.conf"), latin1Bytes);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        SetupHost.writeShared(file, "new");
        Path backup = etc.resolve("keepalived.conf.old");
        assertThat(backup).hasBinaryContent(latin1Bytes);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(backup)))
                .isEqualTo("rw-------");
    }

    @Test
    @Tag("lab") // needs root and the user "bird", which Debian's BIRD package creates
    void bird_configuration_files_are_written_without_following_symlinks() throws IOException {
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

        Path foreignDirectory = Files.setOwner(Files.createDirectory(etc.resolve("weir")), bird);
        assertThatThrownBy(() -> SetupHost.writeShared(foreignDirectory.resolve("weir.edn"), "new"))
                .hasMessageContaining("belongs to the user bird");
    }

    @Test
    @Tag("lab") // only root can send address probes
    void a_failed_address_probe_is_logged_as_a_warning() {
        Logger logger = (Logger) LoggerFactory.getLogger(SetupHost.class);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        logger.addAppender(log);
        try {
            assertThat(new SetupHost().answersArpOrNdp(IpAddress.parse("192.0.2.7"), "unplugged0"))
                    .isFalse();
        } finally {
            logger.detachAppender(log);
        }
        assertThat(log.list)
                .singleElement()
                .asString()
                .startsWith("[WARN] cannot check whether another host on unplugged0 has 192.0.2.7");
    }

    @Test
    void a_write_error_names_the_file() throws IOException {
        Path file = Files.writeString(etc.resolve("etc"), "no directory").resolve("weir.edn");
        assertThatThrownBy(() -> SetupHost.writeShared(file, "new"))
                .isInstanceOf(CommandFailure.class)
                .hasMessageContaining("cannot write " + file);
    }
}
