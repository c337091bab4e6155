package io.weir.node.operations;

import io.weir.api.InterruptedWaitException;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.loop.Engine;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;

/**
 * Sends commands to the engine and waits for their results.
 *
 * @param store writes the engine's state to disk, and returns when that is done
 */
record Commands(Engine engine, Runnable store) {

    /** Returns only when the change is on disk, so that it survives a crash. */
    Snapshot executeAndStore(Event.Command command) {
        Snapshot result = execute(command);
        store.run();
        return result;
    }

    /** Runs the command and waits until it takes effect. Retries once if a BPF map is temporarily full. */
    Snapshot execute(Event.Command command) {
        try {
            try {
                return engine.submit(command).get();
            } catch (ExecutionException e) {
                if (e.getCause() instanceof RefusedException refused && refused.retryAfterMs() > 0) {
                    Thread.sleep(refused.retryAfterMs());
                    return engine.submit(command).get();
                }
                throw e;
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new InterruptedWaitException(
                    "interrupted while waiting for the data path to apply the change", interrupted);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw new IllegalStateException(e);
        }
    }

    Instant instant(long engineMs) {
        return Instant.now().minusMillis(engine.now() - engineMs);
    }

    Optional<Instant> instant(OptionalLong engineMs) {
        return engineMs.isPresent() ? Optional.of(instant(engineMs.getAsLong())) : Optional.empty();
    }
}
