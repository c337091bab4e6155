// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SysctlsTest {

    private static final Path DEFAULT_ROOT = Path.of("/proc/sys/net");
    private static final String SETTING = "ipv4/conf/eth0/forwarding";

    @TempDir
    private Path hostMount;

    @Test
    void a_container_prefers_a_sysctl_directory_that_is_mounted_from_the_host() {
        assertThat(Sysctls.root(hostMount)).isEqualTo(hostMount);
        assertThat(Sysctls.root(hostMount.resolve("absent"))).isEqualTo(DEFAULT_ROOT);
    }

    /** Also checks that the suggestion is left out if the host's /proc/sys/net is already mounted. */
    @Test
    void the_error_for_a_readonly_sysctl_suggests_mounting_a_volume() {
        FileSystemException readOnly = new FileSystemException(SETTING, null, "Read-only file system");
        assertThat(Sysctls.accessError(DEFAULT_ROOT, SETTING, readOnly))
                .hasMessageContainingAll("net.ipv4.conf.eth0.forwarding", "--volume /proc/sys/net:/host/proc/sys/net");
        assertThat(Sysctls.accessError(hostMount, SETTING, readOnly)).hasMessageNotContaining("--volume");
        assertThat(Sysctls.accessError(DEFAULT_ROOT, SETTING, new AccessDeniedException(SETTING)))
                .hasMessageNotContaining("--volume");
        assertThat(Sysctls.accessError(DEFAULT_ROOT, SETTING, new NoSuchFileException(SETTING)))
                .hasMessageNotContaining("--volume");
    }
}
