// SPDX-License-Identifier: Apache-2.0
package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.commands.Cli;
import io.weir.cli.local.LocalServices;
import io.weir.cli.setup.SetupUndo;
import io.weir.config.ConfigFile;
import io.weir.config.setup.Network;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code weir setup --from} and {@code weir setup --undo} on a host with HAProxy and keepalived. */
class SwitchoverTest {

    private static final String HAPROXY = "listen web\nmode tcp\nbind 192.0.2.80:80\nserver a 192.0.2.21:80\n";
    private static final String NGINX =
            "events {}\nstream { server { listen 192.0.2.80:80; proxy_pass 192.0.2.21:80; } }\n";
    private static final String EMPTY = "{:proxies []}\n";
    private static final String KEEPALIVED = """
            vrrp_script check_proxy {
                script "/usr/bin/pgrep -x haproxy"
                weight 2
            }
            vrrp_script check_disk {
                script "/usr/bin/true"
            }
            vrrp_track_process balancer {
                process haproxy
            }
            vrrp_instance one {
                interface lo
                virtual_router_id 5
                advert_int 2
                virtual_ipaddress {
                    192.0.2.80/24
                }
                virtual_ipaddress_excluded {
                    2001:DB8:0::80
                }
                track_script {
                    check_proxy
                    check_disk
                }
                track_process { balancer }
                notify_master "/usr/bin/true"
            }
            virtual_server 192.0.2.80 53 {
                protocol UDP
                real_server 192.0.2.22 53 {
                }
            }
            """;

    @TempDir
    private Path etc;

    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private CommandServices services = new LocalServices();
    private Path keepalived;

