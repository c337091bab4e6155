package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Tests targets that are configured by host name. dnsmasq is the host's only DNS server. */
abstract class NamedTargetCases {

    private static final String TARGET = "{:host \"web.site.test\" :port 8080 :weight 100 :dns-refresh-seconds 1}";

    private final RestartableNode node;

    NamedTargetCases(RestartableNode node) {
        this.node = node;
    }

    @Test
    void a_dns_change_redirects_new_connections_and_keeps_established_ones() throws Exception {
        ControlSite control = node.control();
        Program dnsServer = Dnsmasq.serve(control.site().balancer(), hostsEntry(control, 1));
        node.start(node.config(TARGET));
        try (EchoClient established = control.open()) {
            assertThat(established.request()).isEqualTo("web1");

            dnsServer.stop();
            dnsServer = Dnsmasq.serve(control.site().balancer(), hostsEntry(control, 2));
            Await.until(
                    "new connections go to the new address",
                    () -> control.request().equals("web2"));
            assertThat(established.request()).isEqualTo("web1");

            dnsServer.stop();
            String address = control.site().serverV4(2).address().toString();
            Await.until("the address is stored", () -> read(node.dnsCache()).contains(address));
            node.process().kill();
            node.start(node.config(TARGET));
            assertThat(control.request()).isEqualTo("web2");
            assertThat(established.request()).isEqualTo("web1");
        }
        Measurements.report("a connection survived a DNS change, a DNS outage and a restart of Weir");
    }

    @Test
    void startup_fails_cleanly_if_a_target_name_does_not_resolve() {
        try (ControlSite control = ControlSite.withoutNode(1)) {
            Dnsmasq.serve(control.site().balancer(), "10.0.0.1 other.site.test\n");
            Program.Exit result = new RestartableNode(control)
                    .launch(control.config(TARGET, "", ""))
                    .awaitExit();
            assertThat(result.status())
                    .as("exit code; systemd would not restart after 2")
                    .isEqualTo(1);
            assertThat(result.errors())
                    .anyMatch(line ->
                            line.matches(".*weir\\.edn:[0-9]+: proxies\\[0]\\.default-target\\[0]\\.host: no address is"
                                    + " known for the target web\\.site\\.test: no such name; correct the name, .*"));
            assertThat(control.weir().pinPath()).doesNotExist();
        }
    }

    private static String hostsEntry(ControlSite control, int number) {
        return control.site().serverV4(number).address() + " web.site.test\n";
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (java.io.IOException missing) {
            return "";
        }
    }
}
