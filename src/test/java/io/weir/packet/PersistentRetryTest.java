package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests SYN retries for a client that session persistence has pinned to an unresponsive target. */
@KernelTest
class PersistentRetryTest extends PacketNamespaceTest {

    private static final int CONNECTIONS = 12;

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_connections_of_a_sticky_client_fail_over_together(Family family) {
        run(family, script -> {
            openToSilentTarget(script);

            assertThat(targetsAfterRetry(script)).hasSize(1).doesNotContain(Setup.index(TARGET, family));
        });
    }

    @ParameterizedTest
    @EnumSource(names = {"OTHER_TARGET", "THIRD_TARGET"})
    void a_retried_syn_follows_the_latest_session_persistence_entry(Role newTarget) {
        run(Family.V4, script -> {
            openToSilentTarget(script);
            PoolRows.setPool(script, options(), newTarget);
            PoolRows.connect(script, CONNECTIONS + 1, newTarget);

            assertThat(targetsAfterRetry(script)).containsExactly(Setup.index(newTarget, Family.V4));
        });
    }

    private static Pooling options() {
        return Pooling.NONE.withPersistence(32, 128).withRetries(1);
    }

    private static void openToSilentTarget(PacketScript script) {
        PoolRows.setPool(script, options(), TARGET);
        IntStream.rangeClosed(1, CONNECTIONS).forEach(port -> PoolRows.sendSyn(script, port, TARGET));
    }

    /** Configures three targets, retransmits every SYN, and returns the distinct targets of the half-open flows. */
    private static List<Integer> targetsAfterRetry(PacketScript script) {
        script.configure(setup -> Pooling.withRotation(setup, TARGET, OTHER_TARGET, THIRD_TARGET));
        script.advanceTime(2);
        for (int port = 1; port <= CONNECTIONS; port++) {
            script.path()
                    .process(
                            Hook.XDP,
                            Side.CLIENTS,
                            PoolRows.fromPort(script, port, script.syn(CLIENT, VIP))
                                    .frame(),
                            0);
        }
        return script.path().tables().read().halfOpen().values().stream()
                .map(Tables.HalfOpen::target)
                .distinct()
                .toList();
    }
}
