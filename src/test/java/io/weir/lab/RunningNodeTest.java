package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Settings.XdpMode;
import io.weir.node.host.RuntimeFile;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests how a running node reacts to commands, to signals, and to a second instance. All tests share one node. */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class RunningNodeTest {

    private static Site site;
    private static Weir weir;
    private static String pinPath;
    private static String configFile;
    private static Program node;
    private static DetachCheck detach;

    @BeforeAll
    static void start() {
        site = Site.twoArm(2, Frames.OFFLOADED);
        weir = new Weir(site.balancer(), "weir");
        pinPath = weir.pinPath().toString();
        detach = new DetachCheck(site.balancer(), weir, "front");
        configFile = site.lab().write("weir.edn", config("")).toString();
        site.balancer().run("chmod 600 " + configFile); // otherwise Weir warns that others can read the API key
        node = weir.start(List.of(), "run", configFile, "--watch");
        node.awaitLine(line -> line.contains(" ready: "));
    }

    @AfterEach
    void restoreConfiguration() {
        if (node.isAlive()) {
            weir.reconfigure(config(""));
        }
    }

    @AfterAll
    static void close() {
        site.close();
    }

    @Test
    @Order(1) // runs first, because another test also sends SIGHUP and causes the same log line
    void sighup_reloads_the_configuration_file() {
        site.balancer().run("kill -HUP " + node.pid());
        awaitLog("reload (SIGHUP): nothing has changed");
    }

    @Test
    @Order(2) // runs early, because later tests add warnings to the node's log
    void a_second_node_cannot_use_the_pin_path_or_interfaces_of_a_running_node() {
        Weir other = new Weir(site.balancer(), "other");
        Program.Exit sameInterface = other.launch(
                        config("").replace(pinPath, other.pinPath().toString()))
                .awaitExit();
        assertThat(sameInterface.status()).isEqualTo(1);
        assertThat(sameInterface.output()).isEmpty();
        assertThat(sameInterface.errors().stream().filter(line -> !line.contains(" INFO ")))
                .singleElement()
                .asString()
                .startsWith("weir: interface front is held by the data path under " + pinPath + ": ");
        assertThat(other.pinPath()).doesNotExist();

        Program.Exit samePinPath =
                weir.start(List.of(), "run", "-c", configFile).awaitExit();
        BadStartTest.assertRefused(samePinPath, 1, "another weir runs on " + pinPath + " (process ", "stop it first");

        assertThat(node.errors()).noneMatch(line -> line.contains("WARN") || line.contains("ERROR"));
        assertThat(ParallelClients.countByServer(20, () -> EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)))
                .containsEntry("web1", 20);
    }

    @Test
    void a_configuration_change_can_be_previewed_and_then_reloaded() throws IOException {
        Path newFile = site.lab().write("weir.edn.new", config("").replace(":port 8080", ":port 9090"));
        String added = "proxies[web].default-target[10.80.1.2:9090]: none -> ";
        assertThat(weir.commandOutput("check", "--diff", "-c", newFile.toString()))
                .anyMatch(line -> line.contains(added));

        Files.move(newFile, Path.of(configFile), StandardCopyOption.REPLACE_EXISTING);
        awaitLog(added);
        awaitLog("reload (the file has changed): 2 changes");
        assertThat(weir.commandOutput("status")).anyMatch(line -> line.contains("10.80.1.2:9090"));
        assertThat(runCommand("reload", "--pin-path", pinPath))
                .isEqualTo(new Program.Exit(0, List.of("nothing has changed"), List.of()));

        weir.writeConfig(config(":max-connections 5 :udp-timeout-sec 7"));
        awaitLog("settings.max-connections: cannot change while weir runs");
        BadStartTest.assertRefused(
                runCommand("reload", "--pin-path", pinPath),
                2,
                "weir.edn:7: settings.max-connections: cannot change while weir runs");
    }

    @Test
    void commands_warn_about_a_damaged_config_file_and_still_reach_the_running_node() {
        weir.writeConfig("{:proxies [");

        Program.Exit drain = runCommand("drain", "10.80.2.2:81", "-c", configFile);
        assertThat(drain.status()).as("%s", drain).isZero();
        assertThat(drain.errors()).singleElement().asString().startsWith("weir: warning: " + configFile + ":1: ");

        Program.Exit mistyped = weir.command("status", "-c", configFile + "x");
        assertThat(mistyped.status()).as("%s", mistyped).isEqualTo(2);
    }

    @Nested
    @Order(1)
    class SharedHost extends SharedHostCases {
        SharedHost() {
            super(site, weir, node);
        }

        @Override
        void switchMode(XdpMode mode) {
            weir.reconfigure(config(":xdp-mode :" + mode.name().toLowerCase(Locale.ROOT)));
        }

        @Override
        boolean reportsRenamedInterface() {
            return site.balancer()
                    .run("curl -sSf --noproxy '*' -H 'X-API-Key: correct-horse' 127.0.0.1:9000/api/v1/interfaces")
                    .contains("the interface was renamed");
        }
    }

    /** Stops the node while it is the VRRP master, and removes its data path. */
    @Nested
    @Order(2)
    @TestMethodOrder(MethodOrderer.OrderAnnotation.class)
    class Stop {

        @Test
        @Order(1)
        void detach_is_refused_on_the_vrrp_master_even_if_weir_is_stopped() throws IOException {
            Path fifo = site.lab().file("vrrp");
            weir.reconfigure(config(":xdp-mode :tc :vrrp-notify-fifo \"" + fifo + "\"")
                    .replace("{:proxies [", "{:proxies [" + detach.loopbackProxy()));
            Await.until("the node listens to keepalived", () -> Files.exists(fifo));
            Files.writeString(fifo, "INSTANCE \"clients\" MASTER 100\n", StandardOpenOption.WRITE);
            awaitLog("VRRP instance clients");
            assertDetachRefused();

            detach.stop(node, site.client(), "tc");

            assertDetachRefused();
            try (EchoClient connection = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
                connection.request();
            }
        }

        @Test
        @Order(2)
        void the_data_path_stays_attached_after_sigterm() {
            assertThat(weir.pinPath()).isDirectory();

            List<String> netnsExecPrefix =
                    List.of("ip", "netns", "exec", site.balancer().namespace());
            BadStartTest.assertRefused(
                    weir.start(netnsExecPrefix, "status", "--pin-path", pinPath).awaitExit(),
                    3,
                    "the data path under " + pinPath + " is hidden here",
                    "nsenter --net=/run/netns/");
            assertThat(String.join("\n", weir.commandOutput("status", "-v")))
                    .contains("front", "192.0.2.80:80", "10.80.1.2:8080");
        }

        @Test
        @Order(3)
        void detach_succeeds_after_the_vips_are_removed() {
            site.balancer()
                    .ip("addr del " + Site.VIP_V4 + "/32 dev front", "addr del " + Site.VIP_V6 + "/128 dev front");

            // The file ROLES stores the VRRP roles that keepalived last reported. It is not part of the data path, so
            // "weir detach" may leave it behind.
            detach.assertDetachLeavesNothing(RuntimeFile.ROLES);

            BadStartTest.assertRefused(
                    runCommand("status", "--pin-path", pinPath), 3, "nothing is pinned under " + pinPath);
            BadStartTest.assertRefused(
                    runCommand("reload", "--pin-path", pinPath), 3, "no node is running with the pin path " + pinPath);
        }

        private void assertDetachRefused() {
            Program.Exit refused = runCommand("detach", "--pin-path", pinPath);
            assertThat(refused.status()).isEqualTo(1);
            assertThat(refused.errors())
                    .singleElement()
                    .asString()
                    .startsWith("weir: this host holds VRRP VIPs (" + Site.VIP_V4 + " on front, " + Site.VIP_V6
                            + " on front), and their connections would end")
                    .contains("stop keepalived", "--force");
        }
    }

    private static void awaitLog(String text) {
        node.awaitLine(line -> line.contains(text));
    }

    private static Program.Exit runCommand(String... arguments) {
        return weir.start(List.of(), arguments).awaitExit();
    }

    private static String config(String settings) {
        return """
                {:proxies [{:name "web" :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.80.1.2" :port 8080}}
                           {:name "web6" :listen {:interfaces ["front"] :address "2001:db8::80" :port 80}
                            :default-target "[fd80:1::2]:8080"}
                           {:name "pair" :listen {:interfaces ["front"] :address "192.0.2.80" :port 81}
                            :default-target [{:ip "10.80.1.2" :port 81 :weight 50} {:ip "10.80.2.2" :port 81 :weight 50}]}]
                 :settings {:pin-path "%s" %s
                            :protect-targets true :admin-api {:enabled true :port 9000 :api-key "correct-horse"}}}
                """.formatted(pinPath, settings);
    }
}
