package io.weir.dataplane.maps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.junit.jupiter.api.Test;

class ExpiryTimerTest {

    private final Deque<Integer> errnos = new ArrayDeque<>();
    private final List<Long> pausesNanos = new ArrayList<>();
    private int attempts;

    @Test
    void a_successful_timer_start_is_not_retried() {
        start();
        assertThat(attempts).isEqualTo(1);
        assertThat(pausesNanos).isEmpty();
    }

    @Test
    void starting_the_timer_is_retried_with_backoff_after_temporary_errors() {
        errnos.addAll(List.of(Errno.ENOMEM, Errno.EBUSY, Errno.EAGAIN));
        start();
        assertThat(attempts).isEqualTo(4);
        assertThat(pausesNanos).containsExactly(1_000_000L, 2_000_000L, 4_000_000L);
    }

    @Test
    void starting_the_timer_fails_without_a_retry_if_the_error_is_permanent() {
        errnos.add(Errno.EPERM);
        assertThatThrownBy(this::start)
                .isInstanceOfSatisfying(
                        KernelException.class,
                        refused -> assertThat(refused.errno()).isEqualTo(Errno.EPERM))
                .hasMessageStartingWith("starting the expiry timer failed: EPERM");
        assertThat(attempts).isEqualTo(1);
    }

    @Test
    void starting_the_timer_fails_if_a_temporary_error_persists_through_all_retries() {
        for (int i = 0; i < 100; i++) {
            errnos.add(Errno.ENOMEM);
        }
        assertThatThrownBy(this::start).hasMessageStartingWith("starting the expiry timer failed: ENOMEM");
        assertThat(attempts).isEqualTo(BpfObjects.TIMER_ATTEMPTS);
    }

    private void start() {
        BpfObjects.armExpiryTimer(
                () -> {
                    attempts++;
                    return errnos.isEmpty() ? 0 : errnos.remove();
                },
                pausesNanos::add);
    }
}
