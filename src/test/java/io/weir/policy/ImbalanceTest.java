// SPDX-License-Identifier: Apache-2.0
package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ImbalanceTest {

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            a new target gets a third            | 1 1 1 | 500 500 0   | - - -    | 0   | 166 167 -333
            the busier target wins a tie         | 1 1 1 | 0 490 510   | - - -    | 0   | -333 157 176
            shares follow the weights            | 3 1   | 50 50       | - -      | 0   | -25 25
            absent clients still count           | 1 1 1 | 400 400 0   | - - -    | 100 | 100 100 -300
            a limit caps a share                 | 1 1 1 | 500 500 0   | - - 100  | 0   | 50 50 -100
            a capped share can fill another one  | 1 1 1 | 900 0 0     | - 100 350 | 0  | 450 -100 -350
            a full target attracts nothing       | 1 1   | 90 10       | - 0      | 0   | 0 0
            a group without connections is even  | 1 2   | 0 0         | - -      | 0   | 0 0
            """)
    void the_surplus_of_a_target_is_its_actual_connection_count_minus_its_ideal_count(
            String name, String weights, String open, String capacity, int absent, String surplus) {
        assertThat(imbalance(weights, open, capacity, absent).surplus()).isEqualTo(numbers(surplus));
    }

    @ParameterizedTest
    @CsvSource({"105 95, true", "106 94, false", "3 1, true", "4 0, false", "1 0, true"})
    void an_imbalance_of_one_connection_or_five_percent_is_tolerated(String open, boolean isBalanced) {
        assertThat(imbalance("1 1", open, "- -", 0).isTolerable()).isEqualTo(isBalanced);
    }

    @Test
    void a_rebalance_gives_weight_only_to_targets_that_have_too_few_connections() {
        // Four targets of weight 7 have 250, 100, 50 and 0 connections. Each should have 100.
        Imbalance imbalance = imbalance("7 7 7 7", "250 100 50 0", "- - - -", 0);
        // Normally, a target's temporary weight is its fair share (100) minus its current connections.
        assertThat(imbalance.steeringWeights(false)).containsExactly(0, 0, 50, 100);
        // With least-connections, underloaded targets keep their weight of 7. That algorithm already favours them.
        assertThat(imbalance.steeringWeights(true)).containsExactly(0, 0, 7, 7);
    }

    @Test
    void the_reset_limit_of_a_rebalance_is_divided_proportionally_among_the_targets() {
        assertThat(Imbalance.capTotal(new int[] {30, 0, 10}, 8)).containsExactly(6, 0, 2);
        assertThat(Imbalance.capTotal(new int[] {30, 0, 10}, 0)).containsExactly(0, 0, 0);
        assertThat(Imbalance.capTotal(new int[] {3, 0, 1}, 8)).containsExactly(3, 0, 1);
    }

    @Test
    void every_target_keeps_at_least_one_lookup_table_slot_during_a_rebalance() {
        // A rebalance can set a healthy target's weight to 0 temporarily. The target still needs one slot in the lookup
        // table, or the data path would treat the target as out of service.
        assertThat(Imbalance.slots(new int[] {0, 0, 333}, 4099)).containsExactly(1, 1, 4097);
    }

    private static Imbalance imbalance(String weights, String open, String capacity, int absent) {
        return new Imbalance(
                IntStream.range(0, numbers(weights).length)
                        .mapToObj(i -> new Imbalance.Load(numbers(weights)[i], numbers(open)[i], numbers(capacity)[i]))
                        .toList(),
                absent);
    }

    /** Parses numbers that are separated by spaces. A dash means "unlimited". */
    private static int[] numbers(String text) {
        return Stream.of(text.split(" "))
                .mapToInt(word -> word.equals("-") ? Integer.MAX_VALUE : Integer.parseInt(word))
                .toArray();
    }
}
