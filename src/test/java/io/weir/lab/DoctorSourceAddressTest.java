// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.doctor.BackendChecks;
import io.weir.cli.setup.SetupHost;
import io.weir.config.ConfigFile;
import io.weir.linux.files.LineFile;
import io.weir.model.Desired;
import io.weir.node.host.Finding;
import io.weir.node.host.RuntimeFile;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Tests how {@code weir doctor} connects to backends from the source addresses of full NAT. */
@LabTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DoctorSourceAddressTest {

    private static final String SOURCE = "10.0.0.254";
    private static final String BLOCKED_MESSAGE = "not from the source address " + SOURCE;

    private final Lab lab = new Lab();
    private Host lb;
    private Host web;
    private Weir weir;
    private Desired desired;

    @BeforeAll
    void start() {
        lb = lab.host("lb");
        web = lab.host("web");
        lab.link(lb, "eth0", web, "eth0");
        for (String address : List.of("10.0.0.251/24", "10.0.0.80/32", SOURCE + "/32", "2001:db8::251/64")) {
            lb.address("eth0", address);
        }
        web.address("eth0", "10.0.0.1/24");
        web.address("eth0", "2001:db8::1/64");
        lab.autoClose(Backend.start(web, "web", 80));
        lab.autoClose(Backend.start(web, "health", 8080));
        web.run("nft 'add table inet f; add chain inet f in { type filter hook input priority 0; }'");
        weir = new Weir(lb, "lb");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @BeforeEach
    void openFirewall() {
        web.run("nft flush chain inet f in");
    }

    @Test
    void doctor_reports_a_problem_if_a_backend_drops_packets_from_the_source_address() {
        configure(proxy("web", ":port 80", SOURCE), "");
        assertThat(findings()).containsExactly(Finding.good("the backend 10.0.0.1:80 of web accepts connections"));
        web.run("nft add rule inet f in ip saddr " + SOURCE + " drop");
        assertThat(findings()).singleElement().satisfies(finding -> {
            assertThat(finding.level()).isEqualTo(Finding.Level.PROBLEM);
            assertThat(finding.text()).contains(BLOCKED_MESSAGE);
        });
    }

    @Test
    void doctor_skips_a_nat_source_address_that_is_not_assigned_to_this_host() {
        reject("ip saddr 10.0.0.253");
        configure(proxy("web", ":port 80", "10.0.0.253"), "");
        assertThat(problems()).isEmpty();
    }

    @Test
    void doctor_tests_the_source_address_of_every_proxy() {
        reject("ip saddr " + SOURCE);
        configure(proxy("first", ":port 81", "10.0.0.80") + proxy("second", ":port 82", SOURCE), "");
        assertThat(problems()).singleElement().asString().contains("10.0.0.1:80 of second", BLOCKED_MESSAGE);
    }

    @Test
    void a_backend_is_tested_on_its_service_port_not_its_health_check_port() {
        String proxy = """
                {:name "web" :mode :full-nat :source-addresses ["%s"] :listen {:address "10.0.0.80" :ports %s}
                 :default-target {:ip "10.0.0.1"} :health-check {:port 8080}}
                """;
        reject("ip saddr " + SOURCE + " tcp dport 8080");
        configure(proxy.formatted(SOURCE, "[80 443]"), "");
        assertThat(problems()).isEmpty();

        reject("ip saddr " + SOURCE + " tcp dport 80");
        assertThat(problems()).singleElement().asString().contains("10.0.0.1:80 of web", BLOCKED_MESSAGE);

        // The backend does not listen on ports 10000-10100. "weir doctor" must not warn about closed ports in a range,
        // because some servers (such as passive FTP) open ports only on demand.
        configure(proxy.formatted(SOURCE, "[\"10000-10100\"]"), "");
        assertThat(problems()).isEmpty();
    }

    @Test
    void doctor_raises_no_false_alarm_if_a_listener_occupies_a_large_port_range() {
        configure(proxy("web", ":port \"30000-65535\"", "10.0.0.80"), "");
        assertThat(problems()).isEmpty();
    }

    @Test
    void doctor_avoids_the_listener_ports_when_it_picks_its_source_port() {
        reject("ip saddr 10.0.0.80");
        configure(proxy("web", ":port \"32768-46000\"", "10.0.0.80"), "");
        assertThat(problems()).singleElement().asString().contains("not from the source address 10.0.0.80");
    }

    @Test
    void doctor_skips_an_ipv6_source_address_during_duplicate_address_detection() {
        lb.run("""
                sysctl -qw net.ipv6.conf.eth0.accept_dad=1 net.ipv6.conf.eth0.dad_transmits=200
                ip address add 2001:db8::254/128 dev eth0
                """);
        assertThat(lb.run("ip address show tentative")).contains("2001:db8::254");
        configure("""
                {:name "web" :mode :full-nat :source-addresses ["2001:db8::254"]
                 :listen {:address "2001:db8::251" :port 80} :default-target "[2001:db8::1]:80"}
                """, "");
        assertThat(problems()).isEmpty();

        lb.run("sysctl -qw net.ipv6.ip_nonlocal_bind=1");
        assertThat(problems()).isEmpty();
    }

    @Test
    void doctor_tests_only_addresses_that_are_routed_to_this_host() {
        reject("ip saddr " + SOURCE);
        lab.write("hook", "touch $0.called; test -e $0.moved");
        configure(
                proxy("web", ":port 80", SOURCE),
                ":commands {\"cloud\" [\"/bin/sh\" \"%s\"]} :address-hook \"cloud\"".formatted(lab.file("hook")));
        Await.until("the hook is called", () -> Files.exists(lab.file("hook.called")));
        assertThat(problems()).isEmpty();

        lab.write("hook.moved", "");
        Await.until("the source address is tested", () -> problems().toString().contains(BLOCKED_MESSAGE));
    }

    /**
     * In a cloud, the node writes a file that lists the addresses routed to this host. "weir doctor" reads that file to
     * decide which source addresses it can test.
     */
    @Test
    void doctor_ignores_a_missing_or_corrupt_file_of_routed_source_addresses() throws IOException {
        reject("ip saddr " + SOURCE);
        // The doctor reads the file only if :address-hook is set. Do not set it on the running node, which would
        // overwrite the file.
        String proxy = proxy("web", ":port 80", SOURCE);
        configure(proxy, "");
        desired = ConfigFile.parse(
                configuration(proxy, ":commands {\"cloud\" [\"/bin/true\"]} :address-hook \"cloud\""), "weir.edn");
        LineFile file = RuntimeFile.ROUTED.of(weir.pinPath());
        Await.until("the hook of an earlier test has ended", () -> !Files.exists(file.path()));
        Finding accepted = Finding.good("the backend 10.0.0.1:80 of web accepts connections");
        try {
            assertThat(findings()).as("missing").containsExactly(accepted);
            for (String text : List.of("", SOURCE, "version 2\n" + SOURCE, "version 1\n" + SOURCE + "\n10.0.")) {
                file.write(text.lines().toList());
                assertThat(findings()).as(text).containsExactly(accepted);
            }
            Files.write(file.path(), new byte[] {-1, 0, -2});
            assertThat(findings()).as("binary").containsExactly(accepted);

            file.write(List.of("version 1", SOURCE));
            assertThat(problems()).singleElement().asString().contains(BLOCKED_MESSAGE);
        } finally {
            file.remove();
        }
    }

    private static String proxy(String name, String ports, String source) {
        return """
                {:name "%s" :mode :full-nat :source-addresses ["%s"]
                 :listen {:address "10.0.0.80" %s} :default-target "10.0.0.1:80"}
                """.formatted(name, source, ports);
    }

    private String configuration(String proxies, String settings) {
        return "{:proxies [%s] :settings {:pin-path \"%s\" :max-connections 1000 %s}}"
                .formatted(proxies, weir.pinPath(), settings);
    }

    private void configure(String proxies, String settings) {
        String configuration = configuration(proxies, settings);
        weir.runOrReconfigure(configuration);
        desired = ConfigFile.parse(configuration, "weir.edn");
    }

    private void reject(String match) {
        web.run("nft add rule inet f in " + match + " meta l4proto tcp reject with tcp reset");
    }

    private List<Finding> findings() {
        return lb.in(() -> new BackendChecks(desired, new SetupHost()).reachability());
    }

    private List<String> problems() {
        return findings().stream()
                .filter(finding -> finding.level() != Finding.Level.GOOD)
                .map(Finding::text)
                .toList();
    }
}
