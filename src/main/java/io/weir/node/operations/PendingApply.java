// SPDX-License-Identifier: Apache-2.0
package io.weir.node.operations;

import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.loop.Engine;
import io.weir.model.Desired;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/** A configuration that is in the BPF maps, but whose programs the engine may still be attaching. */
public record PendingApply(Future<Snapshot> result) {

    /**
     * Submits the configuration. Waits until the engine is about to attach a program, or has finished without one. The
     * BPF maps must be empty, because this method does not try again if a map is temporarily full.
     */
    static PendingApply submit(Engine engine, Desired desired) {
        CompletableFuture<Void> attaching = engine.publishBeforeNextAttach();
        CompletableFuture<Snapshot> result = engine.submit(new Event.Apply(desired));
        var _ = result.whenComplete((_, _) -> attaching.complete(null));
        Commands.await(attaching);
        return new PendingApply(result);
    }

    public boolean isDone() {
        return result.isDone();
    }

    /** Throws the same exceptions as {@link EngineOperations#apply}. */
    public void await() {
        Commands.await(result);
    }
}
