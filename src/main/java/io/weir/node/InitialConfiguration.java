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
import java.util.Optional;

/**
 * Applies the configuration with which a node starts. The engine fills the BPF maps while the kernel still verifies the
 * programs, and waits for the verifier only to attach them. Only the thread that starts the node may use this class.
 */
final class InitialConfiguration {

    private final Engine engine;
    private final EngineOperations operations;
    private final TargetProbes probes;
    private final Runnable awaitPrograms;

    /** Waits for the rest of the work that {@link #applyToMaps} has started. */
    private Optional<Runnable> unfinished = Optional.empty();

    /** @param awaitPrograms waits for the verifier, and throws if it has refused a program */
    InitialConfiguration(Engine engine, EngineOperations operations, TargetProbes probes, Runnable awaitPrograms) {
        this.engine = engine;
        this.operations = operations;
        this.probes = probes;
        this.awaitPrograms = awaitPrograms;
    }

    /** Returns when the programs are attached. Throws if the node cannot listen on any interface. */
    void apply(Desired desired) {
        await(() -> operations.apply(desired));
    }

    /**
     * Like {@link #apply}, but may return as soon as the maps hold the configuration. The node can then copy its peers'
     * connections during the verification. The caller must call {@link #awaitAttached} afterwards.
     */
    void applyToMaps(Desired desired) {
        // A direct server return check needs the attached programs. Without them, a healthy target would fail it.
        probes.pauseUpdates();
        PendingApply pending = operations.applyUntilAttach(desired);
        unfinished = Optional.of(pending::await);
        // Report errors that are already certain now, so that the peers do not see a node that cannot start.
        if (pending.isDone() || listeningHooks().stream().allMatch(hook -> hook.index() == 0)) {
            awaitAttached();
        }
    }

    /** Completes {@link #applyToMaps}. Does nothing if the programs are already attached. */
    void awaitAttached() {
        unfinished.ifPresent(work -> {
            unfinished = Optional.empty();
            await(work);
            probes.resumeUpdates();
        });
    }

    private void await(Runnable work) {
        try {
            work.run();
        } finally {
            awaitPrograms.run(); // if the kernel refused a program, report that instead of the failed attach
        }
        List<HookStatus> hooks = listeningHooks();
        if (!hooks.isEmpty() && hooks.stream().allMatch(hook -> hook.attached().isEmpty())) {
            HookStatus first = hooks.getFirst();
            throw new DataplaneException("cannot listen on " + first.interfaceName() + ": " + first.why(), 0);
        }
    }

    private List<HookStatus> listeningHooks() {
        return engine.snapshot().hooks().stream()
                .filter(hook -> hook.purposes().contains(Purpose.LISTEN))
                .filter(hook -> !engine.state().isDetachedByOperator(hook.interfaceName()))
                .toList();
    }
}
