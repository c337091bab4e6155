package io.weir.linux.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class FileAccessTest {

    @TempDir
    private Path directory;

    private Path folder;
    private Path file;

    @BeforeEach
    void createFile() throws IOException {
        chmod(directory, "rwxr-xr-x");
        folder = Files.createDirectory(directory.resolve("folder"));
        file = Files.writeString(folder.resolve("file"), "");
    }

    private static void chmod(Path path, String mode) throws IOException {
        Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
    }

    @ParameterizedTest
    @CsvSource({
        "rwxr-xr-x, rw-r--r--, true, ''",
        "rwxr-xr-x, rw-rw----, false, ''",
        "rwxr-xr-x, rw-rw-rw-, true, file",
        "rwxr-xr-x, rw-----w-, false, file",
        "rwxr-x---, rw-rw-rw-, false, ''",
        "rwxr-xr--, rw-rw-rw-, false, ''",
        "rwxrwxrwx, rw-------, false, folder",
        "rwxrwx-wx, rw-r--r--, true, folder",
        "rwxrwxrw-, rw-r--r--, false, ''",
    })
    void access_depends_on_the_modes_of_the_file_and_its_directory(
            String folderMode, String fileMode, boolean isReadable, String writablePath) throws IOException {
        chmod(folder, folderMode);
        chmod(file, fileMode);
        Optional<Path> expected = Optional.of(writablePath)
                .filter(name -> !name.isEmpty())
                .map(name -> (name.equals("file") ? file : folder).toAbsolutePath());
        assertThat(FileAccess.of(file)).isEqualTo(new FileAccess(isReadable, expected));
    }

    @Test
    void other_users_cannot_replace_a_file_in_a_sticky_directory() throws Exception {
        chmod(folder, "rwxrwxrwx");
        Files.setAttribute(folder, "unix:mode", 041777);
        chmod(file, "rw-------");
        assertThat(FileAccess.of(file)).isEqualTo(FileAccess.NONE);
    }

    @Test
    void the_permission_check_covers_both_the_target_and_the_parent_directory_of_a_symlink() throws IOException {
        chmod(folder, "rwxr-xr-x");
        chmod(file, "rw-r--r--");
        Path linkDirectory = Files.createDirectory(directory.resolve("open"));
        Path link = Files.createSymbolicLink(linkDirectory.resolve("link"), file);
        chmod(linkDirectory, "rwxr-xr-x");
        assertThat(FileAccess.of(link)).isEqualTo(new FileAccess(true, Optional.empty()));
        chmod(linkDirectory, "rwxrwxrwx");
        assertThat(FileAccess.of(link)).isEqualTo(new FileAccess(true, Optional.of(linkDirectory.toAbsolutePath())));
    }

    @Test
    void directories_and_missing_files_count_as_inaccessible_to_other_users() {
        assertThat(FileAccess.of(folder)).isEqualTo(FileAccess.NONE);
        assertThat(FileAccess.of(folder.resolve("missing"))).isEqualTo(FileAccess.NONE);
    }
}
