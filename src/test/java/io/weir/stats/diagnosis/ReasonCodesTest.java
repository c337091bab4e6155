// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.stats.Reason;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The generated {@link ReasonCodes} must be spelled as {@link Reason#text} spells them. */
class ReasonCodesTest {

    @Test
    void explanations_use_only_reason_codes_that_the_data_path_defines() {
        List<String> codes = Stream.of(Reason.values()).map(Reason::text).toList();

        assertThat(codes)
                .contains(ReasonCodes.DENIED, ReasonCodes.NO_TARGET, ReasonCodes.LOCAL_TARGET, ReasonCodes.NO_NEIGHBOUR)
                .containsAll(Explainer.REFUSALS.keySet())
                .containsAll(Explainer.REFUSALS_FOR_ALL_TARGETS);
    }
}
