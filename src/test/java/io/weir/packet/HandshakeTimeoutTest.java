package io.weir.packet;

import static io.weir.packet.ExpiryTimer.await;
import static io.weir.packet.ExpiryTimer.awaitFullScan;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.testing.KernelTest;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests which expired handshakes count as failures of their target. Each test has its own data path and timer. */
@KernelTest
class HandshakeTimeoutTest extends PacketNamespaceTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void incomplete_handshakes_count_as_failures_of_their_target(Family family) {
        run(family, script -> {
            Packet syn = script.syn(CLIENT, VIP);
            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
            script.sendRequest(script.udp(OTHER_CLIENT, VIP)); // an unanswered datagram must not count as a failure
            script.advanceTime(Setup.UDP_SECONDS + 1);
            Packet recentSyn = script.syn(OTHER_CLIENT, VIP);
            script.fromClient(recentSyn).counting(Count.SYNS).sent(script.forwarded(recentSyn));
            Counters before = script.path().counters();
            script.path().objects().startExpiry();
            await(
                    script,
                    () -> !script.path().counters().since(before).targets().isEmpty());
            awaitFullScan(script); // another expiry scan must not count the timed-out handshake again
            assertThat(script.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.HANDSHAKE_TIMEOUTS, 1L)));
            assertThat(script.halfOpen(OTHER_CLIENT, VIP, TCP)).isPresent();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_handshake_is_not_reported_as_timed_out_if_its_syn_ack_arrived_on_the_wrong_interface(Family family) {
        run(family, script -> {
            HandshakeRows.startUnverifiedHandshake(script);
            script.advanceTime(Setup.SYN_SECONDS + 1);
            Packet syn = script.syn(OTHER_CLIENT, VIP);
            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
            script.advanceTime(Setup.SYN_SECONDS + 1);
            Counters before = script.path().counters();
            script.path().objects().startExpiry();
            await(
                    script,
                    () -> !script.path().counters().since(before).targets().isEmpty());
            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isPresent();
            script.advanceTime(Setup.ESTABLISHED_SECONDS + 1);
            awaitFullScan(script);
            assertThat(script.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.HANDSHAKE_TIMEOUTS, 1L)));
        });
    }
}
