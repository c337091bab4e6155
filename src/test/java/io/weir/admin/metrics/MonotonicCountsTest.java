package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class MonotonicCountsTest {

    private final MonotonicCounts<String, Integer> counts = new MonotonicCounts<>(2);

    private long[] publish(Map<Integer, long[]> rows) {
        return counts.updateAll(Map.of("web", rows)).get("web");
    }

    @Test
    void increasing_counts_are_published_unchanged() {
        assertThat(publish(Map.of(1, row(5, 50)))).containsExactly(5, 50);
        assertThat(publish(Map.of(1, row(6, 50)))).containsExactly(6, 50);
    }

    @Test
    void several_kernel_counters_for_one_metric_are_summed() {
        assertThat(publish(Map.of(1, row(5, 50), 2, row(1, 1)))).containsExactly(6, 51);
        assertThat(publish(Map.of(2, row(2, 2)))).containsExactly(7, 52);
    }

    @Test
    void an_exported_metric_keeps_increasing_when_the_bpf_counter_behind_it_is_reset() {
        publish(Map.of(1, row(5, 50)));
        assertThat(publish(Map.of(1, row(1, 60)))).containsExactly(6, 110);
        assertThat(publish(Map.of(1, row(2, 70)))).containsExactly(7, 120);
    }

    @Test
    void a_metric_continues_from_its_last_value_when_its_bpf_counter_is_replaced() {
        publish(Map.of(1, row(5, 50)));
        assertThat(counts.updateAll(Map.of())).isEmpty();
        assertThat(counts.updateAll(Map.of("other", Map.of(1, row(9, 9)))).get("other"))
                .containsExactly(9, 9);
        assertThat(publish(Map.of(2, row(1, 1)))).containsExactly(6, 51);
        assertThat(publish(Map.of(2, row(2, 2)))).containsExactly(7, 52);
    }

    @Test
    void only_the_last_16384_removed_counters_are_remembered() {
        publish(Map.of(1, row(5, 50)));
        for (int i = 0; i <= 16_384; i++) {
            counts.updateAll(Map.of("other " + i, Map.of(1, row(1, 1))));
        }
        counts.updateAll(Map.of());
        assertThat(publish(Map.of(1, row(1, 1)))).containsExactly(1, 1);
    }

    /** Weir keeps the counters of a limited number of removed targets. The test exceeds that limit. */
    @Test
    void churn_in_service_discovery_does_not_evict_the_counters_of_configured_targets() {
        Map<Integer, long[]> rows = Map.of(1, row(5, 50));
        counts.updateAll(Map.of("web", rows, "discovered", rows), "web"::equals);
        counts.updateAll(Map.of("web", rows), _ -> false); // "web" was removed, but still has connections
        for (int i = 0; i <= 16_384; i++) {
            counts.updateAll(Map.of("other " + i, rows), _ -> false);
        }

        Map<String, long[]> published = counts.updateAll(Map.of("web", rows, "discovered", rows, "other 16000", rows));

        assertThat(published.get("web")).containsExactly(10, 100);
        assertThat(published.get("discovered")).containsExactly(5, 50);
        assertThat(published.get("other 16000")).containsExactly(10, 100);
    }

    @Test
    void a_counter_missing_from_a_scrape_is_treated_as_removed() {
        Map<Integer, long[]> rows = Map.of(1, row(5, 50));
        counts.updateAll(Map.of("web", rows, "removed", rows));

        counts.update("web", rows, true);
        counts.update("web", rows, true);
        counts.endScrape();

        assertThat(counts.update("web", rows, true)).containsExactly(5, 50);
        // A removed counter that comes back is assumed to have restarted at 0, so its old total is added: 5 + 5.
        assertThat(counts.update("removed", rows, true)).containsExactly(10, 100);
    }

    private static long[] row(long... values) {
        return values;
    }
}
