package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/** Tests a node on a host where the nft command is not installed. */
@LabTest
class WithoutNftTest {

    /**
     * A wrapper command that hides nft by shortening PATH. The wrapper also drops the capabilities for loading BPF
     * programs, so that {@code weir check} skips its slow trial load of the programs.
     */
    private static final List<String> WITHOUT_NFT =
            List.of("setpriv", "--bounding-set=-sys_admin,-bpf", "--inh-caps=-all", "env", "PATH=/usr/bin");

    /** Also checks that the command stops warning once the firewall drops forwarded packets by default. */
    @Test
    void the_check_command_warns_if_clients_can_reach_a_backend_directly() {
        try (Lab lab = new Lab()) {
            Host lb = lab.host("lb");
            lab.link(lb, "eth0", lab.host("client"), "eth0");
            lab.link(lb, "eth1", lab.host("web"), "eth0");
            lb.address("eth0", "192.0.2.1/24");
            lb.address("eth1", "10.0.0.251/24");
            String file = lab.write("weir.edn", """
                    {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.1" :port 80}
                                :default-target {:ip "10.0.0.1" :port 80}}]}
                    """).toString();
            Weir weir = new Weir(lb, "lb");
            Supplier<String> check = () ->
                    String.join("\n", weir.start(WITHOUT_NFT, "check", file).awaitSuccess());

            lb.run("nft 'add table ip t; add chain ip t in { type filter hook input priority 0; policy drop; };"
                    + " add chain ip t on { type filter hook forward priority 0; }'");
            assertThat(check.get())
                    .contains("hosts on eth0 reach every port of 10.0.0.1")
                    .doesNotContain("unless");

            lb.run("nft add rule ip t on tcp dport 22 drop");
            assertThat(check.get()).contains("unless a firewall rule stops them");

            lb.run("nft 'add chain ip t on { policy drop; }'");
            assertThat(check.get()).doesNotContain("reach every port");
        }
    }
}
