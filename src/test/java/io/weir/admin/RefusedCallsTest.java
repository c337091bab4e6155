package io.weir.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.RefusedCalls.Reason;
import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RefusedCallsTest {

    private static final IpAddress REMOTE_CLIENT = IpAddress.parse("203.0.113.7");

    private long nowNanos;
    private final List<String> log = new ArrayList<>();
    private final RefusedCalls refusedCalls = new RefusedCalls(() -> nowNanos, log::add);

    @Test
    void refused_requests_are_all_counted_but_logged_at_most_once_in_five_seconds() {
        for (int i = 0; i < 1000; i++) {
            refusedCalls.refuse(Reason.WRONG_KEY, REMOTE_CLIENT, "denied");
            nowNanos += TimeUnit.MILLISECONDS.toNanos(10);
        }
        assertThat(refusedCalls.counts()).containsEntry("wrong_key", 1000L);
        assertThat(log)
                .containsExactly(
                        "admin API: refused a request from 203.0.113.7 with a wrong key",
                        "admin API: refused a request from 203.0.113.7 with a wrong key; 499 more since the last such line");
    }

    @Test
    void a_flood_of_wrong_api_keys_does_not_suppress_the_logging_of_other_refusals() {
        refusedCalls.refuse(Reason.WRONG_KEY, REMOTE_CLIENT, "denied");
        refusedCalls.refuse(Reason.FOREIGN_ADDRESS, IpAddress.parse("2001:db8::7"), "denied");
        assertThat(log)
                .last()
                .isEqualTo("admin API: refused a request from 2001:db8::7 from another host, without a key");
    }

    @Test
    void a_request_without_a_key_is_counted_but_not_logged() {
        refusedCalls.refuse(Reason.NO_KEY, REMOTE_CLIENT, "denied");
        assertThat(refusedCalls.counts()).containsEntry("no_key", 1L).containsEntry("wrong_key", 0L);
        assertThat(log).isEmpty();
    }
}
