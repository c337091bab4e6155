// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.failover.LocalHttp;
import io.weir.node.host.PinLock;
import io.weir.testing.BuiltProgram;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests configuration revisions with two nodes in full NAT mode. Clients connect to each node's own address. */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class RevisionsTest {

    private static final String PROXIES = """
            :proxies [{:name "web" :listen {:port 80} :mode :full-nat
                       :default-target ["192.0.2.21:80"]} ; the first server
                      ]""";

    private static final Program[] NODES = new Program[3];
    private static final Host[] HOSTS = new Host[3];
    private static String hostsFile;
    private static Lab lab;
    private static Host client;

    @BeforeAll
    static void start() throws IOException {
        lab = new Lab();
        Switch lan = new Switch(lab);
        client = lan.addHost("client", 10);
        Backend.start(lan.addHost("web1", 21), "web1", 80);
        Backend.start(lan.addHost("web2", 22), "web2", 80);
        for (String secret : List.of("keyring", "api-key")) {
            lab.writeKey(secret);
        }
        hostsFile = Files.readString(Path.of("/etc/hosts")) + "\n";
        lab.write("hosts", hostsFile);
        for (int node = 1; node <= 2; node++) {
            HOSTS[node] = lan.addHost("lb" + node, node);
            launchNode(node, node == 1 ? PROXIES : "", true);
        }
        NODES[1].awaitLine(line -> line.contains(" ready: "));
        NODES[2].awaitLine(line -> line.contains(" revision 1 by "));
        NODES[2].awaitLine(line -> line.contains(" ready: "));
    }

    @AfterAll
    static void stop() {
        lab.close();
    }

    @Test
    @Order(1)
    void a_configuration_change_on_one_node_reaches_both_nodes_and_keeps_open_connections() throws IOException {
        try (EchoClient existing = EchoClient.tcp(client, "192.0.2.2", 80)) {
            assertThat(existing.requestDetails().server()).isEqualTo("web1");
            assertThat(weir(2, "target", "add", "web", "192.0.2.22:80"))
                    .contains(
                            "web: 50 % of new connections go to a different target", "revision 2 is active on 2 nodes");
            String text = weir(1, "history", "current");
            assertThat(text).contains("; the first server").doesNotContain(":cluster");
            String file =
                    lab.write("new.edn", text.replace("\"192.0.2.21:80\"", "")).toString();

            assertThat(weir(1, "apply", file, "--yes"))
                    .contains("1 connection stays on a removed target", "revision 3 is active on 2 nodes");

            assertThat(respondingServers()).containsOnly("web2");
            assertThat(existing.requestDetails().server()).isEqualTo("web1");
            assertThat(weir(2, "apply", file, "--yes")).contains("was made from an earlier revision than 3");
        }
    }

    @Test
    @Order(2)
    void no_node_applies_a_configuration_change_if_one_node_refuses_it() throws IOException {
        assertThat(apply(PROXIES.replace(":mode", ":health-check {:type :command :command \"of-1\"} :mode"), ""))
                .contains("nothing has changed, because lb-2 refuses it", "of-1");
        assertThat(api(1, "revisions", "")).doesNotContain("\"number\":4");
        assertThat(respondingServers()).containsOnly("web2");
    }

    @Test
    @Order(3)
    void a_cluster_join_token_can_fetch_the_cluster_keys_only_once() throws IOException {
        String token = api(1, "cluster/invite", "{}").replaceAll(".*--token (\\w+).*", "$1");
        String[] join = {
            "setup",
            "--join",
            "192.0.2.1",
            "--token",
            token,
            "--etc",
            lab.file("etc").toString(),
            "--yes"
        };

        assertThat(run(client, join)).contains("wrote ");

        assertThat(lab.file("etc/weir/keyring")).hasSameTextualContentAs(lab.file("keyring"));
        assertThat(lab.file("etc/weir/weir.edn"))
                .content()
                .contains(":revisions true")
                .doesNotContain("lb-1", ":proxies");
        assertThat(run(client, join)).contains("refused the token");
    }

    @Test
    @Order(4)
    void a_host_holds_a_newly_configured_VIP_only_while_it_is_the_VRRP_master() {
        assertThat(apply(
                        PROXIES.replace("21:80", "22:80")
                                .replace(
                                        ":port 80", ":port 80 :addresses [\"192.0.2.1\" \"192.0.2.2\" \"192.0.2.81\"]"),
                        ""))
                .contains("active on 2 nodes");
        // The script "weir-vips" treats this host as the VRRP master if the host has 192.0.2.80. So the test changes
        // the host's role by adding or deleting that address.
        String syncVipsCommand = "bash " + Path.of("cluster-config/weir-vips").toAbsolutePath() + " " + lab.pins("lb2")
                + " 192.0.2.80; ip -brief address";
        try {
            HOSTS[2].run("ip address add 192.0.2.80/32 dev eth0");
            Await.until(
                    "the master has the new VIP",
                    () -> HOSTS[2].run(syncVipsCommand).contains("192.0.2.81/32"));
            assertThat(HOSTS[2].run("ip address del 192.0.2.80/32 dev eth0; " + syncVipsCommand))
                    .contains("192.0.2.2/24")
                    .doesNotContain("/32");
        } finally {
            HOSTS[2].run("rm -f /run/weir-vips."
                    + lab.pins("lb2").toString().substring(1).replace("/", "%2f"));
        }
    }

    @Test
    @Order(5)
    void an_unconfirmed_change_is_rolled_back_even_if_the_originating_node_dies() throws IOException {
        // Apply a change that is rolled back after 6 s unless it is confirmed. That leaves enough time to kill the node
        // and open a connection, even on a slow machine.
        assertThat(apply(PROXIES, ", \"confirm-sec\": 6")).contains("it is rolled back in 6 s");
        NODES[1].kill();
        assertThat(respondingServer(2)).isEqualTo("web1");
        NODES[2].awaitLine(line -> line.contains("revision 5 was not confirmed"));
        assertThat(respondingServer(2)).isEqualTo("web2");

        assertThat(api(2, "revisions/rollback", "{}")).contains("was already rolled back");
        assertThat(weir(2, "rollback", "1")).contains("revision 7 is active on 1 node");
        // Start the node with a configuration file that refers to a missing access list. The start must succeed,
        // because the node takes its proxies from the stored cluster configuration, not from the file.
        String withMissingList = PROXIES.replace(":mode", ":deny {:file \"" + lab.file("missing.txt") + "\"} :mode");
        launchNode(1, withMissingList, true).awaitLine(line -> line.contains("revision 7 by "));
        assertThat(respondingServers()).containsOnly("web1");
    }

    @Test
    @Order(6)
    void an_access_list_is_replicated_to_all_nodes_and_changes_only_on_reload() throws IOException {
        NODES[1].awaitLine(line -> line.contains(" ready: "));
        Path list = lab.write("blocked.txt", "198.51.100.1\n");
        assertThat(apply(PROXIES.replace(":mode", ":deny {:file \"" + list + "\"} :mode"), ""))
                .contains("active on 2 nodes");
        String originalChecksum = checksum(2);

        Files.writeString(list, "");
        assertThat(weir(2, "target", "weight", "web", "192.0.2.21:80", "50")).contains("active on 2 nodes");
        assertThat(List.of(checksum(1), checksum(2))).containsOnly(originalChecksum);

        Files.writeString(list, "198.51.100.1\n198.51.100.2\n");
        assertThat(api(1, "reload", "{}")).contains("proxies[web].deny.checksum");
        assertThat(checksum(2)).isEqualTo(checksum(1)).isNotEqualTo(originalChecksum);
        Await.until("lb-2 lists the revision", () -> api(2, "revisions", "").contains("blocked.txt has 2 prefixes"));
        assertThat(api(2, "revisions/current", ""))
                .containsOnlyOnce(";; weir-list 1 ")
                .contains("\"lists\":\";; weir-list 1 ");

        Files.delete(list);
        assertThat(api(2, "revisions/rollback", "{}")).contains("active on 2 nodes");
        assertThat(List.of(checksum(1), checksum(2))).containsOnly(originalChecksum);
    }

    private static String checksum(int node) {
        String config = api(node, "config", "");
        assertThat(config).contains("\"checksum\"");
        return config.replaceAll("(?s).*\"checksum\":\"(\\w+).*", "$1");
    }

    @Test
    @Order(7)
    void a_rollback_needs_neither_DNS_nor_a_writable_disk() throws IOException {
        Files.writeString(lab.file("hosts"), hostsFile + "192.0.2.22 old.test\n192.0.2.99 office.test\n");
        String withHostNames = PROXIES.replace("\"192.0.2.21:80\"", "\"old.test:80\"")
                .replace(":mode", ":source-routes [{:source \"office.test\" :target \"192.0.2.21:80\"}] :mode");
        assertThat(apply(withHostNames, "")).contains("active on 2 nodes");
        assertThat(apply(PROXIES, "")).contains("active on 2 nodes");
        Files.writeString(lab.file("hosts"), hostsFile);
        Path blockingDirectory;
        try (Stream<Path> state = Files.list(lab.file("state2"))) {
            blockingDirectory = Files.createDirectories(
                    state.filter(Files::isDirectory).findFirst().orElseThrow().resolve("staged.new/full"));
        }
        assertThat(apply(PROXIES.replace("21:80", "22:80"), "")).contains("lb-2 refuses it: it cannot be stored");

        assertThat(api(1, "revisions/rollback", "{}")).contains("active on 2 nodes");

        assertThat(respondingServers()).containsOnly("web2");
        NODES[2].awaitLine(line -> line.contains("outage state_not_stored"));
        Files.delete(blockingDirectory);
        assertThat(apply(PROXIES, "")).contains("active on 2 nodes");
    }

    @Test
    @Order(8)
    void a_rollback_failure_on_one_node_cancels_the_rollback_on_both_nodes() throws IOException {
        for (int node = 1; node <= 2; node++) {
            HOSTS[node].run("ip link add extra0 up type veth peer name extra1");
        }
        String onBothInterfaces =
                PROXIES.replace("21:80", "22:80").replace(":port 80", ":port 80 :interfaces [\"eth0\" \"extra0\"]");
        Await.until(
                "both nodes know the interface",
                () -> apply(onBothInterfaces, "").contains("active on 2 nodes"));
        assertThat(apply(PROXIES.replace(":port 80", ":port 80 :interfaces [\"eth0\"]"), ""))
                .contains("active on 2 nodes");
        // Make the rollback fail on node 2, by replacing extra0 with a tun device of the same name. The configuration
        // still passes validation, but the data path cannot attach to the device.
        HOSTS[2].run("ip link delete extra0");
        // Wait for node 2 to notice the deletion. Until then, a dry run would succeed with the old extra0.
        awaitRollbackDryRun("there is no interface of this name");
        HOSTS[2].run("ip tuntap add extra0 mode tun");
        awaitRollbackDryRun("2 nodes can run it");

        assertThat(api(1, "revisions/rollback", "{}")).contains("was reverted, because it failed on lb-2");

        assertThat(respondingServers()).containsOnly("web1");
        assertThat(apply(PROXIES, "")).contains("active on 2 nodes");
    }

    private static void awaitRollbackDryRun(String answer) {
        Await.until(
                "a dry run of the rollback answers: " + answer,
                () -> api(1, "revisions/rollback?dry-run=true", "{}").contains(answer));
    }

    @Test
    @Order(9)
    void an_automatic_rollback_can_restore_a_target_whose_host_name_no_longer_resolves() throws IOException {
        Files.writeString(lab.file("hosts"), hostsFile + "192.0.2.22 gone.test\n");
        assertThat(apply(PROXIES.replace("192.0.2.21:80", "gone.test:80"), "")).contains("active on 2 nodes");
        Files.writeString(lab.file("hosts"), hostsFile);

        assertThat(apply(PROXIES, ", \"confirm-sec\": 2")).contains("it is rolled back in 2 s");

        for (int node : List.of(1, 2)) {
            Await.until(
                    "lb-" + node + " has reverted",
                    () -> api(node, "config", "").contains("gone.test"));
        }

        assertThat(respondingServers()).containsOnly("web2");
        assertThat(apply(PROXIES, "")).contains("active on 2 nodes");
    }

    @Test
    @Order(10)
    void forced_standby_works_when_the_state_directory_cannot_be_written() throws IOException {
        String standbyFile = "state2/standby-%08x".formatted(PinLock.pathHash(lab.pins("lb2")));
        Path blockingDirectory = Files.createDirectories(lab.file(standbyFile + ".new/full"));

        api(2, "standby?force=true", "{}");

        NODES[2].awaitLine(line -> line.contains("the standby ends with the next reboot"));
        assertThat(HOSTS[2].run("curl -sS http://127.0.0.1:8081/ready")).contains("in standby");
        Files.delete(blockingDirectory);
        weir(2, "standby", "--off");
        assertThat(HOSTS[2].run("curl -sS http://127.0.0.1:8081/ready")).doesNotContain("in standby");
    }

    @Test
    @Order(11)
    void the_check_command_warns_if_a_change_needs_a_restart() throws IOException {
        Path file = lab.file("lb2.edn");
        String runningConfig = Files.readString(file);
        Files.writeString(file, runningConfig.replace(":max-connections 2000", ":max-connections 3000"));
        List<String> command = Stream.concat(
                        Stream.of("env", "STATE_DIRECTORY=" + lab.file("state2")),
                        BuiltProgram.command("check", "-c", file.toString()).stream())
                .toList();

        List<String> output =
                HOSTS[2].start(command.toArray(String[]::new)).awaitExit().output();
        Files.writeString(file, runningConfig);

        assertThat(output)
                .anyMatch(line -> line.contains("is valid: web on"))
                .anyMatch(line -> line.contains("the node starts with revision"))
                .anyMatch(line -> line.contains("'weir reload' would refuse it") && line.contains("max-connections"));
    }

    @Test
    @Order(12)
    void both_nodes_warn_when_only_one_is_reconfigured() {
        // Turn off configuration sync, so that the API call changes only lb-1.
        NODES[1].stop();
        launchNode(1, PROXIES, false).awaitLine(line -> line.contains(" ready: "));
        api(1, "proxies", "{\"name\": \"mail\", \"listen\": {\"port\": 25}, \"default-target\": \"192.0.2.21:25\"}");

        NODES[1].awaitLine(line -> line.contains("outage config_unsaved"));
        NODES[2].awaitLine(line -> line.contains("outage config_differs"));
        Await.until(
                "the status reports the mismatch",
                () -> api(2, "status", "").contains("lb-1 has a different configuration"));
        assertThat(HOSTS[2].run("curl -sS http://127.0.0.1:9090/metrics"))
                .contains("lb_outages{kind=\"config_differs\"} 1");
        assertThat(weir(1, "cluster", "diff")).containsPattern("-> lb-2:\n.*mail.*\n.*-> the local file:\n.*mail");
    }

    @Test
    @Order(13)
    void the_api_reports_the_running_revision_and_the_vrrp_role_of_the_peer() throws IOException {
        assertThat(api(1, "status", "")).contains("\"revision\":null");
        assertThat(api(2, "status", "")).containsPattern("\"revision\":\\{\"number\":\\d+,.*\"state\":\"running\"");

        for (String role : List.of("master", "backup")) {
            String line = "INSTANCE \"clients\" " + role.toUpperCase(Locale.ROOT) + " 100\n";
            Files.writeString(lab.file("vrrp1"), line, StandardOpenOption.WRITE);
            Await.until(
                    "lb-2 knows the role of lb-1",
                    () -> api(2, "cluster/nodes", "").contains("\"peer-roles\":[\"" + role + "\"]"));
        }
    }

    private static Program launchNode(int node, String proxies, boolean usesRevisions) {
        NODES[node] = RevisionNode.start(HOSTS[node], node, proxies, usesRevisions);
        return NODES[node];
    }

    private static String weir(int node, String... arguments) {
        return run(
                HOSTS[node],
                Stream.concat(
                                Stream.of(arguments),
                                Stream.of("--key-file", lab.file("api-key").toString()))
                        .toArray(String[]::new));
    }

    private static String run(Host host, String... arguments) {
        Program.Exit exit = host.weir(arguments);
        return String.join("\n", exit.output()) + String.join("\n", exit.errors());
    }

    private static String apply(String proxies, String extraJson) {
        return api(
                1,
                "revisions",
                "{\"text\": " + new com.fasterxml.jackson.databind.node.TextNode("{" + proxies + "}") + extraJson
                        + "}");
    }

    private static String api(int node, String path, String body) {
        return new LocalHttp(Path.of("/run/netns", HOSTS[node].namespace()))
                .api(body.isEmpty() ? "GET" : "POST", path, body, "X-API-Key: " + Lab.KEY);
    }

    private static List<String> respondingServers() throws IOException {
        return List.of(respondingServer(1), respondingServer(2));
    }

    private static String respondingServer(int node) throws IOException {
        try (EchoClient connection = EchoClient.tcp(client, "192.0.2." + node, 80)) {
            return connection.requestDetails().server();
        }
    }
}
