// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Cidr;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.testing.Seed;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RuleListTest {

    private static final ImportedListener LISTENER = new ImportedListener(
            new Directive(new Remarks(), new Line(Path.of("in"), 1), List.of("bind")),
            ImportedListener.ANY_V4,
            PortRange.of(443),
            Protocol.TCP,
            "");
    private static final List<String> NAMES = List.of("a.test", "b.test", "x.a.test", "y.x.a.test");
    private static final List<Cidr> PREFIXES = Stream.of(
                    "0.0.0.0/0", "10.0.0.0/8", "10.1.0.0/16", "10.2.0.0/16", "::/0", "fd00::/64")
            .map(Cidr::parse)
            .toList();

    /** A {@link Condition} and a simple predicate that is expected to match the same connections. */
    private record ConditionPair(Condition condition, Predicate<Connection> reference) {}

    @Test
    void the_cost_of_a_rule_lookup_does_not_grow_with_the_number_of_rules() {
        AtomicInteger evaluations = new AtomicInteger();
        Cidr office = Cidr.parse("10.0.0.0/8");
        Condition fromOffice = Condition.of(_ -> evaluations.incrementAndGet() > 0, Set.of(office));
        RuleList<Integer> rules = new RuleList<>();
        for (int i = 0; i < 1000; i++) {
            rules.add(Condition.all(List.of(fromOffice, Condition.of(NamePattern.suffix("h" + i + ".test")))), i);
        }

        assertThat(rules.firstMatch(new Connection(LISTENER, office, "www.h999.test")))
                .contains(999);
        assertThat(evaluations).hasValueLessThan(3);
    }

    @Test
    void the_indexed_rule_lookup_gives_the_same_result_as_a_linear_search() {
        Seed.runCases(800, random -> {
            List<ConditionPair> pairs =
                    Stream.generate(() -> randomPair(random, 2)).limit(5).toList();
            RuleList<Integer> rules = new RuleList<>();
            IntStream.range(0, pairs.size()).forEach(i -> rules.add(pairs.get(i).condition(), i));
            for (Cidr clients : PREFIXES) {
                for (String name : Stream.concat(NAMES.stream(), Stream.of("*.a.test", "?", ""))
                        .toList()) {
                    Connection connection = new Connection(LISTENER, clients, name);
                    assertThat(rules.firstMatch(connection))
                            .isEqualTo(IntStream.range(0, pairs.size())
                                    .filter(i -> pairs.get(i).reference().test(connection))
                                    .boxed()
                                    .findFirst());
                }
            }
        });
    }

    private static ConditionPair randomPair(RandomGenerator random, int depth) {
        int kind = random.nextInt(depth == 0 ? 2 : 5);
        if (kind == 0) {
            NamePattern pattern = List.of(
                            NamePattern.exact(randomName(random)),
                            NamePattern.suffix(randomName(random)),
                            NamePattern.suffix("." + randomName(random)))
                    .get(random.nextInt(3));
            return new ConditionPair(Condition.of(pattern), connection -> pattern.matches(connection.name()));
        }
        if (kind == 1) {
            Set<Cidr> prefix = Set.of(PREFIXES.get(random.nextInt(PREFIXES.size())));
            Predicate<Connection> test =
                    connection -> connection.longestMatch(prefix).isPresent();
            return new ConditionPair(Condition.of(test, prefix), test);
        }
        ConditionPair left = randomPair(random, depth - 1);
        ConditionPair right = randomPair(random, depth - 1);
        List<Condition> operands = List.of(left.condition(), right.condition());
        return switch (kind) {
            case 2 ->
                new ConditionPair(Condition.all(operands), left.reference().and(right.reference()));
            case 3 ->
                new ConditionPair(Condition.any(operands), left.reference().or(right.reference()));
            default ->
                new ConditionPair(left.condition().negate(), left.reference().negate());
        };
    }

    private static String randomName(RandomGenerator random) {
        return NAMES.get(random.nextInt(NAMES.size()));
    }
}
