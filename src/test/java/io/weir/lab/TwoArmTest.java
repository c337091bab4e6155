// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.lab.Site.Frames;
import io.weir.model.Mode;
import io.weir.model.Settings;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs several nested test classes on one node, which has separate interfaces for clients and servers ("two-arm"). Each
 * class uses its own client ports.
 *
 * <p>The order matters: the first three classes need veth offloads, and the later classes disable offloads.
 */
@LabTest
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class TwoArmTest {

    private static Site site;
    private static Weir weir;

    @BeforeAll
    static void build() {
        site = Site.twoArm(3, Frames.OFFLOADED);
        weir = new Weir(site.balancer(), "weir");
    }

    @AfterAll
    static void close() {
        site.close();
    }

    /** Runs first, because it checks the hosts' total retransmission counters, which other tests would increase. */
    @Nested
    @Order(1)
    class PortReuse {
        @Test
        void reusing_source_ports_causes_no_syn_retransmissions() throws Exception {
            PortChurn.run(site, weir, 3 * 16_384, "1024 49151");
        }
    }

    @Nested
    @Order(2)
    class Nat extends NatCases {
        Nat() {
            super(site, weir);
        }
    }

    @Nested
    @Order(3)
    @ParameterizedClass(name = "{0}")
    @EnumSource(names = {"GENERIC", "TC"})
    class Topologies extends TopologyCases {
        Topologies() {
            super(site, weir);
        }
    }

    @Nested
    @Order(4)
    class ManualFirewall extends ManualFirewallCases {
        ManualFirewall() {
            super(site, weir);
        }
    }

    /** Runs last, because it fills the flow table. */
    @Nested
    @Order(5)
    class Flood {
        @Test
        void old_and_new_connections_work_during_a_syn_flood() throws Exception {
            site.links().forEach(Link::withoutOffloads);
            site.client().setEphemeralPorts(4000, 28_000);
            SynFloodCheck.flood(site, weir, Settings.DEFAULT, Mode.NAT, Mode.FULL_NAT);
        }
    }
}
