// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import io.weir.node.host.Finding;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalInt;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NetworkManagerChecksTest {

    @TempDir
    private Path root;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            true  | 192.0.2.8/24                | 192.0.2.81 | true  | true
            true  | 192.0.2.8/24                | 192.0.2.80 | false | true
            true  | 192.0.2.8/24                | 192.0.2.80 | true  | false
            true  | 192.0.2.8/24, 192.0.2.80/32 | 192.0.2.81 | true  | false
            false | 192.0.2.8/24                | 192.0.2.81 | true  | false
            """)
    void doctor_warns_if_network_manager_would_remove_a_vip_permanently(
            boolean isManaged, String profileAddresses, String listedAddress, boolean hasScript, boolean isReported)
            throws IOException {
        write("run/NetworkManager/devices/2", "[device]\nmanaged=" + isManaged + "\nconnection-uuid=1234\n");
        write("etc/weir/addresses", "address replace " + listedAddress + "/32 dev eth0\n");
        if (hasScript) {
            write("usr/lib/NetworkManager/dispatcher.d/50-weir", "");
        }
        NetworkManagerChecks checks = new NetworkManagerChecks(root, _ -> OptionalInt.of(2), _ -> profileAddresses);

        assertThat(checks.of(IpAddress.parse("192.0.2.80"), "eth0")
                        .map(Finding::text)
                        .orElse(null))
                .isEqualTo(
                        isReported
                                ? "NetworkManager manages eth0 and removes 192.0.2.80 when it reapplies the profile:"
                                        + " nmcli connection modify 1234 +ipv4.addresses 192.0.2.80/32"
                                : null);
    }

    private void write(String name, String text) throws IOException {
        Files.createDirectories(root.resolve(name).getParent());
        Files.writeString(root.resolve(name), text);
    }
}
