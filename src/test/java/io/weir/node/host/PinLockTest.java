package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.KernelTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

@KernelTest
class PinLockTest {

    private static final Path PIN_PATH =
            Path.of("/sys/fs/bpf", "weir-lock-" + ProcessHandle.current().pid());

    @AfterEach
    void clean() throws IOException {
        Files.deleteIfExists(PIN_PATH);
    }

    @Test
    void a_bpffs_pin_path_is_refused_if_it_is_a_symlink_owned_by_another_user() throws IOException {
        Files.createSymbolicLink(PIN_PATH, Path.of("/sys/fs/bpf"));
        PinLock.acquire(PIN_PATH).close();

        Files.setAttribute(PIN_PATH, "unix:uid", 65534, LinkOption.NOFOLLOW_LINKS);

        assertThatThrownBy(() -> PinLock.acquire(PIN_PATH))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageStartingWith(
                        "cannot use the pin path " + PIN_PATH + ": " + PIN_PATH + " belongs to the user nobody");
    }

    @Test
    void acquiring_the_lock_tightens_the_permissions_of_a_world_writable_pin_path() throws IOException {
        Files.createDirectory(PIN_PATH);
        Files.setPosixFilePermissions(PIN_PATH, PosixFilePermissions.fromString("rwxrwxrwx"));
        PinLock.acquire(PIN_PATH).close();
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(PIN_PATH)))
                .isEqualTo("rwxr-xr-x");
    }
}
