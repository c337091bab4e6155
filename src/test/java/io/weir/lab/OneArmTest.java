// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.lab.Site.Frames;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs two groups of tests on one node of a one-arm {@link Site}. The order matters, because the second group removes a
 * server's IPv6 address.
 */
@LabTest
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class OneArmTest {

    private static Site site;
    private static Weir weir;

    @BeforeAll
    static void build() {
        site = Site.oneArm(2, Frames.NO_OFFLOADS);
        weir = new Weir(site.balancer(), "weir");
    }

    @AfterAll
    static void close() {
        site.close();
    }

    @Nested
    @Order(1)
    @ParameterizedClass(name = "{0}")
    @EnumSource(names = {"NATIVE"})
    class Topologies extends TopologyCases {
        Topologies() {
            super(site, weir);
        }
    }

    @Nested
    @Order(2)
    @ParameterizedClass(name = "{0}")
    @EnumSource(XdpMode.class)
    class TargetAddresses extends TargetAddressCases {
        TargetAddresses() {
            super(site, weir);
        }
    }
}
