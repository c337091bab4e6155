// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Minimizes a failed scenario. Removes services, events and features that are not needed to reproduce the failure. */
final class Shrinker {

    private final Function<Scenario, Outcome> trial;
    private final Violation.Invariant invariant;
    private int trialsLeft;
    private Outcome smallest;

    private Shrinker(Outcome failed, int trials, Function<Scenario, Outcome> trial) {
        this.trial = trial;
        this.invariant = failed.violations().getFirst().invariant;
        this.trialsLeft = trials;
        this.smallest = failed;
    }

    /** Returns the smallest failing scenario found within the given number of trials. */
    static Outcome shrink(Outcome failed, int trials, Function<Scenario, Outcome> trial) {
        Shrinker shrinker = new Shrinker(failed, trials, trial);
        String message = failed.violations().getFirst().getMessage();
        List<String> services =
                failed.scenario().services().stream().map(Service::name).toList();
        Optional<String> suspect = services.stream().filter(message::startsWith).findFirst();
        shrinker.drop(services.stream()
                .filter(name -> !suspect.equals(Optional.of(name)))
                .toList());
        failed.scenario().events().reversed().forEach(event -> shrinker.drop(List.of(event.toString())));
        List<String> features = new ArrayList<>(shrinker.smallest.scenario().parts());
        features.removeAll(services);
        failed.scenario().events().forEach(event -> features.remove(event.toString()));
        shrinker.drop(features);
        return shrinker.smallest;
    }

    /**
     * Tries to remove these parts (services, events or features) from a failing scenario. If the scenario still fails,
     * the parts stay removed. Otherwise, this method calls itself for each half of the list.
     */
    private void drop(List<String> parts) {
        List<String> kept = new ArrayList<>(smallest.scenario().parts());
        if (trialsLeft == 0 || !kept.removeAll(parts)) {
            return;
        }
        Scenario smaller = smallest.scenario().keep(kept);
        if (!smaller.services().isEmpty()) {
            trialsLeft--;
            Outcome outcome = trial.apply(smaller);
            if (outcome.violations().stream().anyMatch(violation -> violation.invariant == invariant)) {
                smallest = outcome;
                return;
            }
        }
        if (parts.size() > 1) {
            drop(parts.subList(0, parts.size() / 2));
            drop(parts.subList(parts.size() / 2, parts.size()));
        }
    }
}
