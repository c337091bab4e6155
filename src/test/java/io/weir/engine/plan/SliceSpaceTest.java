package io.weir.engine.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.Image.Slice;
import org.junit.jupiter.api.Test;

class SliceSpaceTest {

    private final SliceSpace space = new SliceSpace();

    @Test
    void an_allocation_uses_the_first_gap_that_is_large_enough() {
        space.take(new Slice(0, 10));
        space.take(new Slice(15, 10));

        assertThat(space.find(5)).hasValue(10);
        assertThat(space.find(6)).hasValue(25);
    }

    @Test
    void released_table_space_is_found_by_the_next_search() {
        space.take(new Slice(0, 20));
        assertThat(space.find(5)).hasValue(20);

        space.release(new Slice(5, 5));

        assertThat(space.find(5)).hasValue(5);
    }

    @Test
    void no_free_space_is_found_between_overlapping_or_adjacent_allocations() {
        space.take(new Slice(0, 10));
        space.take(new Slice(20, 10));
        space.take(new Slice(5, 15));
        space.take(new Slice(30, 5));

        assertThat(space.find(1)).hasValue(35);
    }

    @Test
    void new_maglev_tables_must_be_smaller_when_less_space_is_free() {
        space.take(new Slice(0, SliceSpace.CAPACITY / 2));

        assertThat(space.allows(4099)).isFalse();
        assertThat(space.allows(1021)).isTrue();

        space.take(new Slice(SliceSpace.CAPACITY / 2, SliceSpace.CAPACITY / 4));

        assertThat(space.allows(1021)).isFalse();
        assertThat(space.allows(251)).isTrue();
    }

    @Test
    void the_last_free_slot_can_be_allocated() {
        space.take(new Slice(0, SliceSpace.CAPACITY - 1));

        assertThat(space.allows(251)).isFalse();
        assertThat(space.find(1)).hasValue(SliceSpace.CAPACITY - 1);
        assertThat(space.find(2)).isEmpty();
    }
}
