// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.probe.CheckResult;
import io.weir.probe.HealthChecks;
import io.weir.probe.Probe;
import io.weir.testing.Edns;
import io.weir.testing.LabTest;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests health checks, a database failover and IPv4/IPv6 translation, using real servers and clients from Debian. */
@LabTest
@Tag("slow")
class RealServersTest {

    private final Site site = Site.twoArm(2, Site.Frames.OFFLOADED);
    private final Host host = site.serverHost(1);
    private final HealthChecks checks = new HealthChecks();

    @AfterEach
    void close() {
        checks.close();
        site.close();
    }

    @Test
    void postgres_check_detects_the_role_of_a_real_postgresql_server() {
        Postgres.primary(host);
        passes(5432, ":type :postgres");
        passes(5432, ":type :postgres :user \"postgres\" :role :primary");
        fails(5432, ":type :postgres :user \"postgres\" :role :replica", "primary");
        fails(5432, ":type :postgres :user \"other\" :role :primary", "password");
        fails(5432, ":type :redis", "");
    }

    @Test
    void mysql_check_detects_the_role_of_a_real_mariadb_server() {
        Path data = site.lab().file("mariadb");
        host.run("mariadb-install-db --no-defaults --user=root --datadir=" + data + " >/dev/null 2>&1");
        // Add the load balancer to /etc/hosts, because MariaDB applies --max-connect-errors only to clients with a host
        // name. The test verifies that health checks do not trigger this limit.
        Path hosts = site.lab().write("hosts", "127.0.0.1 localhost\n10.80.1.1 balancer\n");
        host.start(
                        "unshare",
                        "--mount",
                        "sh",
                        "-c",
                        "mount --bind " + hosts + " /etc/hosts && exec \"$0\" \"$@\"",
                        "mariadbd",
                        "--no-defaults",
                        "--user=root",
                        "--datadir=" + data,
                        "--socket=" + data.resolve("s"),
                        "--max-connect-errors=2")
                .await(line -> line.contains("ready for connections"));
        String sql = "mariadb --no-defaults -S " + data.resolve("s") + " -e ";
        host.run(sql + "'create user monitor; create user secret identified by \"x\"'");

        IntStream.range(0, 5).forEach(_ -> passes(3306, ":type :mysql"));
        IntStream.range(0, 5).forEach(_ -> passes(3306, ":type :tcp"));
        host.run(sql
                + "'install soname \"auth_ed25519\"; create user weir identified via ed25519 using password(\"x\")'");
        IntStream.range(0, 5).forEach(_ -> passes(3306, ":type :mysql"));
        passes(3306, ":type :mysql :user \"monitor\" :role :primary");
        fails(3306, ":type :mysql :user \"secret\"", "Access denied");
        host.run(sql + "'set global read_only = 1'");
        passes(3306, ":type :mysql :user \"monitor\" :role :replica");
        fails(3306, ":type :mysql :user \"monitor\" :role :primary", "replica");
        fails(3306, ":type :postgres", "");
    }

    @Test
    void redis_check_detects_the_role_of_a_real_redis_server() {
        host.start(
                        "redis-server",
                        "--save",
                        "",
                        "--protected-mode",
                        "no",
                        "--dir",
                        site.lab().file("").toString())
                .await(line -> line.contains("Ready to accept"));
        passes(6379, ":type :redis");
        passes(6379, ":type :redis :role :primary");
        host.run("redis-cli replicaof 127.0.0.1 1");
        passes(6379, ":type :redis :role :replica");
        fails(6379, ":type :redis :role :primary", "replica");
        host.run("redis-cli config set requirepass secret");
        passes(6379, ":type :redis");
        fails(6379, ":type :smtp", "");
    }

    @Test
    void smtp_check_passes_only_if_a_real_exim_server_accepts_the_connection() {
        Path file = site.lab().write("exim.conf", """
                primary_hostname = mail.test
                daemon_smtp_ports = 25 : 26
                acl_smtp_connect = connect
                tls_advertise_hosts =
                keep_environment =
                log_file_path = syslog
                pid_file_path = %s
                begin acl
                connect:
                  deny condition = ${if eq{$received_port}{26}}
                  accept
                """.formatted(site.lab().file("exim.pid")));
        host.start("exim4", "-bdf", "-oY", "-C", file.toString());
        Await.until("exim is listening", () -> host.run("ss -Hltn sport = :26").contains(":26"));
        passes(25, ":type :smtp");
        fails(26, ":type :smtp", "550");
    }

    @Test
    void dns_check_passes_only_if_a_real_dnsmasq_server_answers_the_query() {
        Dnsmasq.start(host, "--host-record=web.test,10.0.0.1");
        passes(53, ":type :dns");
        passes(53, ":type :dns :query \"web.test\"");
        fails(53, ":type :dns :query \"none.test\"", "NXDOMAIN");
        fails(54, ":type :dns", "refused");
        passes(53, ":type :ping");
    }

