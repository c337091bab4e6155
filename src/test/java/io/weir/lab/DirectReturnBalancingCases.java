// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * Tests load balancing in direct server return, where the node counts connections without seeing the servers' replies.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class DirectReturnBalancingCases {

    private static final int PORT_IN_RANGE = 8085;
    private static final int PERSISTENT_PORT = 9000;
    private static final String API_SETTINGS = ":admin-api {:enabled true} ";

    /**
     * The template for the proxy configuration. %1$s is the address of the server "near", and %2$s is the address of
     * the server "neighbour".
     */
    private static final String PROXIES = """
            {:name "range" :mode :dsr :listen {:interfaces ["eth0"] :address "192.0.2.80" :port "8080-8089"}
             :default-target [{:ip "%1$s" :weight 50} {:ip "%2$s" :weight 50}]
             :source-routes [{:source "10.80.1.2/32" :target {:ip "%2$s"}}]}
            {:name "persistent" :mode :dsr :session-persistence true
             :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 9000}
             :default-target [{:ip "%1$s" :port 9000 :weight 50} {:ip "%2$s" :port 9000 :weight 50}]}
            """;

    private final OfficeNetwork office;

    DirectReturnBalancingCases(OfficeNetwork office) {
        this.office = office;
    }

    /** Sets the servers up for direct server return: each has the VIP on lo and does not answer ARP for it. */
    @BeforeAll
    void prepareServers() {
        office.switchMode(XdpMode.NATIVE, API_SETTINGS);
        office.client.setEphemeralPorts(10_000, 10_000);
        // Give each server a second address, so that each test can use its own addresses. The tests share one Weir
        // process, and would otherwise affect each other's connection counts.
        office.near.address("eth0", "192.0.2.22/24");
        office.neighbour.address("eth0", "192.0.2.12/24");
        for (Host server : List.of(office.near, office.neighbour)) {
            server.sysctl("net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2");
            server.ip("addr replace 192.0.2.80/32 dev lo");
            List.of(PORT_IN_RANGE, PERSISTENT_PORT).forEach(port -> Backend.start(server, server.role(), port));
        }
    }

    private void configure(String near, String neighbour, String settings) {
        office.weir.runOrReconfigure(office.configuration(PROXIES.formatted(near, neighbour), API_SETTINGS + settings));
    }

    @Test
    void direct_server_return_supports_port_ranges_source_routes_persistence_and_rate_limits() throws IOException {
        configure("192.0.2.22", "192.0.2.12", ":rate-limits {:per-source {:requests-per-sec 1 :burst 60}}");

        assertThat(respondingServers(open(office.client, PORT_IN_RANGE, 30))).containsOnly("near", "neighbour");
        assertThat(respondingServers(open(office.far, PORT_IN_RANGE, 30))).containsOnly("neighbour");
        assertThat(respondingServers(open(office.client, PERSISTENT_PORT, 30))).hasSize(1);
        assertThat(office.weir.packetCount("source_limited")).isZero();

        ParallelClients.repeat(100, () -> {
            try (DatagramSocket socket = office.client.in(DatagramSocket::new)) {
                socket.send(new DatagramPacket(new byte[1], 1, new InetSocketAddress(Site.VIP_V4, PORT_IN_RANGE)));
                return null;
            }
        });
        Await.until("datagrams are limited", () -> office.weir.packetCount("source_limited") > 0);
    }

    /** Draining and the least-connections algorithm both need correct connection counts. */
    @Test
    void open_connections_are_counted_in_direct_server_return() throws IOException {
        configure("192.0.2.21", "192.0.2.11", ":load-balancing {:algorithm :least-connections }");
        List<EchoClient> longLived = open(office.far, PORT_IN_RANGE, 20);
        assertThat(respondingServers(open(office.client, PORT_IN_RANGE, 15))).containsOnly("near");

        new LabAdminClient(office.balancer).post("drains", "{\"target\": \"192.0.2.11:any\"}");
        assertThat(respondingServers(open(office.client, PORT_IN_RANGE, 10))).containsOnly("near");
        assertThat(respondingServers(longLived)).containsOnly("neighbour");
        Await.until(
                "the drain counts 20 connections",
                () -> drainField("current-connections").equals("20"));
        assertThat(drainField("status")).isEqualTo("draining");

        for (EchoClient connection : longLived) {
            connection.close();
        }
        Await.until("the drain is over", () -> drainField("status").equals("completed"));
    }

    private List<EchoClient> open(Host client, int port, int count) throws IOException {
        List<EchoClient> connections =
                ParallelClients.repeat(count, () -> office.lab.autoClose(EchoClient.tcp(client, Site.VIP_V4, port)));
        respondingServers(connections);
        return connections;
    }

    private static Set<String> respondingServers(List<EchoClient> connections) throws IOException {
        Set<String> servers = new HashSet<>();
        for (EchoClient connection : connections) {
            servers.add(connection.request());
        }
        return servers;
    }

    private String drainField(String key) {
        return new LabAdminClient(office.balancer).get("drains").at("/0/" + key).asText();
    }
}
