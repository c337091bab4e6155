// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.RetryRows.expectRefusalBy;
import static io.weir.packet.RetryRows.expectRetryAt;
import static io.weir.packet.RetryRows.retryStep;
import static io.weir.packet.RetryRows.sendFirstSyn;
import static io.weir.packet.RetryRows.syn;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.testing.KernelTest;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests unanswered SYNs that were sent while an address hook moved addresses between nodes. */
@KernelTest
class AddressMoveRetryTest extends PacketNamespaceTest {

    private static final Pooling STICKY = Pooling.NONE.withPersistence(32, 128).withRetries(1);

    /** The SYN is 25 s old. The node reports a move up to 3 s late. */
    @ParameterizedTest(name = "{0}, a move from {1} s to {2} s")
    @CsvSource({"V4, -30, 30", "V6, -30, 30", "V4, -30, -15", "V4, -23, -15"})
    void a_sticky_client_keeps_a_silent_target(Family family, int startSeconds, int endSeconds) {
        run(family, script -> {
            sendFirstSyn(script, STICKY);
            script.advanceTime(25);
            reportMove(script, startSeconds, endSeconds);
            script.sendRequest(syn(script));
        });
    }

    /** The SYN is 25 s old. */
    @ParameterizedTest(name = "a move from {0} s to {1} s")
    @CsvSource({"-40, -28", "-5, 55"})
    void a_sticky_client_is_retried_if_its_handshake_began_outside_the_move(int startSeconds, int endSeconds) {
        run(Family.V4, script -> {
            sendFirstSyn(script, STICKY);
            script.advanceTime(25);
            reportMove(script, startSeconds, endSeconds);
            retryStep(script, OTHER_TARGET)
                    .counting(TARGET, Count.HANDSHAKE_TIMEOUTS)
                    .sent(script.forwarded(syn(script), OTHER_TARGET));
        });
    }

    @Test
    void a_sticky_client_keeps_a_silent_target_if_a_failback_follows_the_move() {
        run(Family.V4, script -> {
            sendFirstSyn(script, STICKY);
            script.advanceTime(25);
            reportMove(script, -30, -15);
            reportMove(script, -5, 55);
            script.sendRequest(syn(script));
        });
    }

    @Test
    void a_sticky_client_still_leaves_a_target_that_refuses_the_syn() {
        run(Family.V4, script -> {
            sendFirstSyn(script, STICKY);
            reportMove(script, 0, 50);
            expectRefusalBy(script, TARGET);
            expectRetryAt(script, OTHER_TARGET);
        });
    }

    @Test
    void a_client_without_persistence_is_retried_without_an_error_for_the_circuit_breaker() {
        run(Family.V4, script -> {
            sendFirstSyn(script, Pooling.NONE.withRetries(1));
            reportMove(script, 0, 50);
            script.advanceTime(1);
            expectRetryAt(script, OTHER_TARGET); // the step also checks that no other counter changes
        });
    }

    /** The SYN is 31 s old. The expiry timer needs real time, so the first move includes a wide margin. */
    @ParameterizedTest(name = "a move from {0} s to {1} s")
    @CsvSource({"-35, -1, false", "-45, -35, true"})
    void an_expired_handshake_is_an_error_for_the_circuit_breaker_unless_it_began_during_the_move(
            int startSeconds, int endSeconds, boolean isError) {
        run(Family.V4, script -> {
            sendFirstSyn(script, Pooling.NONE);
            reportMove(script, startSeconds, endSeconds);
            Counters before = script.path().counters();

            ExpiryTimer.scanAfter(script, Setup.SYN_SECONDS + 1);
            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
            assertThat(script.path().counters().since(before).targets().values())
                    .containsExactlyElementsOf(isError ? List.of(Map.of(Count.HANDSHAKE_TIMEOUTS, 1L)) : List.of());
        });
    }

    /** Reports the start and the end of a move, as a node does. The times are relative to now. */
    private static void reportMove(PacketScript script, int startSeconds, int endSeconds) {
        Duration now = Duration.ofNanos(System.nanoTime());
        try (SettingsTable settings = new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
            settings.writeAddressMoveEnd(now.plusSeconds(startSeconds), Duration.ofSeconds(60));
            settings.writeAddressMoveEnd(now.plusSeconds(endSeconds), Duration.ZERO);
        }
    }
}
