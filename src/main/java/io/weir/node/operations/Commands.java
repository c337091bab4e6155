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
import java.util.concurrent.Future;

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
            return await(engine.submit(command));
        } catch (RefusedException refused) {
            if (refused.retryAfterMs() <= 0) {
                throw refused;
            }
            try {
                Thread.sleep(refused.retryAfterMs());
            } catch (InterruptedException interrupted) {
                throw interruptedWait(interrupted);
            }
            return await(engine.submit(command));
        }
    }

    /** Waits for the engine's result, and throws the engine's own exception if the command has failed. */
    static <T> T await(Future<T> result) {
        try {
            return result.get();
        } catch (InterruptedException interrupted) {
            throw interruptedWait(interrupted);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw new IllegalStateException(e);
        }
    }

    private static InterruptedWaitException interruptedWait(InterruptedException cause) {
        Thread.currentThread().interrupt();
        return new InterruptedWaitException("interrupted while waiting for the data path to apply the change", cause);
    }

    Instant instant(long engineMs) {
        return Instant.now().minusMillis(engine.now() - engineMs);
    }

    Optional<Instant> instant(OptionalLong engineMs) {
        return engineMs.isPresent() ? Optional.of(instant(engineMs.getAsLong())) : Optional.empty();
    }
}
