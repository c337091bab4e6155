// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.node.host.RuntimeFile;
import io.weir.testing.Clang;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests a cluster node whose start fails because it cannot attach. Such a node may already have joined its cluster,
 * because it does so while the kernel verifies its programs.
 */
@LabTest
class FailedJoinTest {

    private static final String VIP = "192.0.2.80";
    private static final int CONNECTIONS = 20;

    private final Lab lab = new Lab();
    private final Switch lan = new Switch(lab);
    private final Host client = lan.addHost("client", 10);
    private final Host server = lan.addHost("web", 21);
    private final Host masterHost = lan.addHost("lb1", 1);
    private final Host standbyHost = lan.addHost("lb2", 2);
    private final Weir master = new Weir(masterHost, "lb1");
    private final Weir standby = new Weir(standbyHost, "lb2");
    private final List<EchoClient> connections = new ArrayList<>();

    @BeforeEach
    void prepare() {
        Backend.start(server, "web", 80);
        masterHost.address("eth0", VIP + "/32");
        lab.writeKey("keyring");
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @ParameterizedTest(name = ":revisions {0}")
    @ValueSource(booleans = {false, true})
    void the_masters_connections_continue_and_the_next_start_copies_them(boolean hasRevisions) throws IOException {
        awaitReady(launch(master, 1, hasRevisions));
        connect();
        attachForeignXdpProgram();
        List<String> hostState = KernelNetworkState.of(standbyHost);

        BadStartTest.assertRefused(launch(standby, 2, hasRevisions).awaitExit(), 1, "eth0 already has an XDP program");

        assertThat(standby.pinPath()).doesNotExist();
        assertThat(RuntimeFile.RUNNING_REVISION.path(standby.pinPath())).doesNotExist();
        assertThat(KernelNetworkState.of(standbyHost)).containsExactlyElementsOf(hostState);
        connect();

        standbyHost.ip("link set eth0 xdpgeneric off");
        awaitReady(launch(standby, 2, hasRevisions));
        LabAdminClient standbyApi = new LabAdminClient(standbyHost);
        Await.until(
                "the standby has all replicas",
                () -> standbyApi.get("cluster/nodes").at("/lb1/shadows").asInt() == connections.size());

        masterHost.ip("link set eth0 down");
        standbyHost.address("eth0", VIP + "/32");
        client.ip("neigh flush all");
        server.ip("neigh flush all");
        requestOnEachConnection();
    }

    @Test
    void a_node_that_cannot_attach_does_not_store_its_first_revision() throws IOException {
        attachForeignXdpProgram();
        Program.Exit failed = launch(standby, 2, true).awaitExit();
        BadStartTest.assertRefused(failed, 1, "eth0 already has an XDP program");

        standbyHost.ip("link set eth0 xdpgeneric off");

        launch(standby, 2, true).awaitLine(line -> line.contains("this node has no stored revisions"));
    }

    @Test
    void a_node_whose_admin_port_is_in_use_neither_joins_nor_stores_a_revision() throws IOException {
        Program masterNode = awaitReady(launch(master, 1, true));

        try (ServerSocket _ = takeAdminPort()) {
            BadStartTest.assertRefused(launch(standby, 2, true).awaitExit(), 1, "127.0.0.1:8081");
        }

        assertThat(masterNode.errors()).noneMatch(line -> line.contains("lb2"));
        assertThat(RuntimeFile.EARLY_JOIN.path(standby.pinPath())).doesNotExist();
        launch(standby, 2, true).awaitLine(line -> line.contains("this node has no stored revisions"));
        masterNode.awaitLine(line -> line.contains("lb2 at 192.0.2.2:7946 joined"));
        assertThat(masterNode.errors()).anyMatch(line -> line.contains("lb2"));
    }

    @Test
    void a_node_that_fails_again_and_again_does_not_block_the_masters_drains() throws IOException {
        awaitReady(launch(master, 1, false));
        attachForeignXdpProgram();
        failToStartStandby();

        Program drain = master.startCommand("drain", "-c", masterFile(), "192.0.2.21:80", "--wait", "--timeout", "25");
        do {
            failToStartStandby();
        } while (drain.isAlive());

        drain.awaitSuccess();
    }

    /** If another process takes the admin port, the second start joins after the attach, and fails only then. */
    @ParameterizedTest(name = "the start fails after the attach: {0}")
    @ValueSource(booleans = {false, true})
    void a_failed_start_does_not_clear_the_dead_peer_alert(boolean failsAfterAttach) throws IOException {
        Program masterNode = awaitReady(launch(master, 1, false));
        Program standbyNode = awaitReady(launch(standby, 2, false));
        masterNode.awaitLine(line -> line.contains("lb2 at 192.0.2.2:7946 joined"));
        standbyNode.kill();
        standby.detach();
        masterNode.awaitLine(line -> line.contains("outage peer_dead"));

        if (failsAfterAttach) {
            loseAdminPortDuringStart("first.test");
            assertThat(RuntimeFile.EARLY_JOIN.path(standby.pinPath())).exists();
            loseAdminPortDuringStart("second.test");
        } else {
            attachForeignXdpProgram();
            failToStartStandby();
        }

        Await.until(
                "the master reports lb2 as dead",
                () -> master.command("cluster", "-c", masterFile())
                        .output()
                        .getFirst()
                        .contains("1 dead"));
    }

    @Test
    void a_node_that_has_joined_early_announces_a_later_stop() {
        Program masterNode = awaitReady(launch(master, 1, false));
        Program standbyNode = awaitReady(launch(standby, 2, false));
        masterNode.awaitLine(line -> line.contains("lb2 at 192.0.2.2:7946 joined"));

        standbyNode.stop();

        masterNode.awaitLine(line -> line.contains("lb2") && line.contains(" left"));
        assertThat(RuntimeFile.EARLY_JOIN.path(standby.pinPath())).doesNotExist();
    }

    private void failToStartStandby() {
        Program.Exit exit = launch(standby, 2, false).awaitExit();
        BadStartTest.assertRefused(exit, 1, "eth0 already has an XDP program");
        assertThat(exit.toString()).doesNotContain("lb1 does not answer");
    }

    /**
     * Starts the standby, and takes its admin port after it has checked that the port is free. A paused DNS server
     * makes the standby wait for that moment.
     *
     * @param targetName a host name that is not in the standby's DNS cache
     */
    private void loseAdminPortDuringStart(String targetName) throws IOException {
        standby.writeConfig(config(standby, 2, targetName, false));
        try (Program dns = Dnsmasq.serve(standbyHost, "192.0.2.21 " + targetName + "\n")) {
            standbyHost.run("kill -STOP " + dns.pid());
            Program node = standby.launchWithLocalDns();
            node.awaitLine(line -> line.contains("created new maps"));
            try (ServerSocket _ = takeAdminPort()) {
                standbyHost.run("kill -CONT " + dns.pid());
                Program.Exit exit = node.awaitExit();
                BadStartTest.assertRefused(exit, 1, "the admin API cannot listen on 127.0.0.1:8081");
                assertThat(exit.toString()).contains("attached to eth0");
            }
        }
    }

    private ServerSocket takeAdminPort() {
        return standbyHost.in(() -> new ServerSocket(8081, 1, InetAddress.ofLiteral("127.0.0.1")));
    }

    private String masterFile() {
        return lab.file("lb1.edn").toString();
    }

    private void attachForeignXdpProgram() throws IOException {
        Path program = Files.write(lab.file("other.o"), Clang.compileBpf("""
                #include <linux/bpf.h>
                #include <bpf/bpf_helpers.h>
                SEC("xdp") int somebody_else(struct xdp_md *context) { return XDP_PASS; }
                """));
        standbyHost.run("ip link set eth0 xdpgeneric obj " + program + " sec xdp");
    }

    private void connect() throws IOException {
        for (int i = 0; i < CONNECTIONS; i++) {
            connections.add(lab.autoClose(EchoClient.tcp(client, VIP, 80)));
        }
        requestOnEachConnection();
    }

    private void requestOnEachConnection() throws IOException {
        for (EchoClient connection : connections) {
            assertThat(connection.requestDetails().server()).isEqualTo("web");
        }
    }

    private static Program awaitReady(Program node) {
        node.awaitLine(line -> line.contains(" ready: "));
        return node;
    }

    private Program launch(Weir weir, int number, boolean hasRevisions) {
        return weir.launch(config(weir, number, "192.0.2.21", hasRevisions));
    }

    private String config(Weir weir, int number, String target, boolean hasRevisions) {
        return """
                {:proxies [{:name "web" :mode :full-nat :listen {:interfaces ["eth0"] :address "%s" :port 80}
                            :default-target "%s:80"}]
                 :settings {:pin-path "%s" :xdp-mode :generic :revisions %s :admin-api {:enabled true}
                            :cluster {:enabled true :node-id "lb%d" :bind-address "192.0.2.%5$d" :seeds ["192.0.2.%d:7946"]
                                      :keyring-file "%s"}}}
                """.formatted(VIP, target, weir.pinPath(), hasRevisions, number, 3 - number, lab.file("keyring"));
    }
}
