// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.BrowserTest;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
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
        shared = ControlSite.start(2, CircuitCases.breaker(1000), ":recovery-step-sec 0");
    }

    @AfterAll
    static void stop() {
        if (shared != null) {
            shared.close();
        }
    }

    /**
     * This test needs the node's initial configuration, so it is not nested. JUnit runs it before the nested classes.
     */
    @Test
    void the_circuit_breaker_closes_after_trial_connections_to_a_recovered_server_succeed() {
        shared.server(2).resets(true);
        try {
            shared.askUntilWeightsAre(100, 0);
        } finally {
            shared.server(2).resets(false);
        }

        shared.askUntilWeightsAre(50, 50);

        assertThat(shared.console().get("circuits").path(1).path("state").asText())
                .isEqualTo("closed");
        assertThat(shared.ask(100)).containsKeys("web1", "web2").doesNotContainKey(ControlSite.NOBODY);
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
