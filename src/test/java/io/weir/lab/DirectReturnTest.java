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

/**
 * Tests direct server return on one node. {@link DirectReturnCases} must run first, because it needs a server that does
 * not have the VIP configured. {@link DirectReturnBalancingCases} then configures the VIP on that server.
 */
@LabTest
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class DirectReturnTest {

    private static OfficeNetwork office;

    @BeforeAll
    static void build() {
        office = new OfficeNetwork(XdpMode.NATIVE);
    }

    @AfterAll
    static void close() {
        office.close();
    }

    @Nested
    @Order(1)
    @ParameterizedClass(name = "{0}")
    @EnumSource(names = {"NATIVE", "GENERIC", "TC"})
    class Forwarding extends DirectReturnCases {
        Forwarding() {
            super(office);
        }
    }

    @Nested
    @Order(2)
    class Balancing extends DirectReturnBalancingCases {
        Balancing() {
            super(office);
        }
    }

    /**
     * Tests rebalancing in all forwarding modes. These tests are nested in this class because they need a network that
     * supports direct server return.
     */
    @Nested
    @Order(3)
    class Rebalancing extends RebalanceCases {
        Rebalancing() {
            super(office);
        }
    }
}
