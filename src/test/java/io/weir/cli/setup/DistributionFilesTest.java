// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.FakeCommandServices;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the distribution-specific files that {@code weir setup} writes. On the simulated host, systemd-networkd manages
 * the interface lo, which has index 1.
 */
class DistributionFilesTest {

    private static final String DROP_IN = "etc/systemd/network/10-netplan-lo.network.d/weir-setup.conf";

    @TempDir
    private Path root;

    @BeforeEach
    void manageLoopback() throws IOException {
        write("run/systemd/netif/links/1", "NETWORK_FILE=/run/systemd/network/10-netplan-lo.network\n");
    }

    @Test
    void setup_creates_drop_in_files_only_for_interfaces_that_networkd_manages() {
        NetworkdDropIns dropIns = new NetworkdDropIns(root.resolve("etc"));
        dropIns.add(List.of("192.0.2.80/32 dev lo", "2001:db8::80/128 dev lo", "192.0.2.81/32 dev absent"));
        assertThat(dropIns.files()).containsOnlyKeys(root.resolve(DROP_IN));
        assertThat(dropIns.files().get(root.resolve(DROP_IN)))
                .contains(
                        "[Address]\nAddress=192.0.2.80/32\n[Address]\nAddress=2001:db8::80/128\n",
                        "PreferredLifetime=0");
    }

    @Test
    void setup_prevents_networkd_from_removing_floating_addresses() throws IOException {
        write(DROP_IN, "[Address]\nAddress=192.0.2.80/32\n");
        NetworkdDropIns dropIns = new NetworkdDropIns(root.resolve("etc"));
        dropIns.keepAddressesOf("interface lo\n192.0.2.80/32 dev lo");
        assertThat(dropIns.files().get(root.resolve(DROP_IN)))
                .containsOnlyOnce("KeepConfiguration=yes")
                .doesNotContain("Address=");
    }

    @Test
    void setup_ignores_commented_out_interfaces_in_keepalived_conf() {
        NetworkdDropIns dropIns = new NetworkdDropIns(root.resolve("etc"));
        dropIns.keepAddressesOf("""
                vrrp_instance clients {
                    # interface lo
                    interface absent
                    virtual_ipaddress {
                        192.0.2.80/32 ! dev lo
                    }
                }
                """);
        assertThat(dropIns.files()).isEqualTo(Map.of());
        dropIns.keepAddressesOf("192.0.2.80/32 dev lo # a comment after the name");
        assertThat(dropIns.files()).containsOnlyKeys(root.resolve(DROP_IN));
    }

    @Test
    void setup_configures_networkd_only_if_it_is_running() throws IOException {
        NetworkdDropIns dropIns = new NetworkdDropIns(root.resolve("etc"));
        dropIns.keepRoutes();
        assertThat(dropIns.files()).isEqualTo(Map.of());
        write("run/systemd/netif/state", "");
        dropIns.keepRoutes();
        assertThat(dropIns.files().get(root.resolve("etc/systemd/networkd.conf.d/weir-setup.conf")))
                .contains("ManageForeignRoutes=no");
    }

    @Test
    void undoing_a_setup_removes_the_networkd_files_that_it_created() throws IOException {
        // Simulate an earlier setup that replaced bird.conf and created two networkd files.
        write("etc/bird.conf", "");
        write("etc/bird.conf.old", "");
        write("etc/weir/setup-record", """
                weir-setup 1
                replaced bird.conf bird.conf.old
                created systemd/networkd.conf.d/weir-setup.conf
                created systemd/network/10-netplan-lo.network.d/weir-setup.conf
                """);
        assertThat(SetupHost.birdFile(root.resolve("etc"))).isEqualTo(root.resolve("etc/bird.conf"));
        assertThat(new SetupUndo(root.resolve("etc"), new FakeCommandServices()).plan())
                .contains("  systemctl stop bird", "  remove " + root.resolve(DROP_IN), "  systemctl start bird");
    }

    private void write(String name, String text) throws IOException {
        Files.createDirectories(root.resolve(name).getParent());
        Files.writeString(root.resolve(name), text);
    }
}
