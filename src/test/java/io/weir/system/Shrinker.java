// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Minimizes a failed scenario. Removes services, events and features that are not needed to reproduce the failure. */
final class Shrinker {

    private final Function<Scenario, Outcome> runner;
    private final Violation.Invariant invariant;
    private int trialsLeft;
    private Outcome smallest;

    private Shrinker(Outcome failure, int maxTrials, Function<Scenario, Outcome> runner) {
        this.runner = runner;
        this.invariant = failure.violations().getFirst().invariant;
        this.trialsLeft = maxTrials;
        this.smallest = failure;
    }

    /** Returns the smallest failing scenario found within the given number of trials. */
    static Outcome shrink(Outcome failure, int maxTrials, Function<Scenario, Outcome> runner) {
        Shrinker shrinker = new Shrinker(failure, maxTrials, runner);
        String message = failure.violations().getFirst().getMessage();
        List<String> services =
                failure.scenario().services().stream().map(Service::name).toList();
        Optional<String> suspect = services.stream().filter(message::startsWith).findFirst();
        shrinker.tryRemove(services.stream()
                .filter(name -> !suspect.equals(Optional.of(name)))
                .toList());
        failure.scenario().events().reversed().forEach(event -> shrinker.tryRemove(List.of(event.toString())));
        List<String> features = new ArrayList<>(shrinker.smallest.scenario().parts());
        features.removeAll(services);
        failure.scenario().events().forEach(event -> features.remove(event.toString()));
        shrinker.tryRemove(features);
        return shrinker.smallest;
    }

    /**
     * Tries to remove these parts (services, events or features) from a failing scenario. If the scenario still fails,
     * the parts stay removed. Otherwise, this method calls itself for each half of the list.
     */
    private void tryRemove(List<String> parts) {
        List<String> kept = new ArrayList<>(smallest.scenario().parts());
        if (trialsLeft == 0 || !kept.removeAll(parts)) {
            return;
        }
        Scenario smaller = smallest.scenario().keep(kept);
        if (!smaller.services().isEmpty()) {
            trialsLeft--;
            Outcome outcome = runner.apply(smaller);
            if (outcome.violations().stream().anyMatch(violation -> violation.invariant == invariant)) {
                smallest = outcome;
                return;
            }
        }
        if (parts.size() > 1) {
            tryRemove(parts.subList(0, parts.size() / 2));
            tryRemove(parts.subList(parts.size() / 2, parts.size()));
        }
    }
}
