package io.weir.node.operations;

import io.weir.engine.loop.Engine;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;

/** Converts times of the engine's monotonic clock to calendar times. */
record EngineClock(Engine engine) {

    Instant at(long engineMs) {
        return Instant.now().minusMillis(engine.now() - engineMs);
    }

    Optional<Instant> at(OptionalLong engineMs) {
        return engineMs.isPresent() ? Optional.of(at(engineMs.getAsLong())) : Optional.empty();
    }
}
