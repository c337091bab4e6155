// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.testing.Seed;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;

/** One data path with SNI routes, which all tests of a class share. */
abstract class HelloFixture extends PacketNamespaceTest {

    static DataPath path;
    PacketScript script;
    private int connections;

    @BeforeAll
    static void load() {
        path = namespace.inside(() -> new DataPath(namespace, Row.DEFAULT_CAPACITY));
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
            assertNothingPending();
            path.clearFlows();
        }
        return 10_000 + connections;
    }

    private static void assertNothingPending() {
        assertThat(path.hellos().pending()).as("hellos").isEmpty();
        assertThat(path.tables().read().halfOpen()).as("half-open flows").isEmpty();
    }

    void runCases(int cases, Seed.Case testCase) {
        namespace.inside(() -> {
            script = new PacketScript(Family.V4, Hook.XDP, path);
            script.enableSni();
            Seed.runCases(cases, testCase);
            if (connections > 0) {
                assertNothingPending();
            }
            return null;
        });
    }
}
