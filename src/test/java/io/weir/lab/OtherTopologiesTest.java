// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.lab.Site.Frames;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs the lab tests for those combinations of network topology and XDP mode that {@link OneArmTest} and {@link
 * TwoArmTest} do not cover.
 */
@LabTest
@Tag("slow")
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class OtherTopologiesTest {

    private static Site oneArm;
    private static Site twoArm;

    @BeforeAll
    static void build() {
        oneArm = Site.oneArm(2, Frames.OFFLOADED);
        twoArm = Site.twoArm(2, Frames.NO_OFFLOADS);
    }

    @AfterAll
    static void close() {
        oneArm.close();
        twoArm.close();
    }

    @Nested
    @Order(1)
    @ParameterizedClass(name = "{0}")
    @EnumSource(names = {"GENERIC", "TC"})
    class OneArm extends TopologyCases {
        OneArm() {
            super(oneArm, new Weir(oneArm.balancer(), "weir"));
        }
    }

    @Nested
    @Order(2)
    @ParameterizedClass(name = "{0}")
    @EnumSource(names = {"NATIVE"})
    class TwoArm extends TopologyCases {
        TwoArm() {
            super(twoArm, new Weir(twoArm.balancer(), "weir"));
        }
    }
}
