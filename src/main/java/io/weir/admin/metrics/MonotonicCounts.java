package io.weir.admin.metrics;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Keeps exported counters from decreasing when the data path resets them.
 *
 * @param <K> what is counted, such as a target
 * @param <S> an index into the data path's counters
 */
final class MonotonicCounts<K, S> {

    /** The number of removed targets or proxies whose counts are remembered, in case they are added again. */
    private static final int MAX_REMOVED = 16_384;

    /**
     * Like {@link #MAX_REMOVED}, but for targets from service discovery. They come and go often, so they are limited
     * separately.
     */
    private static final int MAX_REMOVED_DISCOVERED = 1_024;

    private final int rowLength;
    private final Map<K, Counters<S>> byKey = new LinkedHashMap<>();
    private final LinkedHashMap<K, long[]> removed = new LinkedHashMap<>();
    private final LinkedHashMap<K, long[]> removedDiscovered = new LinkedHashMap<>();

    private int currentScrape = 1;

    private int keysUpdatedInScrape;

    MonotonicCounts(int rowLength) {
        this.rowLength = rowLength;
    }

    /** The counters of one target or proxy. They are updated in place, so that scrapes create no long-lived garbage. */
    private static final class Counters<S> {

        /** The sum of the final values of removed or reset counters. It keeps the exported totals from falling. */
        private final long[] offsets;

        /** The counter values at the previous scrape. */
        private Map<S, long[]> last = Map.of();

        /** True if this target was ever in the configuration; false if it came only from service discovery. */
        private boolean wasConfigured;

        private int lastScrape;

        Counters(long[] offsets) {
            this.offsets = offsets;
        }

        long[] update(Map<S, long[]> current) {
            boolean isSame = last.size() == current.size();
            for (Map.Entry<S, long[]> before : last.entrySet()) {
                long[] row = current.get(before.getKey());
                isSame &= Arrays.equals(row, before.getValue());
                // Carry over the last values of removed or reset counters, so that totals never fall. If one counter
                // fell, assume that all restarted at 0, as they do when a target gets a new index in the BPF map.
                if (row == null || hasDecreased(row, before.getValue())) {
                    add(offsets, before.getValue());
                }
            }
            last = isSame ? last : current;
            return sum();
        }

        long[] sum() {
            long[] sum = Arrays.copyOf(offsets, offsets.length);
            for (Map.Entry<S, long[]> slot : last.entrySet()) {
                add(sum, slot.getValue());
            }
            return sum;
        }
    }

    Map<K, long[]> updateAll(Map<K, Map<S, long[]>> current) {
        return updateAll(current, _ -> true);
    }

    /**
     * Converts raw counters into totals that never decrease.
     *
     * @param isConfigured returns false for targets that come from service discovery. The totals of such targets are
     *     forgotten sooner after their removal
     */
    Map<K, long[]> updateAll(Map<K, Map<S, long[]>> current, Predicate<K> isConfigured) {
        Map<K, long[]> totals = LinkedHashMap.newLinkedHashMap(current.size());
        current.forEach((key, rows) -> totals.put(key, update(key, rows, isConfigured.test(key))));
        endScrape();
        return totals;
    }

    /** Updates and returns one key's counters. Call {@link #endScrape} once all keys have been updated. */
    long[] update(K key, Map<S, long[]> rows, boolean isConfigured) {
        Counters<S> counters = byKey.get(key);
        if (counters == null) {
            long[] before = (removed.containsKey(key) ? removed : removedDiscovered).remove(key);
            counters = new Counters<>(before == null ? new long[rowLength] : before);
            byKey.put(key, counters);
        }
        keysUpdatedInScrape += counters.lastScrape == currentScrape ? 0 : 1;
        counters.lastScrape = currentScrape;
        // Remember if the target was ever configured, because discovered targets have a separate retention limit.
        counters.wasConfigured |= isConfigured;
        return counters.update(rows);
    }

    /** Ends a metrics scrape. Targets and proxies that did not appear in the scrape are treated as removed. */
    void endScrape() {
        if (byKey.size() > keysUpdatedInScrape) {
            byKey.forEach((key, counters) -> {
                if (counters.lastScrape != currentScrape) {
                    (counters.wasConfigured ? removed : removedDiscovered).put(key, counters.sum());
                }
            });
            byKey.values().removeIf(counters -> counters.lastScrape != currentScrape);
        }
        while (removed.size() > MAX_REMOVED) {
            removed.pollFirstEntry();
        }
        while (removedDiscovered.size() > MAX_REMOVED_DISCOVERED) {
            removedDiscovered.pollFirstEntry();
        }
        currentScrape++;
        keysUpdatedInScrape = 0;
    }

    private static boolean hasDecreased(long[] row, long[] before) {
        for (int i = 0; i < row.length; i++) {
            if (row[i] < before[i]) {
                return true;
            }
        }
        return false;
    }

    private static void add(long[] sum, long[] row) {
        for (int i = 0; i < sum.length; i++) {
            sum[i] += row[i];
        }
    }
}
