// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class ConfigFrameTest {

    private static final byte[] WITHOUT_ROLES = "\0\0\0\6serves\0\0\0\2ab\0\0\0\4true".getBytes(StandardCharsets.UTF_8);

    @Test
    void a_frame_is_readable_with_or_without_vrrp_roles() {
        // The list of VRRP roles is the last field of the frame. It is optional, because older versions do not send it.
        ConfigFrame frame = new ConfigFrame.ConfigHash("ab", true, List.of("backup", "master"));

        assertThat(frame.bytes()).startsWith(WITHOUT_ROLES);
        assertThat(ConfigFrame.read(frame.bytes())).contains(frame);
        assertThat(ConfigFrame.read(WITHOUT_ROLES)).contains(new ConfigFrame.ConfigHash("ab", true, List.of()));
    }
}
