package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.Rig;
import io.weir.admin.routes.Route.Access;
import io.weir.model.IpAddress;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class KeyGuessesTest {

    private static final String KEY = "correct-horse";
    private static final Optional<Access> WRONG = Optional.of(Access.ANYONE);
    private static final Optional<Access> RIGHT = Optional.of(Access.WRITE);
    private static final Optional<Access> WAIT = Optional.empty();

    private final ApiKeys keys = ApiKeys.of(Rig.settings(Optional.of(KEY)));
    private final KeyGuesses guesses = new KeyGuesses();
    private long now;

    private Optional<Access> attempt(String from, String key) {
        return guesses.grant(IpAddress.parse(from), key, keys, now);
    }

    private void exhaust(String from) {
        for (int i = 0; i < KeyGuesses.BURST; i++) {
            assertThat(attempt(from, "guess-" + i)).isEqualTo(WRONG);
        }
        assertThat(attempt(from, "one-more")).isEqualTo(WAIT);
    }

    @Test
    void a_client_is_limited_to_one_attempt_per_second_after_ten_wrong_keys() {
        exhaust("198.51.100.7");
        int looked = 0;
        for (int i = 0; i < 6000; i++) {
            now += TimeUnit.MILLISECONDS.toNanos(10);
            looked += attempt("198.51.100.7", "word-" + i).isPresent() ? 1 : 0;
        }
        assertThat(looked).isEqualTo(60);
    }

    @Test
    void the_right_key_is_also_rejected_during_the_lockout() {
        exhaust("198.51.100.7");
        assertThat(attempt("198.51.100.7", KEY)).isEqualTo(WAIT);
        now += TimeUnit.SECONDS.toNanos(1);
        assertThat(attempt("198.51.100.7", KEY)).isEqualTo(RIGHT);
        assertThat(attempt("198.51.100.7", KEY)).as("the right key does not count towards the limit").isEqualTo(RIGHT);
    }

    @Test
    void api_key_attempts_from_local_clients_are_delayed_instead_of_locked_out() {
        AtomicInteger turns = new AtomicInteger();
        KeyGuesses slow = new KeyGuesses(turns::incrementAndGet);
        assertThat(slow.grantThrottled("a-guess-more", keys)).isEqualTo(Access.ANYONE);
        assertThat(slow.grantThrottled(KEY, keys)).isEqualTo(Access.WRITE);
        assertThat(turns).hasValue(2);
    }

    @Test
    void wrong_keys_from_an_ipv6_client_lock_out_only_its_own_64_bit_prefix() {
        exhaust("2001:db8:0:1::7");
        assertThat(attempt("2001:db8:0:1:abcd::8", KEY)).isEqualTo(WAIT);
        assertThat(attempt("2001:db8:0:2::7", KEY)).isEqualTo(RIGHT);
        assertThat(attempt("198.51.100.7", KEY)).isEqualTo(RIGHT);
    }

    @Test
    void repeating_the_same_wrong_key_causes_no_lockout() {
        for (int i = 0; i < 1000; i++) {
            assertThat(attempt("198.51.100.7", "the-old-key")).isEqualTo(WRONG);
        }
        assertThat(attempt("198.51.100.7", KEY)).isEqualTo(RIGHT);
    }
}
