package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.policy.LeastConnections.Load;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LeastConnectionsTest {

    /**
     * Each target is written as {@code connections/weight}. The last column is the expected split of new connections,
     * in percent.
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            equal counts keep equal shares                 | 10/50 10/50         | true  | 50 50
            no connections                                 | 0/70 0/30           | true  | 70 30
            counts match the weights                       | 70/70 30/30         | true  | 70 30
            weights are ignored                            | 50/70 50/30         | false | 50 50
            the busier target gets less                    | 20/50 10/50         | true  | 42 58
            busier per weight gets less                    | 50/70 50/30         | true  | 78 22
            busier gets less, ignoring weights             | 20/70 10/30         | false | 42 58
            an empty one is not flooded                    | 100000/50 0/50      | true  | 6 94
            one of three is full                           | 1000/34 10/33 10/33 | true  | 6 47 47
            """)
    void least_connections_gives_less_loaded_targets_a_larger_share_of_new_connections(
            String description, String loads, boolean weighted, String expected) {
        Map<Endpoint, Load> group = loads(loads);

        double[] shares = shares(LeastConnections.START.after(group, weighted), group, weighted);

        assertThat(Arrays.stream(shares).map(share -> Math.round(share * 100)).mapToObj(share -> "" + (long) share))
                .containsExactly(expected.split(" "));
    }

    @Test
    void removing_a_target_discards_its_weight_adjustment() {
        LeastConnections uneven = LeastConnections.START;
        for (int i = 0; i < 20; i++) {
            uneven = uneven.after(loads("100/1 1/1"), true);
        }
        LeastConnections afterRemoval = uneven.after(loads("100/1"), true);

        assertThat(afterRemoval.levels()).containsOnlyKeys(endpoint(0));
        assertThat(afterRemoval.factor(endpoint(1), 1, true)).isEqualTo(1);
    }

    @Test
    void a_small_imbalance_does_not_change_the_weights() {
        LeastConnections even = LeastConnections.START.after(loads("100/1 100/1"), true);

        assertThat(even.after(loads("101/1 99/1"), true)).isSameAs(even);
        assertThat(even.after(loads("110/1 90/1"), true)).isNotEqualTo(even);
    }

    static double[] shares(LeastConnections algorithm, Map<Endpoint, Load> loads, boolean weighted) {
        double[] parts = loads.entrySet().stream()
                .mapToDouble(entry -> entry.getValue().weight()
                        * algorithm.factor(entry.getKey(), entry.getValue().weight(), weighted))
                .toArray();
        double sum = Arrays.stream(parts).sum();
        return Arrays.stream(parts).map(part -> part / sum).toArray();
    }

    private static Map<Endpoint, Load> loads(String text) {
        String[] words = text.split(" ");
        Map<Endpoint, Load> loads = new LinkedHashMap<>();
        IntStream.range(0, words.length).forEach(i -> {
            String[] numbers = words[i].split("/");
            loads.put(endpoint(i), new Load(Double.parseDouble(numbers[1]), Long.parseLong(numbers[0])));
        });
        return loads;
    }

    static Endpoint endpoint(int number) {
        return Endpoint.of("10.0.0." + (number + 1), 80);
    }
}
