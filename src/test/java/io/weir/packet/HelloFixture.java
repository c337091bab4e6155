// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.testing.Seed;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;

/** One data path with SNI routes, which all tests of a class share. */
abstract class HelloFixture extends SurroundedTest {

    static DataPath path;
    Story story;
    private int connections;

    @BeforeAll
    static void load() {
        path = surroundings.inside(() -> new DataPath(surroundings, Row.ROOMY));
    }

    @AfterAll
    static void unload() {
        path.close();
    }

    /**
     * Returns an unused client port. Every 100th call also asserts that no handshake is pending, and empties the flow
     * table.
     */
    int nextPort() {
        if (++connections % 100 == 0) {
            assertNothingWaits();
            path.forgetFlowsAlone();
        }
        return 10_000 + connections;
    }

    private static void assertNothingWaits() {
        assertThat(path.hellos().waiting()).as("hellos").isEmpty();
        assertThat(path.tables().read().halfOpen()).as("half-open flows").isEmpty();
    }

    void times(int cases, Seed.Case one) {
        surroundings.inside(() -> {
            story = new Story(Family.V4, Hook.XDP, path);
            story.routeByName();
            Seed.times(cases, one);
            if (connections > 0) {
                assertNothingWaits();
            }
            return null;
        });
    }
}
