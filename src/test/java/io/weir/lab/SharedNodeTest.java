// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.testing.BrowserTest;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;

/**
 * Runs several groups of tests on one node, because starting a node takes longer than most of the tests. Each nested
 * class loads the configuration that it needs, and undoes its changes to the network. To run one group, use {@code
 * ./weir test 'SharedNodeTest$Drains'}.
 */
@LabTest
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class SharedNodeTest {

    private static ControlSite shared;

    @BeforeAll
    static void start() {
        shared = ControlSite.start(2, "", "");
    }

    @AfterAll
    static void stop() {
        if (shared != null) {
            shared.close();
        }
    }

    /**
     * Runs first, because it asserts the node's total number of failed connections, which other tests would increase.
     */
    @Nested
    @Order(1)
    class Diagnosis extends DiagnosisCases {
        Diagnosis() {
            super(shared);
        }
    }

    @Nested
    class AccessLog extends AccessLogCases {
        AccessLog() {
            super(shared);
        }
    }

    @Nested
    class AddressHook extends AddressHookCases {
        AddressHook() {
            super(shared);
        }
    }

    @Nested
    class Circuits extends CircuitCases {
        Circuits() {
            super(shared);
        }
    }

    @Nested
    @BrowserTest
    class Dashboard extends DashboardCases {
        Dashboard() {
            super(shared);
        }
    }

    @Nested
    class Drains extends DrainCases {
        Drains() {
            super(shared);
        }
    }

    @Nested
    class Health extends HealthCases {
        Health() {
            super(shared);
        }
    }

    @Nested
    class RateLimits extends RateLimitCases {
        RateLimits() {
            super(shared);
        }
    }

    @Nested
    class Scrapes extends ScrapeCases {
        Scrapes() {
            super(shared);
        }
    }

    @Nested
    class Top extends TopCases {
        Top() {
            super(shared);
        }
    }

    /** Runs last, because a delayed reload signal could disturb another test. */
    @Nested
    @Order(Integer.MAX_VALUE)
    class Reloads extends ReloadCases {
        Reloads() {
            super(shared);
        }
    }
}
