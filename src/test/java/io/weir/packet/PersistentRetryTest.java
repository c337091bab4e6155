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
class PersistentRetryTest extends SurroundedTest {

    private static final int CONNECTIONS = 12;

    @ParameterizedTest
    @EnumSource(Family.class)
    void all_connections_of_a_persistent_client_are_retried_at_the_same_new_target(Family family) {
        run(family, story -> {
            openToSilentTarget(story);

            assertThat(targetsAfterRetry(story)).hasSize(1).doesNotContain(Setup.index(TARGET, family));
        });
    }

    @ParameterizedTest
    @EnumSource(names = {"OTHER_TARGET", "THIRD_TARGET"})
    void a_syn_retry_goes_to_the_target_in_the_current_persistence_entry(Role moved) {
        run(Family.V4, story -> {
            openToSilentTarget(story);
            PoolRows.pool(story, options(), moved);
            PoolRows.connects(story, CONNECTIONS + 1, moved);

            assertThat(targetsAfterRetry(story)).containsExactly(Setup.index(moved, Family.V4));
        });
    }

    private static Pooling options() {
        return Pooling.NONE.storing(32, 128).withRetries(1);
    }

    private static void openToSilentTarget(Story story) {
        PoolRows.pool(story, options(), TARGET);
        IntStream.rangeClosed(1, CONNECTIONS).forEach(port -> PoolRows.opens(story, port, TARGET));
    }

    /** Configures three targets, retransmits every SYN, and returns the distinct targets of the half-open flows. */
    private static List<Integer> targetsAfterRetry(Story story) {
        story.node(setup -> Pooling.inTurns(setup, TARGET, OTHER_TARGET, THIRD_TARGET));
        story.later(2);
        for (int port = 1; port <= CONNECTIONS; port++) {
            story.path()
                    .pass(
                            Hook.XDP,
                            Side.CLIENTS,
                            PoolRows.from(story, port, story.syn(CLIENT, VIP)).frame(),
                            0);
        }
        return story.path().tables().read().halfOpen().values().stream()
                .map(Tables.HalfOpen::target)
                .distinct()
                .toList();
    }
}
