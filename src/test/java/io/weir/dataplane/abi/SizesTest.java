package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SizesTest {

    @ParameterizedTest
    @CsvSource({"1, 0, 256", "100000, 0, 9344", "100000, 100000, 14000", "1000000, 1000000, 140000"})
    void the_flow_table_has_about_three_slots_for_each_allowed_connection(int connections, int replicas, int buckets) {
        assertThat(new Sizes(connections, false, replicas).buckets()).isEqualTo(buckets);
    }
}
