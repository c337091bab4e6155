// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the nftables rules that {@code weir backend} generates, by installing them on a server. The test creates no
 * tunnel devices, because the kernel may not support them.
 */
@LabTest
class TunnelRulesTest {

    private final Lab lab = new Lab();
    private final Host node = lab.host("node");
    private final Host untrustedHost = lab.host("stranger");
    private final Host server = lab.host("server");
    private final Weir weir = new Weir(node, "weir");

    @BeforeEach
    void build() {
        lab.link(node, "eth0", server, "eth0");
        lab.link(untrustedHost, "eth0", server, "eth1");
        node.address("eth0", "10.0.1.1/24", "fd00:1::1/64");
        server.address("eth0", "10.0.1.2/24", "fd00:1::2/64");
        untrustedHost.address("eth0", "10.0.2.1/24", "fd00:2::1/64");
        server.address("eth1", "10.0.2.2/24", "fd00:2::2/64");
        server.address("lo", "192.0.2.80/32", "2001:db8::80/128");
        untrustedHost.defaultRoute("10.0.2.2", "fd00:2::2");
        server.run("nft 'add table inet seen; add chain inet seen late { type filter hook input priority 10; };"
                + " add rule inet seen late meta l4proto { 4, 41, udp } counter'");
        weir.writeConfig("""
                {:proxies [{:name "a.4" :mode :dsr :encapsulation :ipip :default-target "10.0.1.2:80"
                            :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}}
                           {:name "b-6" :mode :dsr :encapsulation :gue :gue-port 6080 :default-target "[fd00:1::2]:80"
                            :listen {:interfaces ["eth0"] :address "2001:db8::80" :port 80}}]}
                """);
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void the_generated_backend_rules_accept_tunnel_packets_only_from_the_load_balancers() {
        installRules("a.4");
        installRules("b-6");
        for (String tunnel : List.of(
                "IP4-SENDTO:10.0.1.2:4",
                "IP6-SENDTO:[fd00:1::2]:4",
                "IP6-SENDTO:[fd00:1::2]:41",
                "UDP6-SENDTO:[fd00:1::2]:6080")) {
            assertThat(isAccepted(node, tunnel)).as("from the node: " + tunnel).isTrue();
            assertThat(isAccepted(untrustedHost, tunnel))
                    .as("from an untrusted host: " + tunnel)
                    .isFalse();
        }
        assertThat(isAccepted(untrustedHost, "UDP6-SENDTO:[fd00:1::2]:53")).isTrue();
        assertThat(mss("192.0.2.80")).isEqualTo(1500 - 20 - 40);
        assertThat(mss("2001:db8::80")).isEqualTo(1500 - 48 - 60);
        assertThat(mss("10.0.2.2")).isEqualTo(1500 - 40);

        installRules("a.4", "--from", "10.0.2.0/24", "--from", "10.0.2.1", "--mtu", "1400");
        assertThat(isAccepted(node, "IP4-SENDTO:10.0.1.2:4")).isFalse();
        assertThat(isAccepted(untrustedHost, "IP4-SENDTO:10.0.1.2:4")).isTrue();
        assertThat(isAccepted(node, "UDP6-SENDTO:[fd00:1::2]:6080")).isTrue();
        assertThat(mss("192.0.2.80")).isEqualTo(1400 - 20 - 40);
        assertThat(server.run("nft list chain inet weir_backend senders")).containsOnlyOnce("jump from_a.4");

        Program.Exit refused = runBackendCommand("b-6", "--from", "10.0.1.1");
        assertThat(refused.status()).isEqualTo(2);
        assertThat(refused.errors()).anyMatch(line -> line.contains("no IPv6 address is known"));
    }

    /**
     * Runs {@code weir backend}. For the IPv6 proxy "b-6", starts a new JVM, because this JVM cannot see IPv6 addresses
     * in another network namespace.
     */
    private Program.Exit runBackendCommand(String proxy, String... options) {
        String[] arguments = Stream.concat(
                        Stream.of("backend", "-c", lab.file("weir.edn").toString(), proxy), Stream.of(options))
                .toArray(String[]::new);
        return proxy.equals("b-6") ? weir.start(List.of(), arguments).awaitExit() : weir.command(arguments);
    }

    private void installRules(String proxy, String... options) {
        Program.Exit result = runBackendCommand(proxy, options);
        assertThat(result.status()).as("%s", result).isZero();
        server.run(
                result.output().stream().filter(line -> line.startsWith("nft ")).collect(Collectors.joining("\n")));
    }

    /** Sends one packet, and waits until the server has counted it as passed or dropped. */
    private boolean isAccepted(Host sender, String socatAddress) {
        String before = server.run("nft list ruleset");
        sender.run("echo packet | socat -u - '" + socatAddress + "'");
        Await.until(
                "the packet has arrived", () -> !server.run("nft list ruleset").equals(before));
        return !before.contains(server.run("nft list table inet seen"));
    }

    /**
     * Returns the MSS that the server advertises, as {@code ss} shows it on the client. TCP timestamps are turned off,
     * because the kernel would subtract the size of that option from the MSS.
     */
    private int mss(String address) {
        untrustedHost.sysctl("net.ipv4.tcp_timestamps=0");
        return server.in(() -> {
            try (ServerSocket listener = new ServerSocket(0);
                    Socket client = untrustedHost.in(() -> new Socket(address, listener.getLocalPort()))) {
                String socketInfo = untrustedHost.run("ss -Hti sport = :" + client.getLocalPort());
                return Integer.parseInt(socketInfo.replaceFirst("(?s).* mss:([0-9]+).*", "$1"));
            }
        });
    }
}
