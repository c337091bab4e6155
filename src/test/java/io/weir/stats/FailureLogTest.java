// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.AccessLog;
import io.weir.model.Subscription;
import io.weir.testing.FakeFailures;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FailureLogTest {

    private final FakeFailures source = new FakeFailures();
    private final FailureLog log = new FailureLog(source);

    @Test
    void a_flood_of_one_kind_of_failure_does_not_push_other_kinds_out_of_the_log() {
        source.add(Failure.REFUSED, 1, Instant.EPOCH);
        IntStream.rangeClosed(2, 5000).forEach(port -> source.add(Failure.DENIED, port, Instant.ofEpochMilli(port)));

        List<FailedConnection> latest = log.latest(ConnectionFilter.ALL, 10_000);

        assertThat(latest).hasSize(FailureLog.MAX_PER_KIND + 1);
        assertThat(latest.getFirst().client().port()).isEqualTo(5000);
        assertThat(latest.getLast().failure()).isEqualTo(Failure.REFUSED);
    }

    @Test
    void each_summary_line_counts_only_the_newly_suppressed_failures() {
        try (Subscription<FailureLog.Entry> lines = log.subscribe(10)) {
            source.omitted = 7;
            log.logOmitted();
            log.logOmitted();
            source.omitted = 9;
            log.logOmitted();

            assertThat(lines.take(10)).extracting("connections").containsExactly(7L, 2L);
        }
    }

    @Test
    void the_common_log_format_uses_the_same_fields_for_failed_and_closed_connections() {
        source.add(Failure.UNANSWERED, 40_000, Instant.EPOCH);

        assertThat(new LogFormat(AccessLog.Format.CLF, ZoneOffset.UTC).failed(source.queue.remove()))
                .isEqualTo(
                        "198.51.100.7 - web [01/Jan/1970:00:00:00 +0000] \"TCP 192.0.2.80:80 10.0.0.1:8080\" unanswered 0 0 0 0 0");
    }
}
