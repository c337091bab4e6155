// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.NetworkNamespace;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import org.junit.jupiter.api.Test;

@LabTest
class NeighbourSolicitationsTest {

    @Test
    void a_solicitation_is_repeated_unless_a_program_maintains_the_neighbour_entry() throws Exception {
        try (Namespaces namespaces = new Namespaces("ns")) {
            // Turn off duplicate address detection and delay retries, so that the kernel sends no solicitation itself.
            Namespaces.sysctl(namespaces.create("lb"), "net.ipv6.conf.default.accept_dad=0");
            namespaces.create("peer");
            namespaces.connect("lb", "front", "peer", "eth0");
            Namespaces.sysctl(namespaces.path("lb"), "net.ipv6.neigh.front.retrans_time_ms=600000");
            namespaces.run("lb", """
                    ip address add fe80::1/64 dev front nodad
                    ip neighbour add fd09::2 dev front use
                    ip neighbour add fd09::3 dev front use extern_learn""");
            long before = solicitationsSent(namespaces);

            NetworkNamespace.run(namespaces.path("lb"), () -> {
                NeighbourSolicitations.repeatUnanswered();
                return true;
            });

            assertThat(solicitationsSent(namespaces)).isEqualTo(before + 1);
            assertThat(namespaces.run("lb", "ip neighbour show fd09::2")).contains("INCOMPLETE");
            assertThat(namespaces.run("lb", "ip neighbour show fd09::3")).contains("INCOMPLETE", "extern_learn");
        }
    }

    private static long solicitationsSent(Namespaces namespaces) {
        return Long.parseLong(namespaces
                .run("lb", "awk '/^Icmp6OutNeighborSolicits/ { print $2 }' /proc/net/snmp6")
                .strip());
    }
}
