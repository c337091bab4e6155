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

    private static final int NOBODY_UID = 65534;
    private static final int LOGIN_USER_ID = 1000;

    @TempDir
    private Path temporary;

    private Path root;

    @BeforeEach
    void resolveRoot() throws IOException {
        root = temporary.toRealPath();
    }

    private static Path chown(int uid, Path path) throws IOException {
        return Files.setAttribute(path, "unix:uid", uid, LinkOption.NOFOLLOW_LINKS);
    }

    private static Path chmod(String permissions, Path path) throws IOException {
        return Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(permissions));
    }

    @Test
    void root_owned_symlinks_are_resolved_even_if_the_file_does_not_exist_yet() throws IOException {
        Path linkTarget = Files.createDirectories(root.resolve("disk/logs"));
        Files.createSymbolicLink(root.resolve("absolute"), linkTarget);
        Files.createSymbolicLink(root.resolve("relative"), Path.of("absolute/../logs/./access.log"));

        assertThat(SafePath.resolve(root.resolve("absolute/new/file"))).isEqualTo(linkTarget.resolve("new/file"));
        assertThat(SafePath.resolve(root.resolve("relative"))).isEqualTo(linkTarget.resolve("access.log"));
        assertThat(SafePath.resolve(Path.of("/var/run/x"))).isEqualTo(Path.of("/run/x"));
        Files.createSymbolicLink(root.resolve("loop"), Path.of("loop"));
        assertThatThrownBy(() -> SafePath.resolve(root.resolve("loop"))).isInstanceOf(FileSystemLoopException.class);
    }

    @Test
    void a_symlink_or_directory_is_refused_if_an_untrusted_user_owns_it() throws IOException {
        Path directory = Files.createDirectory(root.resolve("directory"));
        Path link = Files.createSymbolicLink(root.resolve("link"), root.resolve("elsewhere"));
        for (Path foreignPath : List.of(directory, link)) {
            chown(NOBODY_UID, foreignPath);
            assertThatThrownBy(() -> SafePath.resolve(foreignPath))
                    .isInstanceOf(UntrustedFileException.class)
                    .hasMessageStartingWith(foreignPath + " belongs to the user nobody")
                    .hasMessageContaining("chown -h root " + foreignPath);
        }
        assertThatThrownBy(() -> SafePath.resolve(directory.resolve("new"))).hasMessageStartingWith(directory + " ");
    }

    @Test
    void a_world_writable_directory_is_accepted_only_if_it_is_sticky() throws IOException {
        Path worldWritable = chmod("rwxrwxrwx", Files.createDirectory(root.resolve("open")));
        assertThatThrownBy(() -> SafePath.resolve(worldWritable.resolve("file")))
                .hasMessageStartingWith("other users may write to the directory " + worldWritable)
                .hasMessageContaining("chmod go-w " + worldWritable);

        Files.setAttribute(worldWritable, "unix:mode", 01777);
        assertThat(SafePath.resolve(worldWritable.resolve("file"))).isEqualTo(worldWritable.resolve("file"));
        Path other = Files.createFile(root.resolve("other"));
        Files.createLink(worldWritable.resolve("file"), other);
        assertThatThrownBy(() -> SafePath.resolve(worldWritable.resolve("file")))
                .hasMessageContaining("has another hard link");
    }

    @Test
    void a_log_file_planted_by_another_user_is_refused() throws IOException {
        Path log = chown(NOBODY_UID, Files.createFile(root.resolve("access.log")));
        assertThat(SafePath.resolve(log)).isEqualTo(log);
        assertThatThrownBy(() -> OwnFiles.read(log, 100)).hasMessageStartingWith(log + " belongs to the user nobody");

        Files.setAttribute(root, "unix:mode", 01777);
        assertThatThrownBy(() -> SafePath.resolve(log)).hasMessageStartingWith(log + " belongs to the user nobody");
    }

    @Test
    void a_group_writable_directory_is_accepted_only_if_it_belongs_to_a_system_group() throws IOException {
        Path shared = chmod("rwxrwxr-x", Files.createDirectory(root.resolve("shared")));
        Files.setAttribute(shared, "unix:gid", 110); // a system group, like the one that owns Ubuntu's /var/log
        assertThat(SafePath.resolve(shared)).isEqualTo(shared);
        for (int gid : new int[] {100, LOGIN_USER_ID}) {
            Files.setAttribute(shared, "unix:gid", gid);
            assertThatThrownBy(() -> SafePath.resolve(shared)).isInstanceOf(UntrustedFileException.class);
        }
    }

    @Test
    void directories_of_the_user_who_invoked_sudo_are_trusted() throws IOException {
        Path home = chown(LOGIN_USER_ID, chmod("rwxrwxr-x", Files.createDirectory(root.resolve("home"))));
        Files.setAttribute(home, "unix:gid", LOGIN_USER_ID);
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
