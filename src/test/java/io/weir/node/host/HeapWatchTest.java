package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HeapWatchTest {

    @ParameterizedTest
    @CsvSource({
        "31, 0, false", // the old generation is too small to be worth collecting
        "33, 0, true",
        "33, 16, true",
        "39, 20, false", // the old generation has not doubled since the last collection
        "41, 20, true",
        "90, 60, false"
    })
    void garbage_collection_is_due_if_the_old_generation_is_large_and_has_doubled(
            long usedMib, long afterLastGcMib, boolean expected) {
        assertThat(HeapWatch.isDue(usedMib << 20, afterLastGcMib << 20)).isEqualTo(expected);
    }
}
