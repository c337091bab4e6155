package io.weir.linux.files;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.KernelTest;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@link LockFile}. The tests need root, because they run processes as another user. */
@KernelTest
class LockFileTest {

    /**
     * A Perl script that locks one byte of a file, and prints whether it succeeded. The script holds the lock until
     * stdin is closed.
     */
    private static final String LOCK_SCRIPT = """
            use Fcntl; $| = 1;
            my ($file, $mode, $byte) = @ARGV;
            sysopen(my $f, $file, $mode eq "read" ? O_RDONLY : O_RDWR) or die;
            my $lock = pack("s s x4 q q i x4", $mode eq "read" ? F_RDLCK : F_WRLCK, 0, $byte, 1, 0);
            print fcntl($f, F_SETLK, $lock) ? "locked\\n" : "refused\\n";
            <STDIN>;
            """;

    @TempDir
    private Path directory;

    private final List<Process> lockers = new ArrayList<>();
    private Path legacyFile;
    private LockFile file;

    @BeforeEach
    void createLegacyLockFile() throws IOException {
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
        legacyFile = Files.createFile(directory.resolve("lock"));
        Files.setPosixFilePermissions(legacyFile, PosixFilePermissions.fromString("rw-r--r--"));
        file = new LockFile(directory.resolve("pins.lock"), legacyFile);
    }

    @AfterEach
    void killLockers() {
        lockers.forEach(Process::destroyForcibly);
    }

    /** Runs the Perl script {@code LOCK_SCRIPT} as the given user, and returns its first line of output. */
    private String lockAs(String uid, Path path, String mode, int position) throws IOException {
        Process process = new ProcessBuilder(
                        "setpriv",
                        "--reuid=" + uid,
                        "--regid=" + uid,
                        "--clear-groups",
                        "perl",
                        "-e",
                        LOCK_SCRIPT,
                        path.toString(),
                        mode,
                        String.valueOf(position))
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        lockers.add(process);
        BufferedReader output = process.inputReader(StandardCharsets.US_ASCII);
        return String.valueOf(output.readLine());
    }

    @Test
    void another_user_cannot_block_weir_by_read_locking_the_legacy_lock_file() throws IOException {
        assertThat(lockAs("65534", legacyFile, "read", 7)).isEqualTo("locked");
        try (LockFile.HeldLock _ = file.tryLock(7).orElseThrow()) {
            assertThat(file.holder(7)).contains(ProcessHandle.current().pid());
            assertThat(lockAs("65534", legacyFile, "read", 7))
                    .as("another user can no longer open the legacy file")
                    .isEqualTo("null");
            assertThat(lockAs("65534", directory.resolve("pins.lock"), "read", 7))
                    .isEqualTo("null");
        }
        assertThat(file.holder(7)).as("another user's read lock is ignored").isEmpty();
    }

    @Test
    void file_locks_are_mutually_exclusive_between_old_and_new_weir_versions() throws IOException {
        // Simulate an old Weir version: start a process that takes a write lock on the legacy lock file.
        assertThat(lockAs("0", legacyFile, "write", 7)).isEqualTo("locked");
        assertThat(file.tryLock(7)).isEmpty();
        assertThat(file.holder(7)).isEqualTo(Optional.of(lockers.getFirst().pid()));
        try (LockFile.HeldLock _ = file.tryLock(8).orElseThrow()) {
            assertThat(lockAs("0", legacyFile, "write", 8)).isEqualTo("refused");
            assertThat(lockAs("0", legacyFile, "write", 9)).isEqualTo("locked");
        }
        assertThat(lockAs("0", legacyFile, "write", 8)).isEqualTo("locked");
    }

    @Test
    void locking_fails_if_another_process_has_locked_the_same_byte() throws IOException {
        file.tryLock(1).orElseThrow().close();
        assertThat(lockAs("0", directory.resolve("pins.lock"), "write", 7)).isEqualTo("locked");
        assertThat(file.tryLock(7)).isEmpty();
    }
}
