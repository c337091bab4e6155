// SPDX-License-Identifier: Apache-2.0
package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.setup.SetupUndo;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code weir setup --from}. */
class SwitchoverTest extends SwitchoverFixture {

    @Test
    void weir_replaces_haproxy_in_the_keepalived_configuration() throws IOException {
        switchOver("--peer", "192.0.2.2", "--shared");

        String vipsCommand = "\"/usr/bin/bash -c '/usr/libexec/keepalived/weir-vips 192.0.2.80 2001:db8::80'\"";
        assertThat(Files.readString(keepalived).replaceAll("\\s+", " "))
                .doesNotContain("haproxy", "check_proxy", "balancer", "notify_master " + vipsCommand)
                .contains(
                        "vrrp_notify_fifo /run/weir/vrrp",
                        "track_script { check_disk }",
                        "track_script { weir_ready weir_vips }",
                        "vrrp_script weir_vips { script " + vipsCommand,
                        "notify_backup " + vipsCommand,
                        "virtual_server 192.0.2.80 53");
        Settings settings = ConfigFile.load(etc.resolve("weir/weir.edn")).settings();
        assertThat(settings.control().vrrpNotifyFifo()).contains(Path.of("/run/weir/vrrp"));
        assertThat(settings.revisions()).isTrue();
        assertThat(out.toString())
                .contains(
                        "With advert_int 2, connections pause for about 7.2 s",
                        "vrrp_script check_disk: kept; remove it",
                        "systemctl stop keepalived && systemctl disable --now haproxy && systemctl enable weir");
    }

    @Test
    void replacing_nginx_with_weir_can_be_undone() throws IOException {
        String original = KEEPALIVED.replace("haproxy", "nginx");
        write("keepalived/keepalived.conf", original);
        Path nginx = write("nginx/nginx.conf", NGINX);

        assertThat(setup("--from", nginx.toString())).as(err.toString()).isZero();

        assertThat(etc.resolve("weir/weir.edn")).content().contains("192.0.2.21");
        assertThat(keepalived).content().contains("weir_ready", "weir_vips").doesNotContain("nginx");
        assertThat(out.toString()).contains("systemctl disable --now nginx");
        assertThat(new SetupUndo(etc, services).plan()).contains("  systemctl enable --now nginx");
        assertThat(setup("--undo")).as(err.toString()).isZero();
        assertThat(keepalived).hasContent(original);
        assertThat(etc.resolve("weir/weir.edn")).hasContent(EMPTY_CONFIG);
    }

    @Test
    void setup_keeps_nginx_running_and_monitored_if_nginx_also_serves_http() throws IOException {
        write("keepalived/keepalived.conf", KEEPALIVED.replace("haproxy", "nginx"));
        Path nginx = write("nginx/nginx.conf", NGINX + "http { include sites-enabled/*; }\n");

        assertThat(setup("--from", nginx.toString())).as(err.toString()).isZero();

        assertThat(keepalived).content().contains("weir_ready", "pgrep -x nginx");
        assertThat(out.toString()).contains("systemctl reload nginx").doesNotContain("disable --now nginx");
    }

    /** The seed list must contain only the hosts' own addresses, and no VIP. */
    @Test
    void setup_uses_the_addresses_of_both_hosts_as_cluster_seeds() throws IOException {
        switchOver("--peer", "192.0.2.252", "--shared");
        assertThat(etc.resolve("weir/weir.edn"))
                .content()
                .contains(":seeds [\"192.0.2.251:7946\" \"192.0.2.252:7946\"]");

        assertThat(setup("--from", etc.resolve("haproxy/haproxy.cfg").toString(), "--peer", "192.0.2.251"))
                .isEqualTo(2);
        assertThat(err.toString()).contains("192.0.2.251 is an address of this host");
    }

    @Test
    void setup_creates_no_cluster_if_the_peer_option_is_none() {
        switchOver("--peer", "none");
        assertThat(etc.resolve("weir/weir.edn"))
                .content()
                .contains("192.0.2.21")
                .doesNotContain(":cluster");
        assertThat(etc.resolve("weir/keyring")).doesNotExist();

        assertThat(setup("--from", etc.resolve("haproxy/haproxy.cfg").toString(), "--peer", "none", "--shared"))
                .isEqualTo(2);
        assertThat(err.toString()).contains("--shared needs the other node");
    }

