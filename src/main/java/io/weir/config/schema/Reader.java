package io.weir.config.schema;

import java.util.Optional;

/** Reads a type of value. Returns nothing if the value has errors, and adds them to the value's findings. */
@FunctionalInterface
public interface Reader<T> {

    Optional<T> read(Value value);
}
