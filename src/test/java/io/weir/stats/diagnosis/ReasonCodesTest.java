// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Reason;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** This package may not use {@link Reason}, so the compiler does not notice a misspelled or renamed reason code. */
class ReasonCodesTest {

    @Test
    void every_reason_code_in_an_explanation_is_a_reason_of_the_data_path() {
        List<String> codes = Stream.of(Reason.values()).map(Reason::text).toList();

        assertThat(codes)
                .contains(Explainer.DENIED, Explainer.NO_TARGET, Explainer.LOCAL_TARGET, Explainer.NO_NEIGHBOUR)
                .containsAll(Explainer.REFUSALS.keySet())
                .containsAll(Explainer.REFUSALS_FOR_ALL_TARGETS);
    }
}
