package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class HeapShareTest {

    private static final int MIB = 1 << 20;

    private final HeapShare budget = new HeapShare(8 * MIB);

    @Test
    void requests_run_in_parallel_until_the_heap_budget_is_used_up() {
        HeapShare.Lease first = budget.take(5 * MIB, Duration.ZERO).orElseThrow();
        assertThat(budget.take(3 * MIB, Duration.ZERO)).isPresent();
        assertThat(budget.take(MIB, Duration.ZERO)).isEmpty();
        first.close();
        assertThat(budget.take(5 * MIB, Duration.ZERO)).isPresent();
    }

    @Test
    void an_oversized_request_takes_the_whole_budget() {
        HeapShare.Lease small = budget.take(1, Duration.ZERO).orElseThrow();
        assertThat(budget.take(Long.MAX_VALUE, Duration.ZERO)).isEmpty();
        small.close();
        assertThat(budget.take(Long.MAX_VALUE, Duration.ZERO)).isPresent();
        assertThat(budget.take(1, Duration.ZERO)).isEmpty();
    }
}
