package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.admin.routes.Route.Access;
import io.weir.model.IpAddress;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class KeyGuessesTest {

    private static final String KEY = "correct-horse";
    private static final Optional<Access> REJECTED = Optional.of(Access.ANYONE);
    private static final Optional<Access> ACCEPTED = Optional.of(Access.WRITE);
    private static final Optional<Access> LOCKED_OUT = Optional.empty();

    private final ApiKeys keys = ApiKeys.of(AdminFixture.settings(Optional.of(KEY)));
    private final KeyLockout guesses = new KeyLockout();
    private long nowNanos;

    private Optional<Access> attempt(String address, String key) {
        return guesses.check(IpAddress.parse(address), key, keys, nowNanos);
    }

    private void exhaustAttempts(String address) {
        for (int i = 0; i < KeyLockout.BURST; i++) {
            assertThat(attempt(address, "guess-" + i)).isEqualTo(REJECTED);
        }
        assertThat(attempt(address, "one-more")).isEqualTo(LOCKED_OUT);
    }

    @Test
    void a_client_is_limited_to_one_attempt_per_second_after_ten_wrong_keys() {
        exhaustAttempts("198.51.100.7");
        int checkedAttempts = 0;
        for (int i = 0; i < 6000; i++) {
            nowNanos += TimeUnit.MILLISECONDS.toNanos(10);
            checkedAttempts += attempt("198.51.100.7", "word-" + i).isPresent() ? 1 : 0;
        }
        assertThat(checkedAttempts).isEqualTo(60);
    }

    @Test
    void the_right_key_is_also_rejected_during_the_lockout() {
        exhaustAttempts("198.51.100.7");
        assertThat(attempt("198.51.100.7", KEY)).isEqualTo(LOCKED_OUT);
        nowNanos += TimeUnit.SECONDS.toNanos(1);
        assertThat(attempt("198.51.100.7", KEY)).isEqualTo(ACCEPTED);
        assertThat(attempt("198.51.100.7", KEY))
                .as("the right key does not count towards the limit")
                .isEqualTo(ACCEPTED);
    }

    @Test
    void local_clients_that_guess_api_keys_are_throttled_instead_of_locked_out() {
        AtomicInteger delays = new AtomicInteger();
        KeyLockout throttled = new KeyLockout(delays::incrementAndGet);
        assertThat(throttled.checkThrottled("a-guess-more", keys)).isEqualTo(Access.ANYONE);
        assertThat(throttled.checkThrottled(KEY, keys)).isEqualTo(Access.WRITE);
        assertThat(delays).hasValue(2);
    }

    @Test
    void wrong_keys_from_an_ipv6_client_lock_out_only_its_own_64_bit_prefix() {
        exhaustAttempts("2001:db8:0:1::7");
        assertThat(attempt("2001:db8:0:1:abcd::8", KEY)).isEqualTo(LOCKED_OUT);
        assertThat(attempt("2001:db8:0:2::7", KEY)).isEqualTo(ACCEPTED);
        assertThat(attempt("198.51.100.7", KEY)).isEqualTo(ACCEPTED);
    }

    @Test
    void repeating_the_same_wrong_api_key_does_not_lock_the_client_out() {
        for (int i = 0; i < 1000; i++) {
            assertThat(attempt("198.51.100.7", "the-old-key")).isEqualTo(REJECTED);
        }
        assertThat(attempt("198.51.100.7", KEY)).isEqualTo(ACCEPTED);
    }
}
