package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.weir.model.NodeId;
import io.weir.policy.SharedFact.Circuit;
import io.weir.policy.SharedFact.Drain;
import io.weir.policy.SharedFact.Health;
import io.weir.policy.SharedFact.Kind;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class SharedFactTest {

    private static final NodeId NODE_1 = new NodeId("lb-1");
    private static final NodeId NODE_2 = new NodeId("lb-2");

    @ParameterizedTest
    @EnumSource
    void merge_is_commutative(Kind kind) {
        Seed.runCases(2_000, random -> {
            SharedFact first = randomFact(kind, random);
            SharedFact second = randomFact(kind, random);
            assertThat(SharedFact.merge(first, second)).isEqualTo(SharedFact.merge(second, first));
        });
    }

    @ParameterizedTest
    @EnumSource
    void merge_is_associative(Kind kind) {
        Seed.runCases(2_000, random -> {
            SharedFact first = randomFact(kind, random);
            SharedFact second = randomFact(kind, random);
            SharedFact third = randomFact(kind, random);
            assertThat(SharedFact.merge(SharedFact.merge(first, second), third))
                    .isEqualTo(SharedFact.merge(first, SharedFact.merge(second, third)));
        });
    }

    @ParameterizedTest
    @EnumSource
    void merge_is_idempotent(Kind kind) {
        Seed.runCases(2_000, random -> {
            SharedFact first = randomFact(kind, random);
            SharedFact merged = SharedFact.merge(first, randomFact(kind, random));
            assertThat(SharedFact.merge(merged, first)).isEqualTo(merged);
            assertThat(SharedFact.merge(first, first)).isEqualTo(first);
        });
    }

    @ParameterizedTest
    @EnumSource
    void nodes_that_receive_the_same_updates_agree_regardless_of_order_and_duplicates(Kind kind) {
        Seed.runCases(500, random -> {
            List<SharedFact> updates = new ArrayList<>();
            for (int i = 0; i < 8; i++) {
                updates.add(randomFact(kind, random));
            }
            assertThat(mergeInRandomOrder(updates, random)).isEqualTo(mergeInRandomOrder(updates, random));
        });
    }

    private static SharedFact mergeInRandomOrder(List<SharedFact> updates, Random random) {
        List<SharedFact> shuffled = new ArrayList<>(updates);
        shuffled.addAll(updates.subList(0, random.nextInt(updates.size())));
        Collections.shuffle(shuffled, random);
        return shuffled.stream().reduce(SharedFact::merge).orElseThrow();
    }

    /** Returns a random fact. Values come from small ranges, so that ties are common. */
    private static SharedFact randomFact(Kind kind, Random random) {
        return switch (kind) {
            case FORCED ->
                new SharedFact.Forced(
                        Optional.of(random.nextBoolean()).filter(_ -> random.nextBoolean()), randomTime(random));
            case HEALTH ->
                new Health(
                        random.nextBoolean(),
                        "error " + random.nextInt(2),
                        random.nextBoolean(),
                        random.nextBoolean(),
                        randomTime(random));
            case CIRCUIT -> {
                boolean open = random.nextBoolean();
                yield new Circuit(
                        1 + random.nextInt(3),
                        open,
                        open && random.nextBoolean(),
                        "why " + random.nextInt(2),
                        randomTime(random));
            }
            case DRAIN ->
                new Drain(
                        randomTime(random),
                        Duration.ofSeconds(1 + random.nextInt(2)),
                        random.nextBoolean() ? Optional.of(randomTime(random)) : Optional.empty());
        };
    }

    private static HybridTime randomTime(Random random) {
        return new HybridTime(random.nextInt(3), random.nextInt(2), random.nextBoolean() ? NODE_1 : NODE_2);
    }

    /**
     * Each row merges two circuit breaker states and expects the third. "2 OPEN 3" means opened in epoch 2, at time 3.
     * The epoch goes up whenever the circuit closes.
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            open wins within an epoch               | 1 OPEN 1   | 1 CLOSED 2 | 1 OPEN 1
            a close in the next epoch wins          | 1 OPEN 1   | 2 CLOSED 2 | 2 CLOSED 2
            open again after that                   | 2 CLOSED 2 | 2 OPEN 3   | 2 OPEN 3
            a close in an older epoch loses         | 3 OPEN 1   | 2 CLOSED 9 | 3 OPEN 1
            a manual open beats an automatic one     | 1 HELD 1  | 1 OPEN 2   | 1 HELD 1
            the later of two equal states wins      | 1 OPEN 1   | 1 OPEN 2   | 1 OPEN 2
            """)
    void merging_two_circuit_breaker_states_keeps_the_state_with_the_higher_precedence(
            String rule, String first, String second, String merged) {
        assertThat(SharedFact.merge(circuit(first), circuit(second))).isEqualTo(circuit(merged));
    }

    private static Circuit circuit(String text) {
        String[] words = text.split(" ");
        boolean held = words[1].equals("HELD");
        return new Circuit(
                Long.parseLong(words[0]),
                held || words[1].equals("OPEN"),
                held,
                "",
                timestamp(Long.parseLong(words[2]), NODE_1));
    }

    @Test
    void the_latest_health_report_wins_a_merge() {
        Health down = new Health(false, "connection refused", timestamp(5, NODE_1));
        Health up = new Health(true, "", timestamp(6, NODE_2));
        assertThat(SharedFact.merge(down, up)).isEqualTo(up);
    }

    @Test
    void all_nodes_break_a_tie_between_simultaneous_health_reports_in_the_same_way() {
        Health first = new Health(false, "connection refused", timestamp(5, NODE_1));
        Health second = new Health(true, "", timestamp(5, NODE_2));
        assertThat(SharedFact.merge(first, second))
                .isEqualTo(SharedFact.merge(second, first))
                .isEqualTo(second);
    }

    @Test
    void an_undrain_does_not_cancel_a_concurrent_drain_from_another_node() {
        Drain drained = new Drain(timestamp(5, NODE_1), Duration.ofSeconds(30), Optional.empty());
        Drain undrained = new Drain(drained.startedAt(), drained.timeout(), Optional.of(drained.at()));
        Drain concurrent = new Drain(timestamp(5, NODE_2), Duration.ofSeconds(9), Optional.empty());

        assertThat(undrained.isDrained()).isFalse();
        Drain merged = (Drain) SharedFact.merge(undrained, concurrent);
        assertThat(merged.isDrained()).isTrue();
        assertThat(merged.timeout()).isEqualTo(Duration.ofSeconds(9));
    }

    @Test
    void an_outdated_drain_message_does_not_override_a_later_undrain() {
        Drain drained = new Drain(timestamp(5, NODE_1), Duration.ofSeconds(30), Optional.empty());
        Drain undrained = new Drain(drained.startedAt(), drained.timeout(), Optional.of(drained.at()));

        assertThat(((Drain) SharedFact.merge(undrained, drained)).isDrained()).isFalse();
    }

    @Test
    void merging_a_circuit_breaker_state_with_a_health_state_is_an_error() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> SharedFact.merge(circuit("1 OPEN 1"), new Health(true, "", timestamp(1, NODE_1))))
                .withMessage("CIRCUIT is not merged with HEALTH");
    }

    private static HybridTime timestamp(long millis, NodeId node) {
        return new HybridTime(millis, 0, node);
    }
}
