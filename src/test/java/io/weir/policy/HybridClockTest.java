package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.weir.model.NodeId;
import io.weir.testing.Seed;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class HybridClockTest {

    private static final NodeId ONE = new NodeId("lb-1");
    private static final NodeId TWO = new NodeId("lb-2");

    @Test
    void the_hybrid_logical_clock_follows_the_wall_clock() {
        assertThat(HybridClock.of(ONE).ticked(1_000).ticked(2_000).time()).isEqualTo(new HybridTime(2_000, 0, ONE));
    }

    @Test
    void the_clock_keeps_advancing_when_the_wall_clock_jumps_back() {
        HybridClock clock = HybridClock.of(ONE).ticked(5_000).ticked(1_000).ticked(1_001);

        assertThat(clock.time()).isEqualTo(new HybridTime(5_000, 2, ONE));
        assertThat(clock.ticked(6_000).time()).isEqualTo(new HybridTime(6_000, 0, ONE));
    }

    @Test
    void a_new_timestamp_is_later_than_every_timestamp_seen_before() {
        Seed.times(300, random -> {
            HybridClock clock = HybridClock.of(ONE);
            HybridTime last = clock.time();
            for (int i = 0; i < 50; i++) {
                long wall = random.nextInt(100_000);
                if (random.nextBoolean()) {
                    HybridTime heard = new HybridTime(random.nextInt(100_000), random.nextInt(3), TWO);
                    clock = clock.heard(heard, wall);
                    clock = clock.ticked(wall);
                    assertThat(clock.after(Optional.of(heard))).isGreaterThan(heard);
                } else {
                    clock = clock.ticked(wall);
                }
                assertThat(clock.time()).isGreaterThan(last);
                last = clock.time();
            }
        });
    }

    @Test
    void a_far_future_timestamp_from_a_peer_does_not_advance_the_local_clock() {
        HybridTime farAhead = new HybridTime(1_000 + 60_001, 0, TWO);
        HybridClock clock = HybridClock.of(ONE).ticked(1_000).heard(farAhead, 1_000);

        assertThat(clock.time().millis()).isEqualTo(1_000);
        assertThat(HybridClock.isAhead(farAhead, 1_000)).isTrue();
        assertThat(HybridClock.isAhead(farAhead, 1_001)).isFalse();
    }

    @Test
    void an_update_gets_a_later_timestamp_even_if_the_old_timestamp_is_in_the_future() {
        HybridTime farAhead = new HybridTime(9_000_000, 4, TWO);

        assertThat(HybridClock.of(ONE).ticked(1_000).after(Optional.of(farAhead)))
                .isEqualTo(new HybridTime(9_000_000, 5, ONE));
    }

    @Test
    void the_clock_advances_to_the_next_millisecond_when_its_logical_counter_overflows() {
        HybridTime full = new HybridTime(7, Integer.MAX_VALUE, TWO);

        assertThat(HybridClock.of(ONE).heard(full, 7).ticked(7).time()).isEqualTo(new HybridTime(8, 0, ONE));
    }

    @Test
    void out_of_range_timestamps_are_refused() {
        assertThatIllegalArgumentException().isThrownBy(() -> new HybridTime(-1, 0, ONE));
        assertThatIllegalArgumentException().isThrownBy(() -> new HybridTime(HybridTime.LATEST + 1, 0, ONE));
        assertThatIllegalArgumentException().isThrownBy(() -> new HybridTime(1, -1, ONE));
    }
}
