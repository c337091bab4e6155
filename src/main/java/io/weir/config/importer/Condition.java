// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Tests whether an imported rule applies to a connection.
 *
 * @param keySets an index for fast rule lookup. Each set lists server names or client prefixes, and a connection must
 *     match one entry of every set
 */
record Condition(Predicate<Connection> test, List<Set<?>> keySets) {

    /** To save memory, a condition is not indexed if it lists more than this many server names or client prefixes. */
    private static final int MAX_KEYS = 256;

    static Condition of(Predicate<Connection> test) {
        return new Condition(test, List.of());
    }

    static Condition of(Predicate<Connection> test, Set<?> keys) {
        return keys.size() > MAX_KEYS ? of(test) : new Condition(test, List.of(keys));
    }

    static Condition of(NamePattern pattern) {
        return of(connection -> pattern.matches(connection.name()), Set.copyOf(pattern.keys()));
    }

    static Condition ofClients(Set<Cidr> prefixes) {
        return of(connection -> connection.longestMatch(prefixes).isPresent(), prefixes);
    }

    static Condition all(List<Condition> terms) {
        return terms.size() == 1
                ? terms.getFirst()
                : new Condition(
                        connection -> terms.stream().allMatch(term -> term.test.test(connection)),
                        terms.stream().flatMap(term -> term.keySets.stream()).toList());
    }

    static Condition any(List<Condition> terms) {
        if (terms.size() == 1) {
            return terms.getFirst();
        }
        RuleList<Boolean> rules = new RuleList<>();
        terms.forEach(term -> rules.add(term, true));
        Predicate<Connection> test = connection -> rules.firstMatch(connection).isPresent();
        if (terms.stream().anyMatch(term -> term.keySets.isEmpty())) {
            return of(test);
        }
        Set<Object> keys = new HashSet<>();
        terms.forEach(term -> keys.addAll(term.keySets.getLast()));
        return of(test, keys);
    }

    Condition negate() {
        return of(test.negate());
    }
}
