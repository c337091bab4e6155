package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SizesTest {

    @ParameterizedTest
    @CsvSource({"1, 0, 256", "100000, 0, 9344", "100000, 100000, 14000", "1000000, 1000000, 140000"})
    void the_flow_table_is_sized_to_be_about_one_third_full_with_ipv4_flows(int connections, int shadows, int buckets) {
        assertThat(new Sizes(connections, false, shadows).buckets()).isEqualTo(buckets);
    }
}
