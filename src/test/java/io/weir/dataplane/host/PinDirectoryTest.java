package io.weir.dataplane.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.engine.DataplaneException;
import io.weir.testing.KernelTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

@KernelTest
class PinDirectoryTest {

    private static final Path ROOT =
            Path.of("/sys/fs/bpf", "weir-modes-" + ProcessHandle.current().pid());
    private static final Path MAP_SET = ROOT.resolve("0123456789ab");
    private static final Path LINKS = ROOT.resolve("links");

    @AfterEach
    void clean() throws IOException {
        for (Path directory : List.of(MAP_SET, LINKS, ROOT)) {
            Files.deleteIfExists(directory);
        }
    }

    private static String mode(Path directory) throws IOException {
        return PosixFilePermissions.toString(Files.getPosixFilePermissions(directory));
    }

    @Test
    void the_map_directory_is_made_private_and_the_link_directory_is_made_readable() throws IOException {
        Files.createDirectories(MAP_SET);
        Files.setPosixFilePermissions(ROOT, PosixFilePermissions.fromString("rwxr-xr-x"));
        Files.setPosixFilePermissions(MAP_SET, PosixFilePermissions.fromString("rwxrwxrwx")); // as with umask 0

        new PinDirectory(ROOT).prepare();

        assertThat(List.of(mode(ROOT), mode(MAP_SET), mode(LINKS)))
                .containsExactly("rwx--x--x", "rwx------", "rwxr-xr-x");
    }

    @Test
    void directory_owned_by_another_user_is_refused() throws IOException {
        Files.createDirectories(MAP_SET);
        for (Path foreignDirectory : List.of(MAP_SET, ROOT)) {
            Files.setAttribute(foreignDirectory, "unix:uid", 65534);
            assertThatThrownBy(() -> new PinDirectory(ROOT).prepare())
                    .isInstanceOf(DataplaneException.class)
                    .hasMessageContaining(foreignDirectory + " belongs to the user nobody");
        }
    }
}
