package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MaglevTest {

    @Test
    void the_maglev_table_does_not_depend_on_the_order_of_the_targets() {
        List<Endpoint> targets = targets(20);
        List<Endpoint> shuffled = new ArrayList<>(targets);
        Collections.shuffle(shuffled, new Random(1));
        int[] weights = IntStream.rangeClosed(1, 20).toArray();
        int[] shuffledWeights = shuffled.stream()
                .mapToInt(target -> weights[targets.indexOf(target)])
                .toArray();

        assertThat(endpoints(shuffled, Maglev.slots(Maglev.names(shuffled), shuffledWeights, 4099)))
                .isEqualTo(endpoints(targets, Maglev.slots(Maglev.names(targets), weights, 4099)));
    }

    /** The expected values must never change, because nodes of all versions must pick the same target for a flow. */
    @Test
    void the_maglev_table_is_the_same_in_every_process_and_version() {
        int[] slots = Maglev.slots(Maglev.names(targets(3)), new int[] {50, 30, 20}, 4099);

        assertThat(Maglev.hash("10.0.0.1:8080")).isEqualTo(-1819961071750569246L);
        assertThat(Arrays.hashCode(slots)).isEqualTo(2001130925);
    }

    /**
     * With session persistence, the table ignores target ports, so that a client reaches the same host on every port.
     */
    @Test
    void a_table_for_session_persistence_does_not_depend_on_the_target_ports() {
        int[] weights = {50, 30, 20};
        int[] web = Maglev.slots(Maglev.hosts(onPorts(8080, 8080, 8080)), weights, 4099);
        assertThat(Maglev.slots(Maglev.hosts(onPorts(9000, 443, 0)), weights, 4099))
                .isEqualTo(web);
        assertThat(Maglev.slots(Maglev.names(onPorts(8080, 8080, 8080)), weights, 4099))
                .isNotEqualTo(web);
    }

    @Test
    void targets_on_the_same_host_get_different_hash_keys() {
        // Two targets share the address 10.0.0.1. The one with the higher port gets the suffix "#2".
        List<Endpoint> sharedHost =
                List.of(Endpoint.of("10.0.0.1", 81), Endpoint.of("10.0.0.1", 80), Endpoint.of("fe80::1%a", 80));
        assertThat(Maglev.hosts(sharedHost)).containsExactly("10.0.0.1#2", "10.0.0.1", "fe80::1%a");
    }

    private static List<Endpoint> onPorts(int... ports) {
        return IntStream.range(0, ports.length)
                .mapToObj(i -> Endpoint.withoutPort("10.0.0." + (i + 1)).orPort(ports[i]))
                .toList();
    }

    @Test
    void a_maglev_table_for_one_target_needs_only_one_slot() {
        assertThat(Maglev.slots(Maglev.names(targets(1)), new int[] {100}, 1)).containsExactly(0);
    }

    /**
     * Removes one of several equally weighted targets. Apart from that target's slots, less than 2 % of the Maglev
     * table may change.
     */
    @ParameterizedTest
    @ValueSource(ints = {2, 3, 5, 10, 20, 100, 1000})
    void removing_a_target_leaves_most_other_maglev_slots_unchanged(int count) {
        List<Endpoint> targets = targets(count);
        int size = TableSize.choices(IntStream.generate(() -> 1).limit(count).toArray())
                .getFirst();
        int[] equalWeights = IntStream.generate(() -> 1).limit(count).toArray();
        int[] oneRemoved = equalWeights.clone();
        oneRemoved[count / 2] = 0;

        int[] before = Maglev.slots(Maglev.names(targets), equalWeights, size);
        int[] after = Maglev.slots(Maglev.names(targets), oneRemoved, size);

        assertThat(movedFraction(before, after, count / 2)).isLessThan(0.02);
    }

    /**
     * After a weight change, Maglev reassigns more slots than the new weights require. These extra slots must not
     * exceed 10% of the table.
     */
    @ParameterizedTest
    @ValueSource(strings = {"50 30 20 > 50 25 25", "50 50 > 60 40", "25 25 25 25 > 25 25 49 1", "1 99 > 50 50"})
    void new_weights_cause_little_unnecessary_remapping(String change) {
        int[] before = numbers(change.split(" > ")[0]);
        int[] after = numbers(change.split(" > ")[1]);
        int[] oldSlots = Maglev.slots(Maglev.names(targets(before.length)), before, 16411);
        int[] newSlots = Maglev.slots(Maglev.names(targets(before.length)), after, 16411);

        int[] oldCounts = counts(oldSlots, before.length);
        int[] newCounts = counts(newSlots, before.length);
        long requiredMoves = IntStream.range(0, oldCounts.length)
                .map(i -> Math.max(0, newCounts[i] - oldCounts[i]))
                .sum();
        long moved = IntStream.range(0, oldSlots.length)
                .filter(i -> oldSlots[i] != newSlots[i])
                .count();

        assertThat((moved - requiredMoves) / 16411.0).isLessThanOrEqualTo(0.10);
    }

    @Test
    void the_maglev_table_size_depends_on_the_weights() {
        // choices() lists the possible table sizes, best first. A single target needs only one slot.
        assertThat(TableSize.choices(new int[] {100})).containsExactly(1);
        assertThat(TableSize.choices(new int[] {50, 30, 20})).containsExactly(4099, 1021, 251);
        // Uneven weights need a larger table, so that even the target with the lowest weight gets enough slots.
        assertThat(TableSize.choices(new int[] {1, 99}).getFirst()).isEqualTo(16411);
        assertThat(TableSize.choices(new int[] {1, 65535}).getFirst()).isEqualTo(655373);
        assertThat(TableSize.choices(IntStream.generate(() -> 7).limit(1000).toArray()))
                .containsExactly(131101, 65537, 32771, 16411, 8209, 4099, 1021);
        assertThat(TableSize.choices(new int[] {1, 65535}).stream().allMatch(MaglevTest::isPrime))
                .isTrue();
    }

    /** Returns the fraction of all slots that changed their target, not counting the slots of the removed target. */
    private static double movedFraction(int[] before, int[] after, int removed) {
        long count = IntStream.range(0, before.length)
                .filter(i -> before[i] != removed && before[i] != after[i])
                .count();
        return (double) count / before.length;
    }

    private static boolean isPrime(int number) {
        return IntStream.rangeClosed(2, (int) Math.sqrt(number)).noneMatch(divisor -> number % divisor == 0);
    }

    private static int[] numbers(String text) {
        return Arrays.stream(text.split(" ")).mapToInt(Integer::parseInt).toArray();
    }

    static List<Endpoint> targets(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> Endpoint.of("10.0." + i / 250 + "." + (i % 250 + 1), 8080))
                .toList();
    }

    private static List<Endpoint> endpoints(List<Endpoint> targets, int[] slots) {
        return Arrays.stream(slots).mapToObj(targets::get).toList();
    }

    static int[] counts(int[] slots, int targets) {
        int[] counts = new int[targets];
        Arrays.stream(slots).forEach(target -> counts[target]++);
        return counts;
    }

    @Test
    void the_optimized_search_for_free_slots_builds_the_same_table_as_standard_maglev() {
        String[] names = {"10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80", "10.0.0.4:80", "10.0.0.5:80"};
        assertThat(IntStream.of(5, 251, 1021, 4099, 65537, 655373)
                        .map(size -> Arrays.hashCode(Maglev.slots(names, new int[] {1, 7, 0, 3, 3}, size))))
                .containsExactly(32354081, 726475966, 455718484, 154575377, 509757083, 13426169);
    }
}
