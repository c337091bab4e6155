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

    private static final Path OWN = Path.of("/proc/sys/net");
    private static final String SETTING = "ipv4/conf/eth0/forwarding";

    @TempDir
    private Path mounted;

    @Test
    void the_hosts_settings_are_used_if_a_container_has_mounted_them() {
        assertThat(Sysctls.root(mounted)).isEqualTo(mounted);
        assertThat(Sysctls.root(mounted.resolve("absent"))).isEqualTo(OWN);
    }

    @Test
    void the_mount_is_advised_only_if_it_is_missing_and_the_setting_may_be_read_only() {
        FileSystemException readOnly = new FileSystemException(SETTING, null, "Read-only file system");
        assertThat(Sysctls.refused(OWN, SETTING, readOnly))
                .hasMessageContainingAll("net.ipv4.conf.eth0.forwarding", "--volume /proc/sys/net:/host/proc/sys/net");
        assertThat(Sysctls.refused(mounted, SETTING, readOnly)).hasMessageNotContaining("--volume");
        assertThat(Sysctls.refused(OWN, SETTING, new AccessDeniedException(SETTING)))
                .hasMessageNotContaining("--volume");
        assertThat(Sysctls.refused(OWN, SETTING, new NoSuchFileException(SETTING)))
                .hasMessageNotContaining("--volume");
    }
}
