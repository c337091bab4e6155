package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.weir.testing.Seed;
import java.lang.management.ManagementFactory;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FlowFingerprintSetTest {

    private static final long SECRET = 4711;

    @Test
    void deduplication_keeps_only_the_last_update_of_a_flow_even_if_its_target_changed() {
        Seed.runCases(50, random -> {
            long[] fingerprints = new long[random.nextInt(300)];
            Map<Integer, Integer> lastIndex = new HashMap<>();
            for (int i = 0; i < fingerprints.length; i++) {
                int number = random.nextInt(200);
                FlowRecord flow = Flows.withTarget(Flows.numbered(number), "10.1.0." + (1 + random.nextInt(2)) + ":80");
                fingerprints[i] = FlowFingerprint.of(flow, SECRET);
                lastIndex.put(number, i);
            }
            assertThat(FlowFingerprint.lastIndices(fingerprints))
                    .isEqualTo(lastIndex.values().stream()
                            .mapToInt(i -> i)
                            .sorted()
                            .toArray());
        });
    }

    @Test
    void the_set_behaves_like_a_map_under_random_puts_and_removals() {
        Seed.runCases(10, random -> {
            FlowFingerprintSet flows = new FlowFingerprintSet(SECRET);
            Map<Integer, Long> map = new HashMap<>();
            int range = 1 + random.nextInt(5_000);
            flows.beginMark(random.nextLong(1L << random.nextInt(63)));
            int endOfSync = random.nextInt(10_000);
            for (int i = 0; i < 10_000; i++) {
                if (i == endOfSync) {
                    assertThat(flows.sweep(OwnFlowIndex.ALL)).isZero();
                }
                int number = random.nextInt(range);
                FlowRecord flow = Flows.withTarget(Flows.numbered(number), "10.1.0." + (1 + random.nextInt(2)) + ":80");
                long fingerprint = flows.of(flow);
                if (random.nextInt(3) == 0) {
                    assertThat(flows.contains(fingerprint)).isEqualTo(map.remove(number) != null);
                    flows.remove(fingerprint);
                } else {
                    Long before = map.put(number, fingerprint);
                    assertThat(flows.containsExact(fingerprint)).isEqualTo(before != null && before == fingerprint);
                    flows.put(fingerprint);
                }
            }
            assertContainsExactly(flows, map.values());
        });
    }

    @Test
    void a_flow_keeps_its_unknown_target_flag_until_the_flow_is_replaced_or_removed() {
        Seed.runCases(20, random -> {
            FlowFingerprintSet flows = new FlowFingerprintSet(SECRET);
            Set<Long> flagged = new HashSet<>();
            for (int i = 0; i < 20_000; i++) {
                long flow = flows.of(Flows.numbered(random.nextInt(4_000)));
                int action = random.nextInt(4);
                if (action == 0) {
                    flows.flag(flow);
                    if (flows.contains(flow)) {
                        flagged.add(flow);
                    }
                    continue;
                }
                flagged.remove(flow);
                if (action == 1 || i > 10_000) { // the second half of the run only removes flows
                    flows.remove(flow);
                } else {
                    flows.put(flow);
                }
            }
            BitSet expected = new BitSet();
            flagged.forEach(flow -> expected.set(FlowFingerprint.bucket(flow)));

            assertThat(flows.unflag(OwnFlowIndex.ALL.get(0, 500))).isEqualTo(expected.get(0, 500));
            expected.clear(0, 500);
            assertThat(flows.hasFlagged()).isTrue();
            assertThat(flows.unflag(OwnFlowIndex.ALL)).isEqualTo(expected);
            assertThat(flows.hasFlagged()).isFalse();
        });
    }

    private static void assertContainsExactly(FlowFingerprintSet flows, Iterable<Long> expected) {
        FlowFingerprintSet rebuilt = new FlowFingerprintSet(SECRET);
        expected.forEach(rebuilt::put);
        assertThat(flows.digest()).isEqualTo(rebuilt.digest());
        assertThat(flows.differing(rebuilt.counts(), rebuilt.sums()).isEmpty()).isTrue();
        expected.forEach(
                fingerprint -> assertThat(flows.containsExact(fingerprint)).isTrue());
    }

    @Test
    void mark_and_sweep_removes_only_unmarked_flows_in_the_selected_buckets() {
        Seed.runCases(20, random -> {
            FlowFingerprintSet flows = new FlowFingerprintSet(SECRET);
            Set<Long> kept = new HashSet<>();
            long[] all = IntStream.range(0, 3_000)
                    .mapToLong(i -> FlowFingerprint.of(Flows.numbered(i), SECRET))
                    .toArray();
            BitSet buckets = new BitSet();
            IntStream.range(0, FlowFingerprint.BUCKETS)
                    .filter(i -> random.nextBoolean())
                    .forEach(buckets::set);
            for (int generation = 0; generation < 3; generation++) {
                for (long flow : all) {
                    flows.put(flow);
                }
                kept.clear();
                flows.beginMark(0);
                if (random.nextBoolean()) {
                    flows.beginMark(0); // restarting the mark phase must discard the earlier marks
                }
                for (long flow : all) {
                    boolean marked = random.nextBoolean();
                    if (marked) {
                        flows.put(flow);
                    }
                    if (marked || !buckets.get(FlowFingerprint.bucket(flow))) {
                        kept.add(flow);
                    }
                }
                assertThat(flows.sweep(buckets)).isEqualTo(all.length - kept.size());
                assertContainsExactly(flows, kept);
            }
        });
    }

    @Test
    void comparing_two_sets_finds_the_hash_bucket_in_which_they_differ() {
        FlowFingerprintSet left = new FlowFingerprintSet(SECRET);
        FlowFingerprintSet right = new FlowFingerprintSet(SECRET);
        IntStream.range(0, 10_000)
                .mapToLong(i -> FlowFingerprint.of(Flows.numbered(i), SECRET))
                .forEach(flow -> {
                    left.put(flow);
                    right.put(flow);
                });
        long moved = left.of(Flows.withTarget(Flows.numbered(77), "10.1.0.9:80"));
        right.put(moved);

        assertThat(left.digest()).isNotEqualTo(right.digest());
        BitSet differing = left.differing(right.counts(), right.sums());
        assertThat(differing.stream()).containsExactly(FlowFingerprint.bucket(moved));
    }

    @Test
    void the_table_checksum_changes_if_two_flows_swap_their_targets() {
        List<FlowRecord> pair = IntStream.range(0, 200_000)
                .mapToObj(Flows::numbered)
                .filter(flow -> FlowFingerprint.bucket(FlowFingerprint.of(flow, SECRET)) == 7)
                .limit(2)
                .toList();
        String targetA = "10.1.0.1:80";
        String targetB = "10.1.0.2:80";

        assertThat(differingBuckets(setWithTargets(pair, targetA, targetA), setWithTargets(pair, targetB, targetB)))
                .containsExactly(7);
        assertThat(differingBuckets(setWithTargets(pair, targetA, targetB), setWithTargets(pair, targetB, targetA)))
                .containsExactly(7);
    }

    private static FlowFingerprintSet setWithTargets(List<FlowRecord> pair, String firstTarget, String secondTarget) {
        FlowFingerprintSet flows = new FlowFingerprintSet(SECRET);
        flows.put(flows.of(Flows.withTarget(pair.getFirst(), firstTarget)));
        flows.put(flows.of(Flows.withTarget(pair.getLast(), secondTarget)));
        return flows;
    }

    private static IntStream differingBuckets(FlowFingerprintSet left, FlowFingerprintSet right) {
        assertThat(left.digest()).isNotEqualTo(right.digest());
        return left.differing(right.counts(), right.sums()).stream();
    }

    @Test
    void flow_fingerprints_are_unique_and_spread_evenly_over_the_buckets() {
        FlowFingerprintSet flows = new FlowFingerprintSet(SECRET);
        IntStream.range(0, 250_000)
                .mapToLong(i -> FlowFingerprint.of(Flows.numbered(i), SECRET))
                .forEach(flows::put);

        assertThat(flows.size()).isEqualTo(250_000);
        // A bucket should hold 244 flows on average, with a standard deviation of 16.
        assertThat(IntStream.of(flows.counts())).allMatch(count -> count > 244 - 100 && count < 244 + 100);
    }

    /** Two sets of flows that collide under one secret must not collide under another. */
    @Test
    void a_new_hash_key_resolves_a_checksum_collision() {
        List<FlowRecord> colliding = collidingFlows();
        List<FlowRecord> half = colliding.subList(0, colliding.size() / 2);
        List<FlowRecord> otherHalf = colliding.subList(colliding.size() / 2, colliding.size());
        assertThat(digest(half, SECRET)).isEqualTo(digest(otherHalf, SECRET));
        Seed.runCases(10, random -> {
            long secret = random.nextLong();
            assertThat(digest(half, secret)).isNotEqualTo(digest(otherHalf, secret));
        });
    }

    private static Digest digest(List<FlowRecord> flows, long secret) {
        FlowFingerprintSet set = new FlowFingerprintSet(secret);
        flows.forEach(flow -> set.put(set.of(flow)));
        return set.digest();
    }

    /** Constructs a digest collision: both halves of the returned list have the same digest under {@link #SECRET}. */
    private static List<FlowRecord> collidingFlows() {
        List<FlowRecord> bucket = IntStream.range(0, 200_000)
                .mapToObj(Flows::numbered)
                .filter(flow -> FlowFingerprint.bucket(FlowFingerprint.of(flow, SECRET)) == 7)
                .limit(128)
                .toList();
        // Use Gaussian elimination to find fingerprints that XOR to zero. The two halves of such a set have the same
        // XOR, and thus the same digest.
        long[] sums = new long[Long.SIZE];
        BitSet[] members = new BitSet[Long.SIZE];
        for (int i = 0; i < bucket.size(); i++) {
            // Set bit 0 in every value. Only an even number of values can then XOR to zero, so the set can be halved.
            long sum = FlowFingerprint.of(bucket.get(i), SECRET) | 1;
            BitSet subset = new BitSet();
            subset.set(i);
            while (sum != 0 && sums[Long.numberOfTrailingZeros(sum)] != 0) {
                int pivot = Long.numberOfTrailingZeros(sum);
                sum ^= sums[pivot];
                subset.xor(members[pivot]);
            }
            if (sum == 0) {
                return subset.stream().mapToObj(bucket::get).toList();
            }
            sums[Long.numberOfTrailingZeros(sum)] = sum;
            members[Long.numberOfTrailingZeros(sum)] = subset;
        }
        throw new AssertionError("unreachable: 128 values of 64 bits cannot be linearly independent");
    }

    @Test
    void a_million_flows_allocate_less_than_4_mb_of_heap() {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        FlowFingerprintSet flows = new FlowFingerprintSet(SECRET);
        long before = threads.getCurrentThreadAllocatedBytes();
        for (int i = 1; i <= 1_000_000; i++) {
            flows.put(FlowFingerprint.mix(i) & ~1);
        }
        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(4_000_000);
        assertThat(flows.size()).isEqualTo(1_000_000);

        IntStream.rangeClosed(1, 1_000_000).forEach(i -> flows.remove(FlowFingerprint.mix(i)));
        assertThat(flows.size()).isZero();
        assertThat(flows.digest()).isEqualTo(new FlowFingerprintSet(SECRET).digest());
    }
}
