// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.testing.LabTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;

/** Runs groups of tests that restart their node. Each group reuses the process that the previous group started. */
@LabTest
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class RestartableNodeTest {

    private static RestartableNode node;

    @BeforeAll
    static void prepare() {
        node = new RestartableNode(ControlSite.withoutNode(3));
    }

    @AfterAll
    static void stop() {
        node.control().close();
    }

    /** Runs first, because it tests the first start. */
    @Nested
    @Order(1)
    class NamedTargets extends NamedTargetCases {
        NamedTargets() {
            super(node);
        }
    }

    @Nested
    @Order(2)
    class DiscoveredTargets extends DiscoveryCases {
        DiscoveredTargets() {
            super(node);
        }
    }

    @Nested
    @Order(3)
    class RemovedListeners extends RemovedListenerCases {
        RemovedListeners() {
            super(node);
        }
    }

    @Nested
    @Order(4)
    class Downloads extends RestartSurvivalCases {
        Downloads() {
            super(node);
        }
    }

    /** Runs last, because it changes the client's routes. */
    @Nested
    @Order(5)
    class Outsiders extends OutsiderCases {
        Outsiders() {
            super(node);
        }
    }
}