    @Test
    void the_join_option_makes_setup_fetch_the_configuration_of_the_cluster() throws IOException {
        String keyring = "A".repeat(43) + "=\n";
        String configuration = "{:proxies [] :settings {:revisions true}}\n";
        services = withOverride("join", _ -> keyring + "\0" + configuration);
        switchOver("--join", "192.0.2.252", "--token", "00");

        assertThat(etc.resolve("weir/weir.edn")).hasContent(configuration);
        assertThat(etc.resolve("weir/keyring")).hasContent(keyring);
        assertThat(keepalived).content().contains("weir_ready", "weir_vips").doesNotContain("haproxy");
        assertThat(new SetupUndo(etc, services).plan()).contains("  systemctl enable --now haproxy");
    }

    @Test
    void setup_warns_if_a_stored_configuration_revision_would_override_the_new_file() {
        services = withOverride("hasStoredRevision", arguments -> ((Settings) arguments[0]).revisions());
        switchOver("--peer", "192.0.2.252");
        assertThat(out.toString()).doesNotContain("stored revisions");
        switchOver("--peer", "192.0.2.252", "--shared");
        assertThat(out.toString())
                .contains("this host has stored revisions", "weir apply " + etc.resolve("weir/weir.edn"));
    }

    @Test
    void the_nat_source_address_warning_is_not_repeated_when_a_node_joins_the_cluster() throws IOException {
        services = withOverride(
                "risksOnHost",
                arguments -> ((Desired) arguments[0])
                        .proxies().stream()
                                .map(proxy -> "the source address of " + proxy.name() + " does not move")
                                .toList());
        switchOver("--peer", "192.0.2.252", "--shared");
        assertThat(out.toString()).containsOnlyOnce("warning: the source address of web does not move");

        String configuration = Files.readString(etc.resolve("weir/weir.edn"));
        services = withOverride("join", _ -> "A".repeat(43) + "=\n\0" + configuration);
        switchOver("--join", "192.0.2.252", "--token", "00");
        assertThat(out.toString()).containsOnlyOnce("does not move");
    }

    @Test
    void setup_warns_about_host_specific_addresses_in_a_cluster_wide_configuration() throws IOException {
        services = withOverride("network", _ -> hostWith("192.0.2.80", "192.0.2.251", "10.0.0.251", "10.0.1.251"));
        write("haproxy/haproxy.cfg", HAPROXY + """
                listen db
                mode tcp
                bind 10.0.0.251:3306
                source 10.0.1.251
                server a 10.0.1.21:3306
                listen mail
                mode tcp
                bind 192.0.2.251:25
                server a 192.0.2.21:25
                """);
        switchOver("--peer", "192.0.2.252");
        assertThat(out.toString()).doesNotContain("a fixed address");

        switchOver("--peer", "192.0.2.252", "--shared");
        assertThat(out.toString().lines().filter(line -> line.contains("a fixed address")))
                .satisfiesExactly(
                        line -> assertThat(line).startsWith("warning: db uses 10.0.0.251,"),
                        line -> assertThat(line).startsWith("warning: db uses 10.0.1.251,"));
    }

    @Test
    void the_source_address_option_does_not_override_an_imported_source_address() throws IOException {
        String db = HAPROXY.replace("web", "db").replace("80:80", "80:81\nsource 192.0.2.80");
        write("haproxy/haproxy.cfg", HAPROXY + db);
        switchOver("--peer", "192.0.2.252", "--source-address", "192.0.2.90");

        Desired desired = ConfigFile.load(etc.resolve("weir/weir.edn"));
        assertThat(desired.proxies())
                .extracting(proxy -> proxy.name() + proxy.sourceAddresses(desired.settings()))
                .containsExactly("web[192.0.2.90]", "db[192.0.2.80]");
        assertThat(keepalived).content().contains("weir_vips");
        assertThat(out.toString()).containsOnlyOnce("not apply").contains("not apply to db, which has its own");
    }

    @Test
    void setup_refuses_a_source_address_that_keepalived_cannot_move_between_the_hosts() throws IOException {
        String haproxy = etc.resolve("haproxy/haproxy.cfg").toString();
        for (String source : List.of("192.0.2.251", "192.0.2.252", "10.9.9.9", "192.0.2.0", "192.0.2.255")) {
            assertThat(setup("--from", haproxy, "--peer", "192.0.2.252", "--source-address", source))
                    .isEqualTo(2);
            assertThat(err.toString()).contains(source + " cannot move with the VIPs");
        }
        assertThat(setup("--from", haproxy, "--source-address", "192.0.2.21")).isEqualTo(2);
        assertThat(err.toString()).contains("192.0.2.21 belongs to a backend");
        Files.delete(keepalived);
        assertThat(setup("--from", haproxy, "--source-address", "192.0.2.90")).isEqualTo(2);
        assertThat(err.toString()).contains("nothing would add 192.0.2.90");
        assertThat(etc.resolve("weir/weir.edn")).hasContent(EMPTY_CONFIG);
    }

