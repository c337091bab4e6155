// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.system.Feature.Kind;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Set;

/** Tracks pairwise test coverage. A pair of features is covered once a test has used both in the same service. */
final class Coverage {

    private final Set<Set<Feature>> feasible = new HashSet<>();
    private final Set<Set<Feature>> missing;

    Coverage() {
        for (Set<Feature> pair : pairs(EnumSet.allOf(Feature.class))) {
            if (isFeasible(pair)) {
                feasible.add(pair);
            }
        }
        missing = new HashSet<>(feasible);
    }

    private static boolean isFeasible(Set<Feature> pair) {
        for (Feature network : Kind.NETWORK.features()) {
            for (Feature mode : Kind.MODE.features()) {
                Set<Feature> combination = EnumSet.of(network, mode);
                combination.addAll(pair);
                if (Feature.areCompatible(combination)) {
                    return true;
                }
            }
        }
        return false;
    }

    private static Set<Set<Feature>> pairs(Set<Feature> features) {
        Set<Set<Feature>> pairs = new HashSet<>();
        for (Feature feature : features) {
            features.stream()
                    .filter(other -> other.compareTo(feature) > 0)
                    .forEach(other -> pairs.add(Set.of(feature, other)));
        }
        return pairs;
    }

    void add(Scenario scenario) {
        scenario.services().forEach(service -> pairs(service.features()).forEach(missing::remove));
    }

    Set<Set<Feature>> missing() {
        return Set.copyOf(missing);
    }

    @Override
    public String toString() {
        int covered = feasible.size() - missing.size();
        return "%d of %d pairs of features (%d %%)"
                .formatted(covered, feasible.size(), 100 * covered / feasible.size());
    }
}
