// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the files of {@code weir setup} that depend on the distribution. networkd manages lo, which has index 1. */
class DistributionFilesTest {

    private static final String DROP_IN = "etc/systemd/network/10-netplan-lo.network.d/weir-setup.conf";

    @TempDir
    private Path root;

    @BeforeEach
    void manageLoopback() throws IOException {
        write("run/systemd/netif/links/1", "NETWORK_FILE=/run/systemd/network/10-netplan-lo.network\n");
    }

    @Test
    void networkd_gets_the_addresses_of_a_single_node_on_the_interfaces_that_it_manages() {
        NetworkdDropIns dropIns = new NetworkdDropIns(root.resolve("etc"));
        dropIns.add(List.of("192.0.2.80/32 dev lo", "2001:db8::80/128 dev lo", "192.0.2.81/32 dev absent"));
        assertThat(dropIns.files()).containsOnlyKeys(root.resolve(DROP_IN));
        assertThat(dropIns.files().get(root.resolve(DROP_IN)))
                .contains(
                        "[Address]\nAddress=192.0.2.80/32\n[Address]\nAddress=2001:db8::80/128\n",
                        "PreferredLifetime=0");
    }

    @Test
    void in_a_pair_networkd_keeps_addresses_but_no_longer_adds_those_of_an_earlier_setup() throws IOException {
        write(DROP_IN, "[Address]\nAddress=192.0.2.80/32\n");
        NetworkdDropIns dropIns = new NetworkdDropIns(root.resolve("etc"));
        dropIns.keepAddressesOf("interface lo\n192.0.2.80/32 dev lo");
        assertThat(dropIns.files().get(root.resolve(DROP_IN)))
                .containsOnlyOnce("KeepConfiguration=yes")
                .doesNotContain("Address=");
    }

    @Test
    void routes_are_protected_only_on_a_host_that_runs_networkd() throws IOException {
        NetworkdDropIns dropIns = new NetworkdDropIns(root.resolve("etc"));
        dropIns.keepRoutes();
        assertThat(dropIns.files()).isEqualTo(Map.of());
        write("run/systemd/netif/state", "");
        dropIns.keepRoutes();
        assertThat(dropIns.files().get(root.resolve("etc/systemd/networkd.conf.d/weir-setup.conf")))
                .contains("ManageForeignRoutes=no");
    }

    @Test
    void undo_handles_drop_ins_and_a_bird_file_directly_in_etc() throws IOException {
        write("etc/bird.conf", "");
        write("etc/bird.conf.old", "");
        write("etc/weir/setup-record", """
                weir-setup 1
                replaced bird.conf bird.conf.old
                created systemd/networkd.conf.d/weir-setup.conf
                created systemd/network/10-netplan-lo.network.d/weir-setup.conf
                """);
        assertThat(SetupHost.birdFile(root.resolve("etc"))).isEqualTo(root.resolve("etc/bird.conf"));
        assertThat(new SetupUndo(root.resolve("etc")).plan())
                .contains("  systemctl stop bird", "  remove " + root.resolve(DROP_IN), "  systemctl start bird");
    }

    private void write(String name, String text) throws IOException {
        Files.createDirectories(root.resolve(name).getParent());
        Files.writeString(root.resolve(name), text);
    }
}
