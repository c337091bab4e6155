package io.weir.admin.metrics;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Keeps published counters from decreasing. The data path keeps a target's counters in an array slot, and they restart
 * at 0 when the target moves to another slot. This class adds the old slot's last values to the published counters.
 *
 * <p>A row is a set of related counters. If any counter in a row decreases, the whole row is treated as reset.
 *
 * @param <K> the key of a published counter, for example a target
 * @param <S> the data path's slot for the counter; a key can have several slots at once
 */
final class MonotonicCounts<K, S> {

    /** The maximum number of removed targets or proxies to keep counts for, in case they are configured again. */
    private static final int REMEMBERED = 16_384;

    private final int numbers;
    private final Map<K, Account<S>> accounts = new LinkedHashMap<>();
    private final LinkedHashMap<K, long[]> gone = new LinkedHashMap<>();

    /** @param numbers the number of counters that each key has */
    MonotonicCounts(int numbers) {
        this.numbers = numbers;
    }

    /**
     * @param carried the accumulated counts from data path slots that were removed or reset
     * @param last the counter values last read from each slot that is still in use
     */
    private record Account<S>(long[] carried, Map<S, long[]> last) {

        Account<S> after(Map<S, long[]> now) {
            long[] carries = carried.clone();
            last.forEach((place, before) -> {
                long[] row = now.get(place);
                if (row == null || isLess(row, before)) {
                    add(carries, before);
                }
            });
            return new Account<>(carries, now);
        }

        long[] sum() {
            long[] sum = carried.clone();
            last.values().forEach(row -> add(sum, row));
            return sum;
        }
    }

    /**
     * Converts the data path's current counter values into values that never decrease.
     *
     * @param now the current values, by key and by data path slot
     * @return the values to publish for each key
     */
    Map<K, long[]> settle(Map<K, Map<S, long[]>> now) {
        accounts.entrySet().removeIf(entry -> {
            boolean ended = !now.containsKey(entry.getKey());
            if (ended) {
                gone.put(entry.getKey(), entry.getValue().sum());
            }
            return ended;
        });
        Map<K, long[]> shown = LinkedHashMap.newLinkedHashMap(now.size());
        now.forEach((key, rows) -> {
            Account<S> account = accounts.get(key);
            if (account == null) {
                long[] before = gone.remove(key);
                account = new Account<>(before == null ? new long[numbers] : before, Map.of());
            }
            Account<S> settled = account.after(rows);
            accounts.put(key, settled);
            shown.put(key, settled.sum());
        });
        while (gone.size() > REMEMBERED) {
            gone.pollFirstEntry();
        }
        return shown;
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
