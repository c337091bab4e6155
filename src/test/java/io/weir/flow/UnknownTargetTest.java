// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests replicated flows whose target is missing from the backup node's configuration. The backup cannot take over such
 * flows, so they block a planned failover ({@code weir standby}).
 */
class UnknownTargetTest {

    private static final String UNKNOWN_TARGET = "10.1.0.9:8080";

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node master = nodes.add("lb-1");
    private final LockstepCluster.Node backup = nodes.add("lb-2");

    @BeforeEach
    void openFlows() {
        backup.tables.unknownTarget = Optional.of(Endpoint.parse(UNKNOWN_TARGET));
        master.open(1);
        assertThat(canTakeOver()).isTrue();
        master.open(2, UNKNOWN_TARGET);
        master.open(3, UNKNOWN_TARGET);
        assertThat(canTakeOver()).isFalse();
    }

    @Test
    void the_backup_cannot_take_over_while_it_lacks_the_target_of_a_flow() {
        master.close(2);
        assertThat(canTakeOver()).isFalse();
        master.close(3);
        assertThat(canTakeOver()).isTrue();
    }

    @Test
    void the_backup_can_take_over_when_it_has_the_targets_of_all_flows() {
        master.open(2);
        master.open(3);
        assertThat(canTakeOver()).isTrue();
    }

    @Test
    void the_backup_can_take_over_once_a_reload_adds_the_target_that_it_lacked() {
        backup.exchange.onConfigured();
        assertThat(canTakeOver()).isFalse();
        backup.tables.unknownTarget = Optional.empty();
        backup.exchange.onConfigured();
        assertThat(canTakeOver()).isTrue();
    }

    private boolean canTakeOver() {
        nodes.run(Duration.ofSeconds(2));
        return !backup.exchange.incompletePeers().contains(master.id);
    }
}
