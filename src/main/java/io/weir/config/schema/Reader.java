package io.weir.config.schema;

import java.util.Optional;

/** Parses one type of configuration value. For an invalid value, it reports the errors and returns empty. */
@FunctionalInterface
public interface Reader<T> {

    Optional<T> read(Value value);
}
