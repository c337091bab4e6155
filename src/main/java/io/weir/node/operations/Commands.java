package io.weir.node.operations;

import io.weir.api.InterruptedWaitException;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.loop.Engine;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;

/**
 * Sends commands to the engine and waits for the answers.
 *
 * @param store returns when the engine's state is on the disk
 */
record Commands(Engine engine, Runnable store) {

    /** For a decision that must outlive the process from the moment at which its caller is answered. */
    Snapshot decide(Event.Command command) {
        Snapshot done = carryOut(command);
        store.run();
        return done;
    }

    /** @return the first snapshot after the data path has the change */
    Snapshot carryOut(Event.Command command) {
        try {
            return engine.submit(command).get();
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new InterruptedWaitException("interrupted before the data path had the change", interrupted);
        } catch (ExecutionException failed) {
            if (failed.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw new IllegalStateException(failed);
        }
    }

    /** Converts a time of the engine's monotonic clock to wall-clock time. */
    Instant instant(long engineMs) {
        return Instant.now().minusMillis(engine.now() - engineMs);
    }

    Optional<Instant> instant(OptionalLong engineMs) {
        return engineMs.isPresent() ? Optional.of(instant(engineMs.getAsLong())) : Optional.empty();
    }
}
