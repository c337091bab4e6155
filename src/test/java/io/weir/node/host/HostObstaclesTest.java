// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.linux.NetworkNamespace;
import io.weir.model.Desired;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the diagnosis of problems with a target's replies. The replies arrive on eth1, but the data path is attached
 * only to eth0.
 */
@LabTest
class HostObstaclesTest {

    private static final String CONFIG = """
            {:proxies [{:name "web" :mode %s
                        :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                        :default-target {:ip "10.1.0.2" :port 8080}}]}
            """;

    @AutoClose
    private final Namespaces namespaces = new Namespaces("ho");

    @BeforeEach
    void prepare() {
        namespaces.create("lb");
        namespaces.run(
                "lb",
                "ip link add eth0 type veth peer name eth1; ip link set eth0 up; ip link set eth1 up;"
                        + " ip address add 192.0.2.80/24 dev eth0; ip address add 10.1.0.1/24 dev eth1");
    }

    private List<String> problems(String mode) throws Exception {
        Desired desired = ConfigFile.parse(CONFIG.formatted(mode), "web.edn");
        return NetworkNamespace.run(
                namespaces.path("lb"), () -> Finding.texts(HostProblems.of(desired, Set.of("eth0"))));
    }

    @Test
    void a_firewall_that_drops_the_replies_of_a_target_is_reported() throws Exception {
        assertThat(problems(":nat")).noneMatch(text -> text.contains("the replies of the target"));

        namespaces.run(
                "lb",
                "nft 'table inet filter { chain forward { type filter hook forward priority 0; policy drop; }; }'");

        assertThat(problems(":nat"))
                .anyMatch(text -> text.contains(
                        "drops the replies of the target 10.1.0.2:8080, which the data path does not handle on eth1"));
    }

    @Test
    void full_nat_reports_a_problem_if_weir_is_not_attached_to_the_reply_interface() throws Exception {
        assertThat(problems(":full-nat"))
                .anyMatch(text -> text.startsWith("the targets of web reply to its source addresses on eth1"));
    }
}
