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

    private static final Path PINS =
            Path.of("/sys/fs/bpf", "weir-lock-" + ProcessHandle.current().pid());

    @AfterEach
    void clean() throws IOException {
        Files.deleteIfExists(PINS);
    }

    @Test
    void a_bpffs_pin_path_is_refused_if_it_is_a_symlink_owned_by_another_user() throws IOException {
        Files.createSymbolicLink(PINS, Path.of("/sys/fs/bpf"));
        PinLock.acquire(PINS).close();

        Files.setAttribute(PINS, "unix:uid", 65534, LinkOption.NOFOLLOW_LINKS);

        assertThatThrownBy(() -> PinLock.acquire(PINS))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageStartingWith(
                        "cannot use the pin path " + PINS + ": " + PINS + " belongs to the user nobody");
    }

    @Test
    void acquiring_the_lock_tightens_the_permissions_of_a_world_writable_pin_path() throws IOException {
        Files.createDirectory(PINS);
        Files.setPosixFilePermissions(PINS, PosixFilePermissions.fromString("rwxrwxrwx"));
        PinLock.acquire(PINS).close();
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(PINS)))
                .isEqualTo("rwxr-xr-x");
    }
}
