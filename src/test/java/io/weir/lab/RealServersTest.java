// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.probe.CheckResult;
import io.weir.probe.HealthChecks;
import io.weir.probe.Probe;
import io.weir.testing.EdnFixtures;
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
        Postgres.startPrimary(host);
        assertCheckPasses(5432, ":type :postgres");
        assertCheckPasses(5432, ":type :postgres :user \"postgres\" :role :primary");
        assertCheckFails(5432, ":type :postgres :user \"postgres\" :role :replica", "primary");
        assertCheckFails(5432, ":type :postgres :user \"other\" :role :primary", "password");
        assertCheckFails(5432, ":type :redis", "");
    }

    @Test
    void mysql_check_detects_the_role_of_a_real_mariadb_server() {
        Path dataDirectory = site.lab().file("mariadb");
        host.run("mariadb-install-db --no-defaults --user=root --datadir=" + dataDirectory + " >/dev/null 2>&1");
        // MariaDB enforces --max-connect-errors only for clients with a host name, so give the load balancer one.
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
                        "--datadir=" + dataDirectory,
                        "--socket=" + dataDirectory.resolve("s"),
                        "--max-connect-errors=2")
                .awaitLine(line -> line.contains("ready for connections"));
        String sql = "mariadb --no-defaults -S " + dataDirectory.resolve("s") + " -e ";
        host.run(sql + "'create user monitor; create user secret identified by \"x\"'");

        IntStream.range(0, 5).forEach(_ -> assertCheckPasses(3306, ":type :mysql"));
        IntStream.range(0, 5).forEach(_ -> assertCheckPasses(3306, ":type :tcp"));
        host.run(sql
                + "'install soname \"auth_ed25519\"; create user weir identified via ed25519 using password(\"x\")'");
        IntStream.range(0, 5).forEach(_ -> assertCheckPasses(3306, ":type :mysql"));
        assertCheckPasses(3306, ":type :mysql :user \"monitor\" :role :primary");
        assertCheckFails(3306, ":type :mysql :user \"secret\"", "Access denied");
        host.run(sql + "'set global read_only = 1'");
        assertCheckPasses(3306, ":type :mysql :user \"monitor\" :role :replica");
        assertCheckFails(3306, ":type :mysql :user \"monitor\" :role :primary", "replica");
        assertCheckFails(3306, ":type :postgres", "");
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
                .awaitLine(line -> line.contains("Ready to accept"));
        assertCheckPasses(6379, ":type :redis");
        assertCheckPasses(6379, ":type :redis :role :primary");
        host.run("redis-cli replicaof 127.0.0.1 1");
        assertCheckPasses(6379, ":type :redis :role :replica");
        assertCheckFails(6379, ":type :redis :role :primary", "replica");
        host.run("redis-cli config set requirepass secret");
        assertCheckPasses(6379, ":type :redis");
        assertCheckFails(6379, ":type :smtp", "");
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
        assertCheckPasses(25, ":type :smtp");
        assertCheckFails(26, ":type :smtp", "550");
    }

    @Test
    void dns_check_passes_only_if_a_real_dnsmasq_server_answers_the_query() {
        Dnsmasq.start(host, "--host-record=web.test,10.0.0.1");
        assertCheckPasses(53, ":type :dns");
        assertCheckPasses(53, ":type :dns :query \"web.test\"");
        assertCheckFails(53, ":type :dns :query \"none.test\"", "NXDOMAIN");
        assertCheckFails(54, ":type :dns", "refused");
        assertCheckPasses(53, ":type :ping");
    }

    @Test
    void a_database_client_is_reset_on_failover_and_reconnects_to_the_promoted_replica() {
        Postgres.startPrimary(host);
        Postgres replica = Postgres.startReplica(site.serverHost(2), "10.80.1.2");
        Weir weir = new Weir(site.balancer(), "weir");
        weir.launch("""
                {:proxies [{:name "db" :listen {:address "192.0.2.80" :port 5432} :when-no-target :reject :on-unhealthy :reset
                            :health-check {:type :postgres :user "postgres" :role :primary :interval-ms 1000 :timeout-ms 500 :unhealthy-threshold 2}
                            :default-target ["10.80.1.2:5432" "10.80.2.2:5432"]}]
                 :settings {:pin-path "%s" :admin-api {:enabled true}}}
                """.formatted(weir.pinPath())).awaitLine(line -> line.contains(" ready: "));
        psql("create table seen as select inet_server_addr()").awaitSuccess();
        assertThat(Stream.generate(() -> psql("select pg_is_in_recovery()").awaitSuccess())
                        .limit(10))
                .containsOnly(List.of("f"));
        Program sleepingQuery = psql("select pg_sleep(600)");
        Await.until(
                "the statement runs",
                () -> psql("select count(*) from pg_stat_activity where wait_event = 'PgSleep'")
                        .awaitSuccess()
                        .equals(List.of("1")));

        host.run("nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; policy drop; }'");
        long partitionNanos = System.nanoTime();
        assertThat(sleepingQuery.awaitExit().errors()).anyMatch(line -> line.contains("connection to server was lost"));
        Measurements.report(
                "a waiting client was reset %.1f s after the primary became unreachable",
                (System.nanoTime() - partitionNanos) / 1e9);
        assertThat(psql("select 1").awaitExit().errors())
                .as("without a primary")
                .anyMatch(line -> line.contains("Connection refused"));

        replica.promote();
        Await.until(
                "an insert succeeds",
                () -> psql("insert into seen select inet_server_addr()")
                                .awaitExit()
                                .status()
                        == 0);
        assertThat(psql("select * from seen").awaitSuccess()).containsExactly("10.80.1.2", "10.80.2.2");
    }

    @Test
    void real_clients_reach_servers_of_the_other_address_family() {
        Postgres.startPrimary(host);
        Nginx.start(host);
        Nginx.Asset asset = Nginx.createAsset(site.lab(), "asset", 20);
        String longText = String.join(",", Collections.nCopies(12, "x".repeat(250)));
        Dnsmasq.start(
                host,
                "--edns-packet-max=4096",
                "--host-record=web.test,10.0.0.1",
                "--txt-record=long.test," + longText);
        OfficeNetwork.DualStack server = new OfficeNetwork.DualStack("10.80.1.2", "fd80:1::2").swapped();
        Weir weir = new Weir(site.balancer(), "weir");
        String proxies = Stream.of(53, 5432, Nginx.PORT)
                .map(port -> OfficeNetwork.proxies(port, server, port, ":mode :full-nat")
                        .replace("eth0", "front"))
                .collect(Collectors.joining());
        weir.runOrReconfigure("{:proxies [%s] :settings {:pin-path \"%s\"}}".formatted(proxies, weir.pinPath()));

        for (String vip : OfficeNetwork.VIP.both()) {
            String curl = "curl -gsS http://" + Endpoint.of(vip, Nginx.PORT);
            String dig = "dig +short +tries=1 @" + vip;
            String psql = "psql -XAtq -U postgres -h " + vip;
            assertOutput(curl + "/name", "web1");
            assertOutput(curl + "/asset | cmp - " + site.lab().file(asset.name()) + " && echo same", "same");
            assertOutput(dig + " web.test", "10.0.0.1");
            assertOutput(dig + " +tcp web.test", "10.0.0.1");
            // Query a record that is large enough to be fragmented. +ignore stops dig from falling back to TCP.
            assertOutput(dig + " +ignore +bufsize=4096 long.test TXT | tr -cd x | wc -c", "3000");
            assertOutput(psql + " -c 'select inet_server_addr()'", server.sameFamilyAs(vip));
            assertOutput(psql + " -c 'select generate_series(1, 1000000)' | tail -n 1", "1000000");
        }
    }

    private void assertOutput(String command, String expected) {
        String output = site.client().run(command).strip();
        Measurements.report("%s: %s", command, output);
        assertThat(output).as(command).isEqualTo(expected);
    }

    private Program psql(String statement) {
        return site.client().start("psql", "-XAtq", "-U", "postgres", "-h", Site.VIP_V4, "-c", statement);
    }

    private CheckResult runCheck(int port, String checkEdn) {
        CheckResult result = site.balancer()
                .in(() -> checks.run(new Probe(
                        Endpoint.of("10.80.1.2", port), EdnFixtures.healthCheck(checkEdn + " :timeout-ms 2000"))));
        Measurements.report("{%s} on port %d: %s", checkEdn, port, result.message());
        return result;
    }

    private void assertCheckPasses(int port, String checkEdn) {
        assertThat(runCheck(port, checkEdn)).as(checkEdn).isInstanceOf(CheckResult.Passed.class);
    }

    private void assertCheckFails(int port, String checkEdn, String expectedMessage) {
        assertThat(runCheck(port, checkEdn))
                .as(checkEdn)
                .isInstanceOfSatisfying(
                        CheckResult.Failed.class,
                        failed -> assertThat(failed.message()).contains(expectedMessage));
    }
}
