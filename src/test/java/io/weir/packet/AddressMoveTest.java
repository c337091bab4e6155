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
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.testing.KernelTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that unanswered SYNs are not held against a target while an address hook moves addresses between nodes. */
@KernelTest
class AddressMoveTest extends PacketNamespaceTest {

    private static final Pooling STICKY = Pooling.NONE.withPersistence(32, 128).withRetries(1);

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_sticky_client_keeps_its_silent_target_until_the_move_ends(Family family) {
        run(family, script -> {
            sendFirstSyn(script, STICKY);
            setMoving(script, true, 0);
            script.advanceTime(2);
            script.sendRequest(syn(script));

            setMoving(script, false, 0);
            expectRetryAfterTimeout(script);
        });
    }

    @Test
    void a_move_ends_by_itself_after_a_minute() {
        run(Family.V4, script -> {
            sendFirstSyn(script, STICKY);
            setMoving(script, true, NodeAbi.ADDRESS_MOVE_SECONDS - 1);
            script.advanceTime(2);
            script.sendRequest(syn(script));

            setMoving(script, true, NodeAbi.ADDRESS_MOVE_SECONDS + 1);
            expectRetryAfterTimeout(script);
        });
    }

    @Test
    void a_sticky_client_still_leaves_a_target_that_refuses_the_syn() {
        run(Family.V4, script -> {
            sendFirstSyn(script, STICKY);
            setMoving(script, true, 0);
            expectRefusalBy(script, TARGET);
            expectRetryAt(script, OTHER_TARGET);
        });
    }

    @Test
    void another_client_is_retried_without_an_error_for_the_circuit_breaker() {
        run(Family.V4, script -> {
            sendFirstSyn(script, Pooling.NONE.withRetries(1));
            setMoving(script, true, 0);
            script.advanceTime(1);
            expectRetryAt(script, OTHER_TARGET); // the step also checks that no other counter changes
        });
    }

    @Test
    void an_expired_handshake_is_no_error_for_the_circuit_breaker() {
        run(Family.V4, script -> {
            sendFirstSyn(script, Pooling.NONE);
            setMoving(script, true, 0);
            Counters before = script.path().counters();

            ExpiryTimer.scanAfter(script, Setup.SYN_SECONDS + 1);
            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
            assertThat(script.path().counters().since(before).targets()).isEmpty();
        });
    }

    private static void expectRetryAfterTimeout(PacketScript script) {
        retryStep(script, OTHER_TARGET)
                .counting(TARGET, Count.HANDSHAKE_TIMEOUTS)
                .sent(script.forwarded(syn(script), OTHER_TARGET));
    }

    private static void setMoving(PacketScript script, boolean areMoving, int secondsAgo) {
        try (SettingsTable settings = new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
            settings.writeAddressesMoving(areMoving, script.path().tables().now() - (long) secondsAgo * Setup.HZ);
        }
    }
}