    /**
     * The columns are the server's address, the source address, and whether a warning is expected. Each row runs with
     * and without {@code --from}.
     */
    @ParameterizedTest
    @CsvSource({
        "10.0.0.21, 192.0.2.90, true",
        "10.0.0.21, 192.0.2.80, true", // the source address is the VIP
        "10.0.0.21, 10.0.1.90, true", // the server and the source address are in different subnets of eth1
        "10.0.0.21, 10.0.0.90, false",
        "10.7.0.21, 192.0.2.90, true", // the server (10.7.0.21) is behind a router on eth1
        "10.7.0.21, 10.0.1.90, false",
        "10.0.0.251, 192.0.2.90, false" // the server is this host
    })
    void setup_warns_if_the_nat_source_address_is_outside_the_server_facing_subnet(
            String server, String source, boolean expectsWarning) throws IOException {
        services = withOverride("network", _ -> hostWith("192.0.2.251", "10.0.0.251", "10.0.1.251"));
        write("haproxy/haproxy.cfg", HAPROXY.replace("192.0.2.21", server));
        String explicitOptions = "--mode full-nat --vip 192.0.2.80 --target " + server + ":80";
        for (String options : List.of("--from " + etc.resolve("haproxy/haproxy.cfg"), explicitOptions)) {
            assertThat(setup((options + " --dry-run --peer 192.0.2.252 --source-address " + source).split(" ")))
                    .as(err.toString())
                    .isZero();
        }

        assertThat(out.toString().lines().filter(line -> line.contains(" is outside ")))
                .hasSize(expectsWarning ? 2 : 0)
                .allSatisfy(line -> assertThat(line)
                        .startsWith("warning: the source address " + source + " is outside 10.0.0.0/24")
                        .endsWith("through eth1 of this host"));
    }

    @Test
    void a_single_host_without_keepalived_can_use_its_own_address_for_source_nat() throws IOException {
        Files.delete(keepalived);
        switchOver("--source-address", "192.0.2.251");

        assertThat(ConfigFile.load(etc.resolve("weir/weir.edn")).settings().sourceAddresses())
                .hasToString("[192.0.2.251]");
    }

    @Test
    void setup_does_not_use_up_its_join_token_if_importing_the_old_configuration_fails() {
        List<Object> tokens = new ArrayList<>();
        services = withOverride("join", arguments -> tokens.add(arguments[1]));
        assertThat(setup("--from", etc.resolve("none.cfg").toString(), "--join", "192.0.2.252", "--token", "00"))
                .isEqualTo(2);
        assertThat(tokens).isEmpty();
    }

    @Test
    void the_rewritten_keepalived_configuration_causes_no_new_warnings() throws IOException {
        assertThat(Run.shell("keepalived --version 2>&1")).startsWith("Keepalived");
        List<String> warningsBefore = keepalivedWarnings();
        switchOver();
        assertThat(keepalivedWarnings()).isSubsetOf(warningsBefore);
    }

    @Test
    void a_second_setup_changes_nothing() throws IOException {
        switchOver();
        String afterFirstSetup = Files.readString(keepalived);
        switchOver();
        assertThat(keepalived).hasContent(afterFirstSetup);
    }

    @Test
    void a_keepalived_file_that_cannot_be_parsed_stops_the_setup() throws IOException {
        write("keepalived/keepalived.conf", "vrrp_instance one {\n");
        assertThat(setup("--from", etc.resolve("haproxy/haproxy.cfg").toString()))
                .isEqualTo(2);
        assertThat(err.toString()).contains("keepalived.conf:1");
        assertThat(etc.resolve("weir/weir.edn")).hasContent(EMPTY_CONFIG);
    }

    /**
     * Returns keepalived's warnings about its configuration file. Line numbers are removed, because they change when
     * {@code weir setup} edits the file.
     */
    private List<String> keepalivedWarnings() {
        return Run.shell("keepalived --config-test -f " + keepalived + " 2>&1 || true")
                .lines()
                .map(line -> line.replaceFirst("\\(.*Line [0-9]+\\) ", ""))
                .toList();
    }
}
