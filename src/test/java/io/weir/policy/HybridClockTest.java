package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.weir.model.NodeId;
import io.weir.testing.Seed;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class HybridClockTest {

    private static final NodeId LOCAL = new NodeId("lb-1");
    private static final NodeId PEER = new NodeId("lb-2");

    @Test
    void the_hybrid_logical_clock_follows_the_wall_clock() {
        assertThat(HybridClock.of(LOCAL).tick(1_000).tick(2_000).time()).isEqualTo(new HybridTime(2_000, 0, LOCAL));
    }

    @Test
    void the_clock_keeps_advancing_when_the_wall_clock_jumps_back() {
        HybridClock clock = HybridClock.of(LOCAL).tick(5_000).tick(1_000).tick(1_001);

        assertThat(clock.time()).isEqualTo(new HybridTime(5_000, 2, LOCAL));
        assertThat(clock.tick(6_000).time()).isEqualTo(new HybridTime(6_000, 0, LOCAL));
    }

    @Test
    void a_new_timestamp_is_later_than_every_timestamp_seen_before() {
        Seed.runCases(300, random -> {
            HybridClock clock = HybridClock.of(LOCAL);
            HybridTime last = clock.time();
            for (int i = 0; i < 50; i++) {
                long wallMs = random.nextInt(100_000);
                if (random.nextBoolean()) {
                    HybridTime received = new HybridTime(random.nextInt(100_000), random.nextInt(3), PEER);
                    clock = clock.observe(received, wallMs);
                    clock = clock.tick(wallMs);
                    assertThat(clock.after(Optional.of(received))).isGreaterThan(received);
                } else {
                    clock = clock.tick(wallMs);
                }
                assertThat(clock.time()).isGreaterThan(last);
                last = clock.time();
            }
        });
    }

    @Test
    void a_far_future_timestamp_from_a_peer_does_not_advance_the_local_clock() {
        HybridTime farAhead = new HybridTime(1_000 + 60_001, 0, PEER);
        HybridClock clock = HybridClock.of(LOCAL).tick(1_000).observe(farAhead, 1_000);

        assertThat(clock.time().millis()).isEqualTo(1_000);
        assertThat(HybridClock.isAhead(farAhead, 1_000)).isTrue();
        assertThat(HybridClock.isAhead(farAhead, 1_001)).isFalse();
    }

    @Test
    void an_update_gets_a_later_timestamp_even_if_the_local_clock_is_behind() {
        HybridTime farAhead = new HybridTime(9_000_000, 4, PEER);

        assertThat(HybridClock.of(LOCAL).tick(1_000).after(Optional.of(farAhead)))
                .isEqualTo(new HybridTime(9_000_000, 5, LOCAL));
    }

    @Test
    void the_clock_advances_to_the_next_millisecond_when_its_logical_counter_overflows() {
        HybridTime maxCounter = new HybridTime(7, Integer.MAX_VALUE, PEER);

        assertThat(HybridClock.of(LOCAL).observe(maxCounter, 7).tick(7).time()).isEqualTo(new HybridTime(8, 0, LOCAL));
    }

    @Test
    void out_of_range_timestamps_are_refused() {
        assertThatIllegalArgumentException().isThrownBy(() -> new HybridTime(-1, 0, LOCAL));
        assertThatIllegalArgumentException().isThrownBy(() -> new HybridTime(HybridTime.MAX_MILLIS + 1, 0, LOCAL));
        assertThatIllegalArgumentException().isThrownBy(() -> new HybridTime(1, -1, LOCAL));
    }
}
