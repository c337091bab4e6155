package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.PeerSearch.IsolationAlarm;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class IsolationAlarmTest {

    private static final long START_NANOS = -5;

    private final IsolationAlarm alarm = new IsolationAlarm(Duration.ofNanos(100), START_NANOS);

    /** The alarm is raised only once, and is cleared when a peer is found. */
    @Test
    void an_isolated_node_raises_the_alarm_after_a_delay() {
        assertThat(alarm.update(true, START_NANOS + 99)).isFalse();
        assertThat(alarm.isRaised()).isFalse();
        assertThat(alarm.update(true, START_NANOS + 100)).isTrue();
        assertThat(alarm.update(true, START_NANOS + 1000)).isFalse();
        assertThat(alarm.isRaised()).isTrue();
        assertThat(alarm.update(false, START_NANOS + 1001)).isTrue();
        assertThat(alarm.update(false, START_NANOS + 1002)).isFalse();
        assertThat(alarm.isRaised()).isFalse();
    }

    @Test
    void the_alarm_delay_restarts_when_the_node_is_isolated_again() {
        alarm.update(true, START_NANOS + 100);
        alarm.update(false, START_NANOS + 500);
        assertThat(alarm.update(true, START_NANOS + 600)).isFalse();
        assertThat(alarm.update(true, START_NANOS + 699)).isFalse();
        assertThat(alarm.update(true, START_NANOS + 700)).isTrue();
        assertThat(alarm.isRaised()).isTrue();
    }

    @Test
    void the_isolation_alarm_is_not_raised_if_a_peer_is_found_before_the_delay_ends() {
        assertThat(alarm.update(true, START_NANOS + 50)).isFalse();
        assertThat(alarm.update(false, START_NANOS + 500)).isFalse();
    }
}
