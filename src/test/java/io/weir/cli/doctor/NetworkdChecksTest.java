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

class NetworkdChecksTest {

    @TempDir
    private Path root;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            configured | Address=192.0.2.8/24      | ''                       | false | Address=192.0.2.80/32
            configured | KeepConfiguration=dhcp    | ''                       | true  | KeepConfiguration=yes
            configured | KeepConfiguration=yes     | KeepConfiguration=no     | true  | KeepConfiguration=yes
            configured | ;KeepConfiguration=static | ''                       | true  | KeepConfiguration=yes
            configured | ''                        | KeepConfiguration=static | true  |
            configured | Address = 192.0.2.80/32   | ''                       | false |
            unmanaged  | ''                        | ''                       | true  |
            """)
    void doctor_reports_a_vip_that_systemd_networkd_could_remove(
            String state, String line, String dropIn, boolean isFloating, String advice) throws IOException {
        write(
                "run/systemd/netif/links/2",
                "ADMIN_STATE=" + state + "\nNETWORK_FILE=/run/systemd/network/10-eth0.network\n");
        write("run/systemd/network/10-eth0.network", "[Network]\n" + line);
        write("etc/systemd/network/10-eth0.network.d/more.conf", "[Network]\n" + dropIn);
        NetworkdChecks networkd = new NetworkdChecks(root, name -> OptionalInt.of(name.equals("eth0") ? 2 : 3));
        IpAddress vip = IpAddress.parse("192.0.2.80");

        assertThat(networkd.of(vip, "eth0", isFloating).map(Finding::text).orElse(null))
                .isEqualTo(
                        advice == null
                                ? null
                                : "systemd-networkd manages eth0 and may remove 192.0.2.80 when it restarts: write "
                                        + advice
                                        + " under [Network] in /etc/systemd/network/10-eth0.network.d/weir.conf");
        assertThat(networkd.of(IpAddress.parse("2001:db8::80"), "eth0", isFloating)
                        .isPresent())
                .as("none of these settings protects an IPv6 VIP from removal")
                .isEqualTo(state.equals("configured"));
        assertThat(networkd.of(vip, "eth1", isFloating)).isEmpty();
    }

    private void write(String name, String text) throws IOException {
        Files.createDirectories(root.resolve(name).getParent());
        Files.writeString(root.resolve(name), text);
    }
}
