// SPDX-License-Identifier: Apache-2.0
package io.weir.diagnosis;

import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.model.NodeId;
import io.weir.stats.DataPathCounts;
import io.weir.stats.FailureCount;
import io.weir.stats.FailureLog;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/** What an operator asks when a client cannot connect. */
public record Diagnosis(
        Supplier<Snapshot> snapshots, Inspection inspection, FailureLog failures, DataPathCounts counts) {

    public List<FailureCount> failureCounts() {
        Snapshot snapshot = snapshots.get();
        return FailureCount.of(counts, snapshot.proxyNames(), snapshot.targets());
    }

    /** @param nameOf what people call a peer */
    public Explanation explain(Question question, Function<NodeId, String> nameOf) {
        Snapshot snapshot = snapshots.get();
        int way = inspection.interfaceTo(question.client()).orElse(0);
        // A listener without an address belongs to an interface, and the client most likely comes by that of the route
        // to it.
        List<HookStatus> hooks = snapshot.hooks().stream()
                .filter(hook -> hook.attached().isPresent())
                .sorted(Comparator.comparing((HookStatus hook) -> hook.index() != way)
                        .thenComparing(hook -> !hook.purposes().contains(Snapshot.Purpose.LISTEN)))
                .toList();
        if (hooks.isEmpty()) {
            throw new RefusedException(
                    RefusedException.Reason.NOT_NOW,
                    "the data path is attached to no interface, so no client is served; 'weir status' says why");
        }
        HookStatus hook = hooks.getFirst();
        String arrival = "by " + hook.interfaceName()
                + (hook.index() == way
                        ? ""
                        : ", if at all: this host's route to the client takes another interface, to which Weir is not attached, or there is none");
        return new Explainer(snapshot, question, inspection.predict(question, hook.index()))
                .explanation(arrival, nameOf, failureCounts());
    }
}
