package io.weir.admin.metrics;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Keeps published counters from decreasing. The data path counts a target under an index, and restarts at 0 when the
 * target gets a new index. The last values of the old index are therefore added to the published sum. A row is a set of
 * related counters; if any of them decreases, the whole row is treated as reset.
 *
 * @param <K> the key of a published counter, for example a target
 * @param <S> the data path's slot for the counter; a key can have several slots at once
 */
final class MonotonicCounts<K, S> {

    /** How many removed keys are remembered, in case they are configured again. */
    private static final int REMEMBERED = 16_384;

    private final int numbers;
    private final Map<K, Account<S>> accounts = new LinkedHashMap<>();
    private final LinkedHashMap<K, long[]> gone = new LinkedHashMap<>();

    /** @param numbers the number of values in a row */
    MonotonicCounts(int numbers) {
        this.numbers = numbers;
    }

    /**
     * @param carried the sum of the slots that were removed or reset
     * @param last the last row of each current slot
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
     * @param now the current rows, by key and slot
     * @return the row to publish for each key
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
