// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.lab.PortChurn.CONNECTIONS_PER_SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs {@link PortChurn} for three minutes. {@link TwoArmTest} has a short version. */
@LabTest
@Tag("slow")
@Tag("alone") // the clients need the CPUs to reach their connection rate
class PortReuseTest {

    @Test
    void reusing_nat_ports_causes_no_syn_retransmissions_at_10000_connections_per_second() throws Exception {
        try (Site site = Site.twoArm(1, Site.Frames.OFFLOADED)) {
            double rate =
                    PortChurn.run(site, new Weir(site.balancer(), "weir"), 180 * CONNECTIONS_PER_SECOND, "32768 60999");
            assertThat(rate).isGreaterThan(0.99 * CONNECTIONS_PER_SECOND);
        }
    }
}