    @Test
    void a_database_client_is_reset_on_failover_and_reconnects_to_the_promoted_replica() {
        Postgres.primary(host);
        Postgres replica = Postgres.replica(site.serverHost(2), "10.80.1.2");
        Weir weir = new Weir(site.balancer(), "weir");
        weir.begin("""
                {:proxies [{:name "db" :listen {:address "192.0.2.80" :port 5432} :when-no-target :reject :on-unhealthy :reset
                            :health-check {:type :postgres :user "postgres" :role :primary :interval-ms 1000 :timeout-ms 500 :unhealthy-threshold 2}
                            :default-target ["10.80.1.2:5432" "10.80.2.2:5432"]}]
                 :settings {:pin-path "%s" :admin-api {:enabled true}}}
                """.formatted(weir.pins())).await(line -> line.contains(" ready: "));
        psql("create table seen as select inet_server_addr()").finish();
        assertThat(Stream.generate(() -> psql("select pg_is_in_recovery()").finish())
                        .limit(10))
                .containsOnly(List.of("f"));
        Program waiting = psql("select pg_sleep(600)");
        Await.until(
                "the statement runs",
                () -> psql("select count(*) from pg_stat_activity where wait_event = 'PgSleep'")
                        .finish()
                        .equals(List.of("1")));

        host.run("nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; policy drop; }'");
        long cut = System.nanoTime();
        assertThat(waiting.end().errors()).anyMatch(line -> line.contains("connection to server was lost"));
        Proof.say(
                "a waiting client was reset %.1f s after the primary became unreachable",
                (System.nanoTime() - cut) / 1e9);
        assertThat(psql("select 1").end().errors())
                .as("without a primary")
                .anyMatch(line -> line.contains("Connection refused"));

        replica.promote();
        Await.until(
                "an insert succeeds",
                () -> psql("insert into seen select inet_server_addr()").end().status() == 0);
        assertThat(psql("select * from seen").finish()).containsExactly("10.80.1.2", "10.80.2.2");
    }

    @Test
    void real_clients_reach_servers_of_the_other_address_family() {
        Postgres.primary(host);
        Nginx.serve(host);
        Nginx.Asset asset = Nginx.asset(site.lab(), "asset", 20);
        String longText = String.join(",", Collections.nCopies(12, "x".repeat(250)));
        Dnsmasq.start(
                host,
                "--edns-packet-max=4096",
                "--host-record=web.test,10.0.0.1",
                "--txt-record=long.test," + longText);
        Office.At server = new Office.At("10.80.1.2", "fd80:1::2").swapped();
        Weir weir = new Weir(site.balancer(), "weir");
        String proxies = Stream.of(53, 5432, Nginx.PORT)
                .map(port ->
                        Office.proxies(port, server, port, ":mode :full-nat").replace("eth0", "front"))
                .collect(Collectors.joining());
        weir.runOrReconfigure("{:proxies [%s] :settings {:pin-path \"%s\"}}".formatted(proxies, weir.pins()));

        for (String vip : Office.VIP.both()) {
            String curl = "curl -gsS http://" + Endpoint.of(vip, Nginx.PORT);
            String dig = "dig +short +tries=1 @" + vip;
            String psql = "psql -XAtq -U postgres -h " + vip;
            prints(curl + "/name", "web1");
            prints(curl + "/asset | cmp - " + site.lab().file(asset.name()) + " && echo same", "same");
            prints(dig + " web.test", "10.0.0.1");
            prints(dig + " +tcp web.test", "10.0.0.1");
            // Query a record that is large enough to be fragmented. +ignore stops dig from falling back to TCP.
            prints(dig + " +ignore +bufsize=4096 long.test TXT | tr -cd x | wc -c", "3000");
            prints(psql + " -c 'select inet_server_addr()'", server.like(vip));
            prints(psql + " -c 'select generate_series(1, 1000000)' | tail -n 1", "1000000");
        }
    }

    private void prints(String command, String expected) {
        String output = site.client().run(command).strip();
        Proof.say("%s: %s", command, output);
        assertThat(output).as(command).isEqualTo(expected);
    }

    private Program psql(String statement) {
        return site.client().start("psql", "-XAtq", "-U", "postgres", "-h", Site.VIP_V4, "-c", statement);
    }

    private CheckResult run(int port, String keys) {
        CheckResult result = site.balancer()
                .in(() ->
                        checks.run(new Probe(Endpoint.of("10.80.1.2", port), Edns.check(keys + " :timeout-ms 2000"))));
        Proof.say("{%s} on port %d: %s", keys, port, result.message());
        return result;
    }

    private void passes(int port, String keys) {
        assertThat(run(port, keys)).as(keys).isInstanceOf(CheckResult.Passed.class);
    }

    private void fails(int port, String keys, String why) {
        assertThat(run(port, keys))
                .as(keys)
                .isInstanceOfSatisfying(
                        CheckResult.Failed.class,
                        failed -> assertThat(failed.message()).contains(why));
    }
}
