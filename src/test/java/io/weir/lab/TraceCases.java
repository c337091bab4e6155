// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests {@code weir trace}, with the configuration of {@link DiagnosisCases}. These tests run last, because they
 * cause failed connections, which would change the counts that {@code DiagnosisCases} asserts.
 */
abstract class TraceCases {

    static final String OTHER_CLIENT = "192.0.2.11";

    private final Site site;
    private final Weir weir;
    private final LabAdminClient console;

    TraceCases(Site site, Weir weir) {
        this.site = site;
        this.weir = weir;
        this.console = new LabAdminClient(site.balancer());
    }

    /** Returns the node's configuration for an XDP mode. */
    abstract String configurationFor(String mode);

    @Test
    @Order(24)
    void a_trace_filtered_by_target_omits_other_targets() throws IOException {
        Program trace = weir.trace("--client", "192.0.2.13", "--target", "10.80.2.2", "-n", "6");
        for (int round = 0; round < 4; round++) {
            site.lab()
                    .autoClose(
                            EchoClient.tcp(site.client(), InetAddress.ofLiteral("192.0.2.13"), Site.VIP_V4, 86, 5000))
                    .requestDetails();
        }

        assertThat(trace.awaitSuccess()).hasSize(6).allMatch(line -> line.contains("10.80.2.2:80"));
    }

    /** Also checks that Wireshark can read the trace's pcap file. */
    @ParameterizedTest
    @ValueSource(strings = {"tc", "generic", "native"})
    @Order(21)
    void a_trace_shows_each_packet_before_and_after_translation(String mode) throws IOException {
        weir.writeConfig(configurationFor(mode));
        console.post("reload", "");
        assertThat(console.get("interfaces").findValuesAsText("mode")).containsOnly(mode);
        Path file = site.lab().file(mode + ".pcapng");
        Program trace = weir.trace("--proxy", "web", "--client", "2001:db8::10", "-n", "3", "--pcap", file.toString());

        site.lab().autoClose(EchoClient.tcp(site.client(), Site.VIP_V4, 80)).request();
        site.lab().autoClose(EchoClient.tcp(site.client(), Site.VIP_V6, 80)).request();

        List<String> lines = trace.awaitSuccess();
        assertThat(lines)
                .hasSize(3)
                .allMatch(line -> line.contains(" web ") && line.contains(" => ") && !line.contains("192.0.2"));
        assertThat(lines.getFirst()).matches(".* front .*\\[2001:db8::80]:80.* => .*\\[fd80:1::2]:80.* forwarded.*");
        assertThat(site.balancer()
                        .run(
                                "tshark -Qr " + file
                                        + " -P -c 4 -T fields -e ipv6.src -e ipv6.dst -e tcp.flags -e frame.comment 2>/dev/null")
                        .lines())
                .map(line -> line.replace('\t', ' ').replaceAll(" \\(.*", ""))
                .containsExactly(
                        "2001:db8::10 2001:db8::80 0x0002 in: forwarded",
                        "2001:db8::10 fd80:1::2 0x0002 out: forwarded",
                        "fd80:1::2 2001:db8::10 0x0012 in: forwarded",
                        "2001:db8::80 2001:db8::10 0x0012 out: forwarded");
    }

    /** This test also covers the trace's rate limit, and checks that killing {@code weir trace} stops the tracing. */
    @Test
    @Order(22)
    void only_one_trace_runs_at_a_time() {
        weir.awaitNoTrace();
        Program first = weir.start(List.of(), "trace", "--client", OTHER_CLIENT);
        first.awaitLine(line -> line.contains("tracing"));
        Path existingPcap = site.lab().write("kept.pcapng", "earlier frames");
        Program.Exit second = weir.command("trace", "--pcap", existingPcap.toString());
        assertThat(existingPcap).hasContent("earlier frames");
        assertThat(second.errors().toString()).contains("another trace is running");
        assertThat(ParallelClients.countByServer(200, () -> EchoClient.tcp(site.client(), Site.VIP_V4, 80)))
                .as("connections from an untraced client")
                .containsOnlyKeys("web1", "web2");

        site.client().in(() -> {
            try (DatagramSocket socket = new DatagramSocket(new InetSocketAddress(OTHER_CLIENT, 0))) {
                for (int i = 0; i < 20_000; i++) {
                    socket.send(new DatagramPacket(new byte[1], 1, new InetSocketAddress(Site.VIP_V4, 89)));
                }
            }
            return null;
        });
        first.awaitLine(line -> line.contains("packets were not shown"));
        first.kill();

        weir.awaitNoTrace();
        assertThat(weir.packetsTracedInLastSecond()).isPositive();
        Program next = weir.trace("--client", "192.0.2.254");
        assertThat(weir.packetsTracedInLastSecond())
                .as("packets that count against the new trace's limit")
                .isZero();
        next.stop();
    }

    @Test
    @Order(23)
    void tracing_an_unknown_target_or_a_removed_proxy_ends_with_an_error() {
        assertThat(weir.command("trace", "--target", "10.9.9.9").errors().toString())
                .contains("there is no target 10.9.9.9");

        console.post("proxies", """
{"name": "brief", "listen": {"address": "192.0.2.80", "port": 96}, "default-target": "10.80.1.2:80"}""");
        Program trace = weir.trace("--proxy", "brief");
        console.delete("proxies/brief");

        assertThat(trace.awaitExit().errors().toString()).contains("the proxy was removed");
    }

    @Test
    @Order(25)
    void a_trace_can_be_piped_into_wireshark() throws IOException {
        weir.awaitNoTrace();
        Program piped = site.balancer()
                .start(
                        "bash",
                        "-c",
                        String.join(" ", weir.commandLine("trace", "--proxy", "first", "-n", "1", "--pcap", "-"))
                                + " | tshark -r - -T fields -e frame.comment");
        piped.awaitLine(line -> line.contains("tracing"));
        // Use a fixed client port. A random one could collide with another test's connection.
        InetSocketAddress freeSource = new InetSocketAddress(Site.CLIENT_V4, 27_000);
        site.lab()
                .autoClose(EchoClient.tcp(site.client(), freeSource, Site.VIP_V4, 91, 10_000))
                .request();

        assertThat(piped.awaitSuccess())
                .satisfiesExactly(
                        in -> assertThat(in).startsWith("in: forwarded"),
                        out -> assertThat(out).startsWith("out: forwarded"));
    }
}
