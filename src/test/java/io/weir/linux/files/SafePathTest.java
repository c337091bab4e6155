package io.weir.linux.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.KernelTest;
import java.io.IOException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Needs root, to change the owners of files. */
@KernelTest
class SafePathTest {

    private static final int STRANGER = 65534;
    private static final int PEOPLE = 1000;

    @TempDir
    private Path temporary;

    private Path root;

    @BeforeEach
    void withoutLinks() throws IOException {
        root = temporary.toRealPath();
    }

    private static Path to(int user, Path path) throws IOException {
        return Files.setAttribute(path, "unix:uid", user, LinkOption.NOFOLLOW_LINKS);
    }

    private static Path mode(String permissions, Path path) throws IOException {
        return Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(permissions));
    }

    @Test
    void root_owned_symlinks_are_resolved_even_if_the_file_does_not_exist_yet() throws IOException {
        Path moved = Files.createDirectories(root.resolve("disk/logs"));
        Files.createSymbolicLink(root.resolve("absolute"), moved);
        Files.createSymbolicLink(root.resolve("relative"), Path.of("absolute/../logs/./access.log"));

        assertThat(SafePath.resolve(root.resolve("absolute/new/file"))).isEqualTo(moved.resolve("new/file"));
        assertThat(SafePath.resolve(root.resolve("relative"))).isEqualTo(moved.resolve("access.log"));
        assertThat(SafePath.resolve(Path.of("/var/run/x"))).isEqualTo(Path.of("/run/x"));
        Files.createSymbolicLink(root.resolve("loop"), Path.of("loop"));
        assertThatThrownBy(() -> SafePath.resolve(root.resolve("loop"))).isInstanceOf(FileSystemLoopException.class);
    }

    @Test
    void a_symlink_or_directory_is_refused_if_an_untrusted_user_owns_it() throws IOException {
        Path directory = Files.createDirectory(root.resolve("directory"));
        Path link = Files.createSymbolicLink(root.resolve("link"), root.resolve("elsewhere"));
        for (Path theirs : List.of(directory, link)) {
            to(STRANGER, theirs);
            assertThatThrownBy(() -> SafePath.resolve(theirs))
                    .isInstanceOf(UntrustedFileException.class)
                    .hasMessageStartingWith(theirs + " belongs to the user nobody")
                    .hasMessageContaining("chown -h root " + theirs);
        }
        assertThatThrownBy(() -> SafePath.resolve(directory.resolve("new"))).hasMessageStartingWith(directory + " ");
    }

    @Test
    void a_world_writable_directory_is_accepted_only_if_it_is_sticky() throws IOException {
        Path open = mode("rwxrwxrwx", Files.createDirectory(root.resolve("open")));
        assertThatThrownBy(() -> SafePath.resolve(open.resolve("file")))
                .hasMessageStartingWith("other users may write to the directory " + open)
                .hasMessageContaining("chmod go-w " + open);

        Files.setAttribute(open, "unix:mode", 01777);
        assertThat(SafePath.resolve(open.resolve("file"))).isEqualTo(open.resolve("file"));
        Path other = Files.createFile(root.resolve("other"));
        Files.createLink(open.resolve("file"), other);
        assertThatThrownBy(() -> SafePath.resolve(open.resolve("file"))).hasMessageContaining("has another hard link");
    }

    @Test
    void a_log_file_in_a_world_writable_directory_is_refused_if_another_user_owns_it() throws IOException {
        Path log = to(STRANGER, Files.createFile(root.resolve("access.log")));
        assertThat(SafePath.resolve(log)).isEqualTo(log);
        assertThatThrownBy(() -> OwnFiles.read(log, 100)).hasMessageStartingWith(log + " belongs to the user nobody");

        Files.setAttribute(root, "unix:mode", 01777);
        assertThatThrownBy(() -> SafePath.resolve(log)).hasMessageStartingWith(log + " belongs to the user nobody");
    }

    @Test
    void a_group_writable_directory_is_accepted_only_if_it_belongs_to_a_system_group() throws IOException {
        Path shared = mode("rwxrwxr-x", Files.createDirectory(root.resolve("shared")));
        Files.setAttribute(shared, "unix:gid", 110); // a system group, like the one that owns Ubuntu's /var/log
        assertThat(SafePath.resolve(shared)).isEqualTo(shared);
        for (int people : new int[] {100, PEOPLE}) {
            Files.setAttribute(shared, "unix:gid", people);
            assertThatThrownBy(() -> SafePath.resolve(shared)).isInstanceOf(UntrustedFileException.class);
        }
    }

    @Test
    void directories_of_the_user_who_invoked_sudo_are_trusted() throws IOException {
        Path home = to(PEOPLE, mode("rwxrwxr-x", Files.createDirectory(root.resolve("home"))));
        Files.setAttribute(home, "unix:gid", PEOPLE);
        List<String> asRoot = List.of("Uid:\t0\t0\t0\t0", "Gid:\t0\t0\t0\t0");
        Map<String, String> sudo = Map.of("SUDO_UID", "1000", "SUDO_GID", "1000");

        assertThat(SafePath.resolve(home, Trust.of(asRoot, sudo))).isEqualTo(home);
        assertThatThrownBy(() -> SafePath.resolve(home, Trust.of(asRoot, Map.of())))
                .isInstanceOf(UntrustedFileException.class);
        List<String> asService = List.of("Uid:\t999\t999\t999\t999", "Gid:\t999\t999\t999\t999");
        assertThatThrownBy(() -> SafePath.resolve(home, Trust.of(asService, sudo)))
                .isInstanceOf(UntrustedFileException.class);
    }
}
