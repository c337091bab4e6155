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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests unanswered SYNs that were sent while an address hook moved addresses between nodes. */
@KernelTest
class AddressMoveRetryTest extends PacketNamespaceTest {

    private static final Pooling STICKY = Pooling.NONE.withPersistence(32, 128).withRetries(1);

    /** The SYN is 25 s old, so a move that ended 5 s ago was in progress when the SYN arrived. */
    @ParameterizedTest(name = "{0}, the move ends in {1} s")
    @CsvSource({"V4, 60", "V6, 60", "V4, -5"})
    void a_sticky_client_keeps_a_silent_target(Family family, int secondsToMoveEnd) {
        run(family, script -> {
            sendFirstSyn(script, STICKY);
            script.advanceTime(25);
            endMoveIn(script, secondsToMoveEnd);
            script.sendRequest(syn(script));
        });
    }

    @Test
    void a_sticky_client_is_retried_if_its_handshake_began_after_the_move() {
        run(Family.V4, script -> {
            sendFirstSyn(script, STICKY);
            script.advanceTime(2);
            endMoveIn(script, -5);
            retryStep(script, OTHER_TARGET)
                    .counting(TARGET, Count.HANDSHAKE_TIMEOUTS)
                    .sent(script.forwarded(syn(script), OTHER_TARGET));
        });
    }

    @Test
    void a_sticky_client_still_leaves_a_target_that_refuses_the_syn() {
        run(Family.V4, script -> {
            sendFirstSyn(script, STICKY);
            endMoveIn(script, 60);
            expectRefusalBy(script, TARGET);
            expectRetryAt(script, OTHER_TARGET);
        });
    }

    @Test
    void a_client_without_persistence_is_retried_without_an_error_for_the_circuit_breaker() {
        run(Family.V4, script -> {
            sendFirstSyn(script, Pooling.NONE.withRetries(1));
            endMoveIn(script, 60);
            script.advanceTime(1);
            expectRetryAt(script, OTHER_TARGET); // the step also checks that no other counter changes
        });
    }

    @Test
    void a_handshake_that_expires_after_the_move_is_no_error_for_the_circuit_breaker() {
        run(Family.V4, script -> {
            sendFirstSyn(script, Pooling.NONE);
            endMoveIn(script, -5);
            Counters before = script.path().counters();

            ExpiryTimer.scanAfter(script, 10 * Setup.SYN_SECONDS);
            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
            assertThat(script.path().counters().since(before).targets()).isEmpty();
        });
    }

    private static void endMoveIn(PacketScript script, int seconds) {
        try (SettingsTable settings = new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
            settings.writeAddressMoveEnd(Duration.ofSeconds(seconds));
        }
    }
}
