// SPDX-License-Identifier: Apache-2.0
package io.weir.node.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.Cursor;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests the buffer that sorts paging cursors. The tests use enough cursors to fill several batches, and to make the
 * buffer shrink as it is emptied.
 */
class SortedCursorsTest {

    private static final int COUNT = 10_000;

    /**
     * Returns random bits for an address or port. Most results are boundary values, so that many sort keys start with
     * the same bytes.
     */
    private static long randomBits(RandomGenerator random) {
        long[] choices = {0, 1, -1, Long.MIN_VALUE, Long.MAX_VALUE, random.nextLong()};
        return choices[random.nextInt(choices.length)];
    }

    private static Flow.Peer randomPeer(RandomGenerator random) {
        IpAddress address = random.nextBoolean()
                ? new IpAddress(IpAddress.Family.V6, randomBits(random), randomBits(random))
                : new IpAddress(IpAddress.Family.V4, 0, randomBits(random) >>> 32);
        return new Flow.Peer(address, (int) (randomBits(random) >>> 48));
    }

    private static List<Cursor> randomCursors(RandomGenerator random) {
        return Stream.generate(() -> new Cursor(
                        randomPeer(random), randomPeer(random), random.nextBoolean() ? Protocol.TCP : Protocol.UDP))
                .distinct()
                .limit(COUNT)
                .toList();
    }

    private static List<Cursor> sort(List<Cursor> cursors, int capacity) {
        try (SortedCursors sorted = new SortedCursors(capacity)) {
            cursors.forEach(sorted::add);
            List<Cursor> result = new ArrayList<>();
            while (!sorted.isEmpty()) {
                result.add(sorted.take());
            }
            assertThat(sorted.isComplete()).isEqualTo(result.size() == cursors.size());
            return result;
        }
    }

    @Test
    void ipv4_and_ipv6_paging_cursors_are_returned_in_sorted_order() {
        Seed.runCases(3, random -> {
            List<Cursor> cursors = randomCursors(random);

            assertThat(sort(cursors, COUNT)).isEqualTo(cursors.stream().sorted().toList());
        });
    }

    @Test
    void a_full_buffer_keeps_the_cursors_that_sort_first() {
        Seed.runCases(3, random -> {
            List<Cursor> cursors = randomCursors(random);
            int capacity = random.nextInt(2, COUNT);

            List<Cursor> result = sort(cursors, capacity);

            assertThat(result)
                    .hasSizeBetween(capacity / 2, capacity)
                    .isEqualTo(cursors.stream().sorted().limit(result.size()).toList());
        });
    }
}
