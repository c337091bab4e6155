package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.HealthCheck;
import io.weir.policy.HealthTrack.Status;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HealthTrackTest {

    private static final HealthCheck CHECK = check(HealthCheck.Type.TCP, 2, 3);

    /**
     * Each row has a target's state, one check result, and the expected new state. A state takes three columns: health
     * status, consecutive successes and consecutive failures.
     *
     * <p>The status UNKNOWN changes after a single check. Any other status change takes 2 consecutive successes or 3
     * consecutive failures.
     */
    @ParameterizedTest(name = "{0} after {1} successes or {2} failures in a row, and one {3}")
    @CsvSource(delimiter = '|', textBlock = """
            UNKNOWN   | 0 | 0 | success | HEALTHY   | 1 | 0
            UNKNOWN   | 0 | 0 | failure | UNHEALTHY | 0 | 1
            HEALTHY   | 1 | 0 | success | HEALTHY   | 2 | 0
            HEALTHY   | 9 | 0 | success | HEALTHY   | 10 | 0
            HEALTHY   | 0 | 1 | failure | HEALTHY   | 0 | 2
            HEALTHY   | 0 | 2 | failure | UNHEALTHY | 0 | 3
            HEALTHY   | 0 | 2 | success | HEALTHY   | 1 | 0
            UNHEALTHY | 0 | 3 | success | UNHEALTHY | 1 | 0
            UNHEALTHY | 1 | 0 | success | HEALTHY   | 2 | 0
            UNHEALTHY | 1 | 0 | failure | UNHEALTHY | 0 | 1
            UNHEALTHY | 0 | 9 | failure | UNHEALTHY | 0 | 10
            """)
    void a_check_result_updates_the_health_status_and_the_success_and_failure_counts(
            Status status,
            int successes,
            int failures,
            String result,
            Status next,
            int nextSuccesses,
            int nextFailures) {
        HealthTrack track = new HealthTrack(CHECK, status, successes, failures, OptionalLong.of(7));

        HealthTrack after = track.after(result.equals("success"), 100);

        assertThat(after)
                .isEqualTo(new HealthTrack(
                        CHECK, next, nextSuccesses, nextFailures, OptionalLong.of(next == status ? 7 : 100)));
    }

    /**
     * In each row, the second column lists check results: {@code +} passed, {@code -} failed. The third column shows
     * the target's status after each check: ? unknown, H healthy, U unhealthy.
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            all checks pass            | ++++       | HHHH
            all checks fail            | ----       | UUUU
            alternating results        | +-+-+-     | HHHHHH
            one failure now and then   | ++-+--+--+ | HHHHHHHHHH
            failure and recovery       | ++---++    | HHHHUUH
            recovery needs two passes  | ---+-+-++  | UUUUUUUUH
            """)
    void the_health_status_follows_a_series_of_passed_and_failed_checks(
            String description, String results, String expectedStatuses) {
        StringBuilder statuses = new StringBuilder();
        HealthTrack track = HealthTrack.of(CHECK);
        for (int i = 0; i < results.length(); i++) {
            track = track.after(results.charAt(i) == '+', i);
            statuses.append(
                    track.status() == Status.UNKNOWN
                            ? '?'
                            : track.status().name().charAt(0));
        }
        assertThat(statuses).hasToString(expectedStatuses);
    }

    @Test
    void unhealthy_is_the_only_status_that_takes_a_target_out_of_service() {
        assertThat(List.of(Status.values()).stream()
                        .filter(status -> !new HealthTrack(CHECK, status, 0, 0, OptionalLong.empty()).mayServe())
                        .collect(Collectors.toList()))
                .containsExactly(Status.UNHEALTHY);
    }

    @Test
    void a_target_with_health_checks_disabled_is_always_healthy() {
        HealthTrack track = HealthTrack.of(check(HealthCheck.Type.NONE, 1, 1));

        assertThat(track.status()).isEqualTo(Status.HEALTHY);
        assertThat(track.after(false, 1)).isEqualTo(track);
    }

    @Test
    void changing_the_health_check_thresholds_keeps_the_health_status() {
        HealthTrack down = HealthTrack.of(CHECK).after(false, 1).after(false, 2).after(false, 3);

        HealthTrack reconfigured = down.under(check(HealthCheck.Type.HTTP, 5, 5));

        assertThat(reconfigured.status()).isEqualTo(Status.UNHEALTHY);
        assertThat(reconfigured.since()).hasValue(1);
        assertThat(reconfigured.after(true, 4).after(true, 5).status()).isEqualTo(Status.UNHEALTHY);
    }

    @Test
    void disabling_health_checks_puts_an_unhealthy_target_back_in_service() {
        HealthTrack down = HealthTrack.of(CHECK).after(false, 1).after(false, 2).after(false, 3);

        assertThat(down.under(check(HealthCheck.Type.NONE, 2, 3)).mayServe()).isTrue();
    }

    private static HealthCheck check(HealthCheck.Type type, int healthyThreshold, int unhealthyThreshold) {
        return new HealthCheck(
                type,
                "/health",
                Duration.ofSeconds(1),
                Duration.ofSeconds(1),
                healthyThreshold,
                unhealthyThreshold,
                List.of(200),
                Optional.empty(),
                Optional.empty(),
                false);
    }
}
