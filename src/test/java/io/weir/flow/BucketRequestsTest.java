// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.junit.jupiter.api.Test;

class BucketRequestsTest {

    private static final long FINGERPRINT = 1L << 60;

    @Test
    void a_lasting_ownership_conflict_is_retried_twice_before_the_delay_grows() {
        BucketRequests requests = new BucketRequests();
        List<Long> retriedAtMs = new ArrayList<>();
        requests.addConflict(FINGERPRINT, 0, 0);
        for (long ms = 0; ms <= 30_000; ms += 100) {
            BitSet due = requests.dueBuckets(MILLISECONDS.toNanos(ms), true);
            if (!due.isEmpty()) {
                retriedAtMs.add(ms);
                requests.onResent(due);
                requests.addConflict(FINGERPRINT, 0, MILLISECONDS.toNanos(ms));
            }
        }

        assertThat(retriedAtMs).containsExactly(3_500L, 7_000L, 14_000L, 28_000L);
    }
}
