// SPDX-License-Identifier: Apache-2.0
package io.weir.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeepalivedFileTest {

    @ParameterizedTest
    @ValueSource(
            strings = {"authentication {\n auth_pass it's }", "notify '/bin/echo }'", "include", "include missing.conf"
            })
    void the_vips_are_found_even_if_the_keepalived_file_has_unusual_lines(String line, @TempDir Path directory)
            throws IOException {
        Path file = Files.writeString(directory.resolve("keepalived.conf"), """
                vrrp_instance web {
                    %s
                    virtual_ipaddress {
                        192.0.2.80
                    }
                }
                """.formatted(line));

        assertThat(new KeepalivedFile(file).instances()).isEqualTo(Map.of(IpAddress.parse("192.0.2.80"), "web"));
    }
}