    @BeforeEach
    void writeFiles() throws IOException {
        services = with("network", _ -> hostWith("192.0.2.80", "192.0.2.251"));
        write("haproxy/haproxy.cfg", HAPROXY);
        write("weir/weir.edn", EMPTY);
        keepalived = write("keepalived/keepalived.conf", KEEPALIVED);
        Files.setPosixFilePermissions(keepalived, PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void setup_changes_keepalived_to_track_weir_instead_of_haproxy() throws IOException {
        switchOver("--peer", "192.0.2.2", "--shared");

        String vips = "\"/usr/bin/bash -c '/usr/libexec/keepalived/weir-vips 192.0.2.80 2001:db8::80'\"";
        assertThat(Files.readString(keepalived).replaceAll("\\s+", " "))
                .doesNotContain("haproxy", "check_proxy", "balancer", "notify_master " + vips)
                .contains(
                        "vrrp_notify_fifo /run/weir/vrrp",
                        "track_script { check_disk }",
                        "track_script { weir_ready weir_vips }",
                        "vrrp_script weir_vips { script " + vips,
                        "notify_backup " + vips,
                        "virtual_server 192.0.2.80 53");
        Settings settings = ConfigFile.load(etc.resolve("weir/weir.edn")).settings();
        assertThat(settings.control().vrrpNotifyFifo()).contains(Path.of("/run/weir/vrrp"));
        assertThat(settings.revisions()).isTrue();
        assertThat(out.toString())
                .contains(
                        "With advert_int 2, connections pause for about 7.2 s",
                        "vrrp_script check_disk: it stays",
                        "systemctl stop keepalived && systemctl disable --now haproxy && systemctl enable weir");
    }

    @Test
    void setup_replaces_nginx_and_undo_brings_it_back() throws IOException {
        String original = KEEPALIVED.replace("haproxy", "nginx");
        write("keepalived/keepalived.conf", original);
        Path nginx = write("nginx/nginx.conf", NGINX);

        assertThat(setup("--from", nginx.toString())).as(err.toString()).isZero();

        assertThat(etc.resolve("weir/weir.edn")).content().contains("192.0.2.21");
        assertThat(keepalived).content().contains("weir_ready", "weir_vips").doesNotContain("nginx");
        assertThat(out.toString()).contains("systemctl disable --now nginx");
        assertThat(new SetupUndo(etc).plan()).contains("  systemctl enable --now nginx");
        assertThat(setup("--undo")).as(err.toString()).isZero();
        assertThat(keepalived).hasContent(original);
        assertThat(etc.resolve("weir/weir.edn")).hasContent(EMPTY);
    }

    @Test
    void setup_keeps_nginx_and_its_keepalived_check_if_nginx_has_an_http_block() throws IOException {
        write("keepalived/keepalived.conf", KEEPALIVED.replace("haproxy", "nginx"));
        Path nginx = write("nginx/nginx.conf", NGINX + "http { include sites-enabled/*; }\n");

        assertThat(setup("--from", nginx.toString())).as(err.toString()).isZero();

        assertThat(keepalived).content().contains("weir_ready", "pgrep -x nginx");
        assertThat(out.toString()).contains("systemctl reload nginx").doesNotContain("disable --now nginx");
    }

    @Test
    void setup_lists_both_hosts_as_cluster_seeds_and_never_a_vip() throws IOException {
        switchOver("--peer", "192.0.2.252", "--shared");
        assertThat(etc.resolve("weir/weir.edn"))
                .content()
                .contains(":seeds [\"192.0.2.251:7946\" \"192.0.2.252:7946\"]");

        assertThat(setup("--from", etc.resolve("haproxy/haproxy.cfg").toString(), "--peer", "192.0.2.251"))
                .isEqualTo(2);
        assertThat(err.toString()).contains("192.0.2.251 is an address of this host");
    }

    @Test
    void setup_with_join_fetches_the_cluster_configuration_and_adapts_keepalived() throws IOException {
        String keys = "A".repeat(43) + "=\n";
        String configuration = "{:proxies [] :settings {:revisions true}}\n";
        services = with("join", _ -> keys + "\0" + configuration);
        switchOver("--join", "192.0.2.252", "--token", "00");

        assertThat(etc.resolve("weir/weir.edn")).hasContent(configuration);
        assertThat(etc.resolve("weir/keyring")).hasContent(keys);
        assertThat(keepalived).content().contains("weir_ready", "weir_vips").doesNotContain("haproxy");
        assertThat(new SetupUndo(etc).plan()).contains("  systemctl enable --now haproxy");
    }

    @Test
    void setup_warns_if_a_stored_configuration_revision_would_override_the_new_file() {
        services = with("hasStoredRevision", arguments -> ((Settings) arguments[0]).revisions());
        switchOver("--peer", "192.0.2.252");
        assertThat(out.toString()).doesNotContain("stored revisions");
        switchOver("--peer", "192.0.2.252", "--shared");
        assertThat(out.toString())
                .contains("this host has stored revisions", "weir apply " + etc.resolve("weir/weir.edn"));
    }

    @Test
    void setup_warns_about_risks_when_importing_a_configuration_but_not_when_joining_a_cluster() throws IOException {
        services = with(
                "risksOnHost",
                arguments -> ((Desired) arguments[0])
                        .proxies().stream()
                                .map(proxy -> "the source address of " + proxy.name() + " does not move")
                                .toList());
        switchOver("--peer", "192.0.2.252", "--shared");
        assertThat(out.toString()).containsOnlyOnce("warning: the source address of web does not move");

        String configuration = Files.readString(etc.resolve("weir/weir.edn"));
        services = with("join", _ -> "A".repeat(43) + "=\n\0" + configuration);
        switchOver("--join", "192.0.2.252", "--token", "00");
        assertThat(out.toString()).containsOnlyOnce("does not move");
    }

    @Test
    void setup_warns_if_a_cluster_wide_configuration_uses_an_address_that_only_this_host_has() throws IOException {
        services = with("network", _ -> hostWith("192.0.2.80", "192.0.2.251", "10.0.0.251", "10.0.1.251"));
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
    void the_source_address_option_applies_to_imported_proxies_that_have_no_source_of_their_own() throws IOException {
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
    void setup_refuses_a_source_address_that_cannot_move_with_the_vips() throws IOException {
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
        assertThat(etc.resolve("weir/weir.edn")).hasContent(EMPTY);
    }

    @Test
    void a_single_host_without_keepalived_can_use_its_own_address_as_the_source() throws IOException {
        Files.delete(keepalived);
        switchOver("--source-address", "192.0.2.251");

        assertThat(ConfigFile.load(etc.resolve("weir/weir.edn")).settings().sourceAddresses())
                .hasToString("[192.0.2.251]");
    }

    @Test
    void setup_does_not_use_up_the_join_token_if_the_file_to_import_is_unreadable() {
        List<Object> tokens = new ArrayList<>();
        services = with("join", arguments -> tokens.add(arguments[1]));
        assertThat(setup("--from", etc.resolve("none.cfg").toString(), "--join", "192.0.2.252", "--token", "00"))
                .isEqualTo(2);
        assertThat(tokens).isEmpty();
    }

    @Test
    void the_rewritten_keepalived_configuration_causes_no_new_warnings() throws IOException {
        assertThat(Run.shell("keepalived --version 2>&1")).startsWith("Keepalived");
        List<String> before = complaints();
        switchOver();
        assertThat(complaints()).isSubsetOf(before);
    }

    @Test
    void a_second_setup_changes_nothing() throws IOException {
        switchOver();
        String first = Files.readString(keepalived);
        switchOver();
        assertThat(keepalived).hasContent(first);
    }

    @Test
    void a_keepalived_file_that_cannot_be_parsed_stops_the_setup() throws IOException {
        write("keepalived/keepalived.conf", "vrrp_instance one {\n");
        assertThat(setup("--from", etc.resolve("haproxy/haproxy.cfg").toString()))
                .isEqualTo(2);
        assertThat(err.toString()).contains("keepalived.conf:1");
        assertThat(etc.resolve("weir/weir.edn")).hasContent(EMPTY);
    }

    @Test
    void undo_restores_the_original_files_even_after_two_setups() throws IOException {
        switchOver();
        switchOver("--peer", "192.0.2.2");
        String edited = Files.readString(etc.resolve("weir/weir.edn")) + ";; edited\n";
        write("weir/weir.edn", edited);

        assertThat(setup("--undo", "--dry-run")).isZero();
        assertThat(etc.resolve("weir/keyring")).exists();
        assertThat(setup("--undo")).as(err.toString()).isZero();

        assertThat(keepalived).hasContent(KEEPALIVED);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(keepalived)))
                .isEqualTo("rw-------");
        assertThat(etc.resolve("weir/weir.edn")).hasContent(EMPTY);
        assertThat(etc.resolve("weir/keyring")).doesNotExist();
        assertThat(etc.resolve("weir/weir.edn.old.3")).hasContent(edited);
        assertThat(setup("--undo")).isOne();
        assertThat(err.toString()).contains("nothing to undo");
    }

    @Test
    void undo_runs_all_its_steps_in_order_even_if_one_command_fails() {
        switchOver();
        List<String> commands = new ArrayList<>();
        CommandServices services = with("run", arguments -> {
            String command = String.join(" ", ((List<?>) arguments[0]).toArray(String[]::new));
            boolean isRestored = Run.status("grep", "-q", "weir_ready", keepalived.toString()) != 0;
            commands.add(command + (isRestored ? " (old file)" : ""));
            return Optional.of(command + ": failed").filter(_ -> command.endsWith("haproxy"));
        });

        assertThatThrownBy(() -> new SetupUndo(etc).run(services, true, new PrintWriter(out)))
                .isInstanceOfSatisfying(
                        CommandFailure.class,
                        failure -> assertThat(failure.problems()).contains("systemctl enable --now haproxy: failed"));
        assertThat(commands)
                .containsExactly(
                        "systemctl stop keepalived",
                        "systemctl disable --now weir",
                        "weir detach --force",
                        "systemctl enable --now haproxy (old file)",
                        "systemctl start keepalived (old file)");
    }

    @Test
    void undo_changes_nothing_if_a_backup_is_missing_or_the_setup_record_is_damaged() throws IOException {
        switchOver();
        Files.delete(etc.resolve("keepalived/keepalived.conf.old"));
        assertThat(setup("--undo")).isOne();
        assertThat(err.toString()).contains("keepalived.conf.old is missing");

        write("weir/setup-record", "weir-setup 1\ncreated weir/weir.edn\ncreated haproxy/haproxy.cfg\n");
        assertThat(setup("--undo")).isOne();
        assertThat(err.toString()).contains("setup-record:3");
        assertThat(etc.resolve("weir/weir.edn")).content().contains("192.0.2.21");
    }

    private CommandServices with(String name, Function<Object[], Object> replacement) {
        CommandServices real = services;
        return (CommandServices) Proxy.newProxyInstance(
                CommandServices.class.getClassLoader(),
                new Class<?>[] {CommandServices.class},
                (_, method, arguments) ->
                        method.getName().equals(name) ? replacement.apply(arguments) : method.invoke(real, arguments));
    }

    private static Network hostWith(String... addresses) {
        return new Network() {
            @Override
            public String hostName() {
                return "lb-1";
            }

            @Override
            public List<Held> addresses() {
                return Stream.of(addresses)
                        .map(IpAddress::parse)
                        .map(address -> new Held("eth0", address, new Cidr(address, 24)))
                        .toList();
            }

            @Override
            public Optional<String> interfaceTo(IpAddress address) {
                return Optional.of("eth0");
            }
        };
    }

    /** Returns keepalived's warnings about its file. Line numbers are removed, because the setup shifts the lines. */
    private List<String> complaints() {
        return Run.shell("keepalived --config-test -f " + keepalived + " 2>&1 || true")
                .lines()
                .map(line -> line.replaceFirst("\\(.*Line [0-9]+\\) ", ""))
                .toList();
    }

    private void switchOver(String... options) {
        String[] from = {"--from", etc.resolve("haproxy/haproxy.cfg").toString()};
        assertThat(setup(Stream.concat(Stream.of(from), Stream.of(options)).toArray(String[]::new)))
                .as(err.toString())
                .isZero();
    }

    private int setup(String... options) {
        return new Cli(services, new PrintWriter(out, true), new PrintWriter(err, true))
                .run(Stream.concat(Stream.of("setup", "--etc", etc.toString(), "--yes"), Stream.of(options))
                        .toArray(String[]::new));
    }

    private Path write(String name, String text) throws IOException {
        Files.createDirectories(etc.resolve(name).getParent());
        return Files.writeString(etc.resolve(name), text);
    }
}
