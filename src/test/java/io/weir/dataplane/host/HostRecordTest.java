package io.weir.dataplane.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.engine.DataplaneException;
import io.weir.testing.KernelTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the file in which Weir records its changes to the host, such as sysctls. {@code weir detach} reads the file and
 * reverts the changes. It runs as root, so it must never act on an invalid entry.
 */
@KernelTest
class HostRecordTest {

    private static final String NAME = "weir-record-" + ProcessHandle.current().pid();
    private static final Path PIN_PATH = Path.of("/sys/fs/bpf", NAME);
    private static final Path FILE = Path.of("/run/weir/data-paths", "sys%2ffs%2fbpf%2f" + NAME);

    @TempDir
    private Path directory;

    @AfterEach
    void clean() throws IOException {
        Files.deleteIfExists(FILE);
    }

    private static HostRecord record(String... lines) throws IOException {
        Files.createDirectories(FILE.getParent());
        Files.write(FILE, List.of(lines));
        return new HostRecord(PIN_PATH);
    }

    @ParameterizedTest
    @CsvSource({
        "ipv4/conf/eth0/forwarding, 0, true",
        "ipv6/conf/all/forwarding, 1, true",
        "ipv4/conf/eth0.100/route_localnet, 0, true",
        "ipv4/conf/lo/accept_local, 0, true",
        "ipv4/conf/eth0/forwarding, 0x1, false",
        "ipv4/conf/eth0/forwarding, '', false",
        "ipv4/conf/../forwarding, 0, false",
        "ipv4/conf/./forwarding, 0, false",
        "ipv4/conf/eth0/../../ip_forward, 0, false",
        "ipv4/conf/all/rp_filter, 0, false",
        "../kernel/core_pattern, 1, false",
        "/etc/passwd, 0, false"
    })
    void a_saved_sysctl_is_loaded_only_if_it_has_a_supported_name_and_a_valid_value(
            String setting, String value, boolean isAccepted) throws IOException {
        assertThat(record("sysctl\t" + setting + "\t" + value).has(Sysctls.KIND, setting))
                .isEqualTo(isAccepted);
    }

    @Test
    void restore_does_not_write_outside_the_sysctl_directory() throws IOException {
        Path victim = Files.writeString(directory.resolve("victim"), "as it was");
        new Sysctls(record("sysctl\t../../.." + victim + "\t0"), _ -> {}).restore();
        assertThat(victim).hasContent("as it was");
    }

    @Test
    void interface_entries_with_an_invalid_name_or_value_are_ignored() throws IOException {
        HostRecord record =
                record("waiting-line\teth0\t", "interface\teth0\tsecond", "clsact\ta/b\t", "interface\teth1\t7");
        assertThat(record.entries(DelayInterfaces.KIND)).isEmpty();
        assertThat(record.entries(HostRecord.CLSACT)).isEmpty();
        assertThat(record.entries(OwnedInterfaces.KIND))
                .containsExactly(new HostRecord.Entry(OwnedInterfaces.KIND, "eth1", "7"));
    }

    @Test
    void a_file_owned_by_another_user_is_rejected() throws IOException {
        Files.createDirectories(FILE.getParent());
        Files.writeString(FILE, "sysctl\tipv4/conf/lo/forwarding\t0\n");
        Files.setAttribute(FILE, "unix:uid", 65534, LinkOption.NOFOLLOW_LINKS);
        assertThatThrownBy(() -> new HostRecord(PIN_PATH))
                .isInstanceOf(DataplaneException.class)
                .hasMessageContaining(FILE + " belongs to the user nobody");
    }
}
