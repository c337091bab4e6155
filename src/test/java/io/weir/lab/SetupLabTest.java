// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how {@code weir setup} finds out that a source address is in use. */
@LabTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SetupLabTest {

    private final Lab lab = new Lab();
    private Host lb;
    private Host peer;
    private String fromOption;

    @BeforeAll
    void start() {
        lb = lab.host("lb");
        peer = lab.host("peer");
        lab.link(lb, "eth0", peer, "eth0");
        lab.link(lb, "eth1", peer, "eth1");
        lb.address("eth0", "192.0.2.251/24");
        lb.address("eth1", "10.0.0.251/24", "2001:db8::251/64");
        peer.address("eth0", "192.0.2.252/24");
        peer.address("eth1", "10.0.0.252/24", "2001:db8::252/64");
        lb.run("mkdir " + lab.file("keepalived"));
        lab.write(
                "keepalived/keepalived.conf",
                "vrrp_instance one {\ninterface eth0\nvirtual_ipaddress {\n192.0.2.80\n}\n}\n");
        Path haproxy = lab.write("haproxy.cfg", "listen web\nmode tcp\nbind 192.0.2.80:80\nserver a 10.0.0.21:80\n");
        fromOption = "--from " + haproxy;
    }

    @AfterAll
    void close() {
        lab.close();
    }

    /** The conflicting address is on eth1, but keepalived.conf mentions only eth0. */
    @ParameterizedTest
    @ValueSource(strings = {"10.0.0.252", "2001:db8::252"})
    void haproxy_import_fails_if_another_host_has_the_nat_source_address(String source) {
        Program.Exit exit = setup(fromOption, source);
        assertThat(exit.status()).isEqualTo(2);
        assertThat(exit.errors()).anyMatch(line -> line.contains("another host already has " + source));
    }

    /** Listening on the cluster port, 7946, makes the peer host look like a Weir node. */
    @Test
    void setup_succeeds_with_a_warning_if_the_peer_already_holds_the_nat_source_address() throws IOException {
        try (ServerSocket _ = peer.in(() -> new ServerSocket(7946))) {
            Program.Exit exit = setup(fromOption, "10.0.0.252");
            assertThat(exit.status()).isZero();
            assertThat(exit.output()).anyMatch(line -> line.startsWith("warning: another host already has"));
        }
    }

    @Test
    void setup_accepts_a_source_address_that_the_peer_has_just_released() {
        peer.address("eth1", "10.0.0.90/32");
        assertThat(setup(fromOption, "10.0.0.90").status()).isEqualTo(2);
        peer.ip("address delete 10.0.0.90/32 dev eth1");
        Program.Exit exit = setup(fromOption, "10.0.0.90");
        assertThat(exit.status()).as(exit.toString()).isZero();
        assertThat(exit.output()).noneMatch(line -> line.contains("another host"));
    }

    @Test
    void a_fresh_setup_warns_if_the_source_address_is_already_in_use() {
        String freshOptions = "--mode full-nat --vip 192.0.2.80 --target 10.0.0.21:80";
        assertThat(setup(freshOptions, "10.0.0.252").output())
                .anyMatch(line -> line.startsWith("warning: another host already has the source address 10.0.0.252"));
        assertThat(setup(freshOptions, "10.0.0.251").output())
                .anyMatch(line -> line.startsWith("warning: this host has the source address 10.0.0.251 on eth1"));
    }

    private Program.Exit setup(String options, String source) {
        return lb.weir("setup --dry-run --etc %s %s --peer 192.0.2.252 --source-address %s"
                .formatted(lab.file(""), options, source)
                .split(" "));
    }
}
