// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A backup cannot take over flows to a target that it lacks. Tests how long such flows block {@code weir standby}. */
class UnknownTargetTest {

    private static final String UNKNOWN = "10.1.0.9:8080";

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node master = nodes.add("lb-1");
    private final SideBySide.Node backup = nodes.add("lb-2");

    @BeforeEach
    void openFlows() {
        backup.tables.unknownTarget = Optional.of(Endpoint.parse(UNKNOWN));
        master.open(1);
        assertThat(canTakeOver()).isTrue();
        master.open(2, UNKNOWN);
        master.open(3, UNKNOWN);
        assertThat(canTakeOver()).isFalse();
    }

    @Test
    void the_backup_can_take_over_after_the_last_flow_to_an_unknown_target_has_ended() {
        master.close(2);
        assertThat(canTakeOver()).isFalse();
        master.close(3);
        assertThat(canTakeOver()).isTrue();
    }

    @Test
    void the_backup_can_take_over_after_the_clients_have_reconnected_to_a_known_target() {
        master.open(2);
        master.open(3);
        assertThat(canTakeOver()).isTrue();
    }

    @Test
    void the_backup_can_take_over_after_a_reload_only_if_the_reload_adds_the_target() {
        backup.exchange.configured();
        assertThat(canTakeOver()).isFalse();
        backup.tables.unknownTarget = Optional.empty();
        backup.exchange.configured();
        assertThat(canTakeOver()).isTrue();
    }

    private boolean canTakeOver() {
        nodes.run(Duration.ofSeconds(2));
        return !backup.exchange.incomplete().contains(master.id);
    }
}
