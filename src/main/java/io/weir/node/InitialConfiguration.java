// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import io.weir.engine.DataplaneException;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.loop.Engine;
import io.weir.model.Desired;
import io.weir.node.checks.TargetProbes;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.PendingApply;
import java.util.List;

/**
 * Applies the configuration with which a node starts. The engine fills the BPF maps while the kernel still verifies the
 * programs, and waits for the verifier only to attach them.
 *
 * @param awaitPrograms waits for the verifier, and throws if the verifier has refused a program
 */
record InitialConfiguration(Engine engine, EngineOperations operations, TargetProbes probes, Runnable awaitPrograms) {

    /** Returns when the programs are attached. Throws if the node cannot listen on any interface. */
    void apply(Desired desired) {
        requireAttached(() -> operations.apply(desired));
    }

    /**
     * Like {@link #apply(Desired)}, but runs a task between filling the maps and attaching the programs. The maps must
     * be empty. The task is skipped if the engine has already finished, or if the start is already certain to fail.
     */
    void apply(Desired desired, Runnable duringVerification) {
        // A direct server return check needs the attached programs. Without them, a healthy target would fail it.
        probes.pauseUpdates();
        requireAttached(() -> {
            PendingApply pending = operations.applyUntilAttach(desired);
            if (!pending.isDone() && listeningHooks().stream().anyMatch(InitialConfiguration::interfaceExists)) {
                duringVerification.run();
            }
            pending.await();
        });
        probes.resumeUpdates();
    }

    private void requireAttached(Runnable apply) {
        try {
            apply.run();
        } finally {
            awaitPrograms.run(); // if the kernel refused a program, report that instead of the failed attach
        }
        List<HookStatus> hooks = listeningHooks();
        if (!hooks.isEmpty() && hooks.stream().allMatch(hook -> hook.attached().isEmpty())) {
            HookStatus first = hooks.getFirst();
            throw new DataplaneException("cannot listen on " + first.interfaceName() + ": " + first.why(), 0);
        }
    }

    private static boolean interfaceExists(HookStatus hook) {
        return hook.index() != 0;
    }

    private List<HookStatus> listeningHooks() {
        return engine.snapshot().hooks().stream()
                .filter(hook -> hook.purposes().contains(Purpose.LISTEN))
                .filter(hook -> !engine.state().isDetachedByOperator(hook.interfaceName()))
                .toList();
    }
}
