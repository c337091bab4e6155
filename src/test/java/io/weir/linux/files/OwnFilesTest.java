package io.weir.linux.files;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.KernelTest;
import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Needs root, to change the owners of files. */
@KernelTest
class OwnFilesTest {

    private static final int NOBODY_UID = 65534;

    @TempDir
    private Path root;

    private static String mode(Path file) throws IOException {
        return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
    }

    private static void chmod(String permissions, Path file) throws IOException {
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(permissions));
    }

    @Test
    void a_new_log_file_is_group_readable_and_an_existing_log_file_keeps_its_permissions() throws IOException {
        Path log = root.resolve("logs/access.log");
        OwnFiles.open(log, OwnFiles.FOR_GROUP).channel().close();
        assertThat(mode(log)).isEqualTo("rw-r-----");
        chmod("rw-------", log);
        OwnFiles.open(log, OwnFiles.FOR_GROUP).channel().close();
        assertThat(mode(log)).isEqualTo("rw-------");
    }

    @Test
    @SuppressWarnings("restricted") // umask(2) has no Java API
    void a_new_directory_is_not_world_writable_even_if_the_umask_is_zero() throws Throwable {
        Linker linker = Linker.nativeLinker();
        MethodHandle umask = linker.downcallHandle(
                linker.defaultLookup().find("umask").orElseThrow(), FunctionDescriptor.of(JAVA_INT, JAVA_INT));
        int oldUmask = (int) umask.invokeExact(0);
        try {
            OwnFiles.open(root.resolve("new/logs/access.log"), OwnFiles.FOR_GROUP)
                    .channel()
                    .close();
        } finally {
            int _ = (int) umask.invokeExact(oldUmask);
        }
        assertThat(mode(root.resolve("new"))).isEqualTo("rwxr-xr-x");
        assertThat(mode(root.resolve("new/logs"))).isEqualTo("rwxr-xr-x");
    }

    @Test
    void a_rotated_log_keeps_its_owner_and_group_and_is_not_world_readable() throws IOException {
        Path log = Files.createFile(root.resolve("access.log"));
        chmod("rw-r--r--", log);
        Files.setAttribute(log, "unix:gid", 4);
        Files.setAttribute(log, "unix:uid", NOBODY_UID);
        OwnFiles.rotate(log, Optional.of(root.resolve("access.log.1")), OwnFiles.FOR_GROUP);
        assertThat(mode(log)).isEqualTo("rw-r-----");
        assertThat(Files.getAttribute(log, "unix:gid")).isEqualTo(4);
        assertThat(Files.getAttribute(log, "unix:uid")).isEqualTo(NOBODY_UID);
    }

    @Test
    void a_symlink_is_refused_if_an_untrusted_user_owns_it() throws IOException {
        // A symlink that root owns is accepted.
        Path victim = Files.writeString(root.resolve("victim"), "as it was");
        Path link = Files.createSymbolicLink(root.resolve("access.log"), victim);
        OwnFiles.Opened opened = OwnFiles.open(link, OwnFiles.FOR_GROUP);
        opened.channel().close();
        assertThat(opened.file()).isEqualTo(victim.toRealPath());

        Files.setAttribute(link, "unix:uid", NOBODY_UID, LinkOption.NOFOLLOW_LINKS);
        assertThatThrownBy(() -> OwnFiles.open(link, OwnFiles.FOR_GROUP)).isInstanceOf(UntrustedFileException.class);
        assertThatThrownBy(() -> OwnFiles.read(link, 100)).isInstanceOf(UntrustedFileException.class);
        assertThat(victim).hasContent("as it was");
    }

    @Test
    void replacing_a_file_never_writes_through_a_symlink_to_another_file() throws IOException {
        Path victim = Files.writeString(root.resolve("victim"), "as it was");
        Path file = Files.createSymbolicLink(root.resolve("record"), victim);
        Path temporaryFile = Files.createSymbolicLink(root.resolve("record.new"), victim);
        Files.setAttribute(temporaryFile, "unix:uid", NOBODY_UID, LinkOption.NOFOLLOW_LINKS);

        OwnFiles.replace(file, "one\ntwo\n", OwnFiles.FOR_OWNER);

        assertThat(victim).hasContent("as it was");
        assertThat(Files.isSymbolicLink(file)).isFalse();
        assertThat(OwnFiles.read(file, 8)).isEqualTo("one\ntwo\n");
        assertThat(mode(file)).isEqualTo("rw-------");
        assertThat(temporaryFile).doesNotExist();
    }

    @Test
    void new_files_get_the_same_safe_permissions_with_any_umask() throws Throwable {
        Path log = root.resolve("logs/old/access.log");
        Path runDirectory =
                OwnFiles.RUN_DIR.resolve("test-" + ProcessHandle.current().pid());
        Path ready = runDirectory.resolve("ready");
        int oldUmask = umask(0);
        try {
            OwnFiles.open(log, OwnFiles.FOR_GROUP).channel().close();
            umask(077);
            OwnFiles.replace(ready, "ready\n", OwnFiles.FOR_ALL);
            assertThat(List.of(mode(log.getParent()), mode(log), mode(runDirectory), mode(ready)))
                    .containsExactly("rwxr-xr-x", "rw-r-----", "rwxr-xr-x", "rw-r--r--");
        } finally {
            umask(oldUmask);
            Files.deleteIfExists(ready);
            Files.deleteIfExists(runDirectory);
        }
    }

    /** Sets the umask of this process, and returns the former one. */
    @SuppressWarnings("restricted")
    private static int umask(int mask) throws Throwable {
        Linker linker = Linker.nativeLinker();
        return (int) linker.downcallHandle(
                        linker.defaultLookup().find("umask").orElseThrow(),
                        FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT))
                .invokeExact(mask);
    }

    @Test
    void tightening_permissions_skips_the_files_of_other_users() throws IOException {
        Path directory = Files.createDirectory(root.resolve("records"));
        Path ownFile = Files.writeString(directory.resolve("own"), "");
        Path foreignFile = Files.writeString(directory.resolve("theirs"), "");
        for (Path path : List.of(ownFile, foreignFile)) {
            chmod("rw-rw-rw-", path);
        }
        Files.setAttribute(foreignFile, "unix:uid", NOBODY_UID);
        chmod("rwxrwxrwx", directory);
        OwnFiles.restrictAll(root);
        assertThat(List.of(mode(directory), mode(ownFile), mode(foreignFile)))
                .containsExactly("rwxr-xr-x", "rw-r--r--", "rw-rw-rw-");
        assertThat(OwnFiles.read(ownFile, 1)).isEmpty();
    }

    @Test
    void the_permissions_of_a_sticky_directory_are_not_tightened() throws IOException {
        chmod("rwxrwxrwx", root);
        OwnFiles.restrict(root);
        assertThat(mode(root)).isEqualTo("rwxr-xr-x");
        Files.setAttribute(root, "unix:mode", 01777);
        OwnFiles.restrict(root);
        assertThat(mode(root)).isEqualTo("rwxrwxrwx");
    }

    @Test
    void oversized_and_world_writable_files_are_not_read() throws IOException {
        Path file = Files.writeString(root.resolve("record"), "12345");
        assertThat(OwnFiles.read(file, 5)).isEqualTo("12345");
        assertThatThrownBy(() -> OwnFiles.read(file, 4)).hasMessageContaining("larger than any file that weir writes");
        chmod("rw-rw-rw-", file);
        assertThatThrownBy(() -> OwnFiles.read(file, 5)).hasMessageStartingWith("other users may write to ");
        assertThatThrownBy(() -> OwnFiles.read(root, 5)).hasMessageContaining("not a regular file");
        assertThatThrownBy(() -> OwnFiles.read(root.resolve("none"), 5)).isInstanceOf(NoSuchFileException.class);
    }
}
