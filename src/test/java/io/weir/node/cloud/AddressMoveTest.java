// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AddressMoveTest {

    private final List<Long> remainingSeconds = new ArrayList<>();
    private final AddressMove move = new AddressMove(duration -> remainingSeconds.add(duration.toSeconds()), 0);

    @Test
    void the_first_confirmation_ends_a_move_to_this_node() {
        move.begin(false, 1_000);
        move.recordStatus(false, 2_000);
        move.recordStatus(true, 5_000);
        move.recordStatus(true, 6_000);

        assertThat(remainingSeconds).containsExactly(60L, 0L);
    }

    @Test
    void a_confirmation_does_not_shorten_a_move_away_from_this_node() {
        move.begin(true, 1_000);
        move.begin(false, 2_000);
        move.recordStatus(true, 11_000);

        assertThat(remainingSeconds).containsExactly(60L, 60L, 50L);
    }

    @Test
    void only_the_first_failed_status_after_a_confirmation_begins_a_move() {
        move.begin(false, 1_000);
        move.recordStatus(true, 2_000);
        move.recordStatus(false, 100_000);
        move.recordStatus(false, 200_000);

        assertThat(remainingSeconds).containsExactly(60L, 0L, 60L);
    }
}
