package io.weir.admin.metrics;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Keeps published counters from decreasing. The data path stores a target's counters in an array slot, and they restart
 * at 0 if the target moves to another slot. This class hides the restart by adding the previous values.
 *
 * <p>If one counter of a slot decreases, all counters of that slot (a "row") are assumed to have restarted.
 *
 * @param <K> what is being counted, for example a target
 * @param <S> the id of a slot; one key can use several slots at once
 */
final class MonotonicCounts<K, S> {

    /** The number of removed targets or proxies whose counts are remembered, in case they are added again. */
    private static final int REMEMBERED = 16_384;

    /**
     * After a target disappears from its file or SRV records, its counts are remembered, for up to this many targets.
     * They are stored separately, so that they cannot evict the remembered counts of statically configured targets.
     */
    private static final int REMEMBERED_DISCOVERED = 1_024;

    private final int rowLength;
    private final Map<K, Account<S>> accounts = new LinkedHashMap<>();
    private final LinkedHashMap<K, long[]> removed = new LinkedHashMap<>();
    private final LinkedHashMap<K, long[]> removedDiscovered = new LinkedHashMap<>();

    private int currentScrape = 1;

    private int keysUpdatedInScrape;

    MonotonicCounts(int rowLength) {
        this.rowLength = rowLength;
    }

    /** The counters of one target or proxy. They are updated in place, so that scrapes create no long-lived garbage. */
    private static final class Account<S> {

        /** The sum of the final values of removed or reset counters. It keeps the exported totals from falling. */
        private final long[] carried;

        /** The counter values from the previous scrape, for each data path slot that is still in use. */
        private Map<S, long[]> last = Map.of();

        /** True if this target was ever in the configuration; false if it came only from service discovery. */
        private boolean wasConfigured;

        private int lastScrape;

        Account(long[] carried) {
            this.carried = carried;
        }

        long[] update(Map<S, long[]> now) {
            boolean isSame = last.size() == now.size();
            for (Map.Entry<S, long[]> before : last.entrySet()) {
                long[] row = now.get(before.getKey());
                isSame &= Arrays.equals(row, before.getValue());
                if (row == null || isLess(row, before.getValue())) {
                    add(carried, before.getValue());
                }
            }
            last = isSame ? last : now;
            return sum();
        }

        long[] sum() {
            long[] sum = Arrays.copyOf(carried, carried.length);
            for (Map.Entry<S, long[]> slot : last.entrySet()) {
                add(sum, slot.getValue());
            }
            return sum;
        }
    }

    Map<K, long[]> settle(Map<K, Map<S, long[]>> now) {
        return settle(now, _ -> true);
    }

    /**
     * Converts the data path's current counter values into values that never decrease.
     *
     * @param now the current counters, keyed first by target or proxy, and then by slot in the data path's array
     * @param isConfigured returns false for a target that was discovered from a file or DNS
     */
    Map<K, long[]> settle(Map<K, Map<S, long[]>> now, Predicate<K> isConfigured) {
        Map<K, long[]> shown = LinkedHashMap.newLinkedHashMap(now.size());
        now.forEach((key, rows) -> shown.put(key, update(key, rows, isConfigured.test(key))));
        endScrape();
        return shown;
    }

    /** Updates and returns one key's counters. Call {@link #endScrape} once all keys have been updated. */
    long[] update(K key, Map<S, long[]> rows, boolean isConfigured) {
        Account<S> account = accounts.get(key);
        if (account == null) {
            long[] before = (removed.containsKey(key) ? removed : removedDiscovered).remove(key);
            account = new Account<>(before == null ? new long[rowLength] : before);
            accounts.put(key, account);
        }
        keysUpdatedInScrape += account.lastScrape == currentScrape ? 0 : 1;
        account.lastScrape = currentScrape;
        // Never clear this flag: endScrape() still needs it after the target has left the configuration.
        account.wasConfigured |= isConfigured;
        return account.update(rows);
    }

    /** Ends a metrics scrape. Targets and proxies that did not appear in the scrape are treated as removed. */
    void endScrape() {
        if (accounts.size() > keysUpdatedInScrape) {
            accounts.forEach((key, account) -> {
                if (account.lastScrape != currentScrape) {
                    (account.wasConfigured ? removed : removedDiscovered).put(key, account.sum());
                }
            });
            accounts.values().removeIf(account -> account.lastScrape != currentScrape);
        }
        while (removed.size() > REMEMBERED) {
            removed.pollFirstEntry();
        }
        while (removedDiscovered.size() > REMEMBERED_DISCOVERED) {
            removedDiscovered.pollFirstEntry();
        }
        currentScrape++;
        keysUpdatedInScrape = 0;
    }

    private static boolean isLess(long[] row, long[] before) {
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
