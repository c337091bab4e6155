// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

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

/** Tests SNI routing on one node. The nested class {@code Faults} runs last, because it kills the node's process. */
@LabTest
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class SniTest {

    private static SniSite sni;

    @BeforeAll
    static void build() {
        sni = new SniSite(XdpMode.NATIVE);
    }

    @AfterAll
    static void close() {
        sni.close();
    }

    @Nested
    @Order(1)
    @ParameterizedClass(name = "{0}")
    @EnumSource(names = {"NATIVE", "GENERIC", "TC"})
    class Routing extends SniCases {
        Routing() {
            super(sni);
        }
    }

    @Nested
    @Order(2)
    class Faults extends SniFaultCases {
        Faults() {
            super(sni);
        }
    }
}
