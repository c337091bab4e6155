// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * An ordered list of rules in which the first match wins. The rules are indexed by the IP prefixes and host names in
 * their conditions. Without this index, an import would take quadratic time, because {@link Routing} searches the list
 * once for every prefix and host name.
 */
final class RuleList<T> {

    private record Rule<T>(int position, Condition condition, T result) {}

    private final Map<Object, List<Rule<T>>> byKey = new HashMap<>();
    private final List<Rule<T>> withoutKeys = new ArrayList<>();
    private final Set<Integer> prefixLengths = new HashSet<>();
    private final List<T> results = new ArrayList<>();

    void add(Condition condition, T result) {
        Rule<T> rule = new Rule<>(results.size(), condition, result);
        results.add(result);
        condition.keySets().stream()
                .min(Comparator.comparingInt(this::countRules))
                .ifPresentOrElse(keys -> keys.forEach(key -> index(key, rule)), () -> withoutKeys.add(rule));
    }

    private int countRules(Set<?> keys) {
        return keys.stream()
                .mapToInt(key -> byKey.getOrDefault(key, List.of()).size())
                .sum();
    }

    private void index(Object key, Rule<T> rule) {
        byKey.computeIfAbsent(key, _ -> new ArrayList<>()).add(rule);
        if (key instanceof Cidr prefix) {
            prefixLengths.add(prefix.prefixLength());
        }
    }

    List<T> results() {
        return results;
    }

    /**
     * Returns the result of the first matching rule. Later rules are not evaluated, because they may throw {@link
     * Unsupported}.
     */
    Optional<T> firstMatch(Connection connection) {
        List<List<Rule<T>>> candidates = candidates(connection);
        int[] next = new int[candidates.size()];
        while (true) {
            int earliest = -1;
            int position = Integer.MAX_VALUE;
            for (int i = 0; i < next.length; i++) {
                if (next[i] < candidates.get(i).size()
                        && candidates.get(i).get(next[i]).position() < position) {
                    earliest = i;
                    position = candidates.get(i).get(next[i]).position();
                }
            }
            if (earliest < 0) {
                return Optional.empty();
            }
            Rule<T> rule = candidates.get(earliest).get(next[earliest]++);
            if (rule.condition().test().test(connection)) {
                return Optional.of(rule.result());
            }
        }
    }

    private List<List<Rule<T>>> candidates(Connection connection) {
        if (byKey.isEmpty()) {
            return List.of(withoutKeys);
        }
        String name = connection.name();
        List<Object> keys = new ArrayList<>(List.of(name));
        for (int dot = name.indexOf('.'); dot >= 0; dot = name.indexOf('.', dot + 1)) {
            keys.add("*" + name.substring(dot));
        }
        for (int length : prefixLengths) {
            if (length <= connection.clients().prefixLength()) {
                keys.add(new Cidr(connection.clients().address(), length));
            }
        }
        List<List<Rule<T>>> candidates = new ArrayList<>(List.of(withoutKeys));
        keys.forEach(key -> Optional.ofNullable(byKey.get(key)).ifPresent(candidates::add));
        return candidates;
    }
}
