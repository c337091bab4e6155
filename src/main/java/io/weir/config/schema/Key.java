package io.weir.config.schema;

import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * One key of a configuration map that is parsed into a record. {@link Keys} declares it.
 *
 * @param value gets the value from a record; an empty result means that the key is not written
 * @param fallback the default value; empty if there is none
 * @param otherwise describes what a missing key means if there is no default value. A key with neither is required.
 * @param meaning the description in the manual
 */
public record Key<R, T>(
        String name,
        Kind<T> kind,
        Function<R, Optional<T>> value,
        Optional<T> fallback,
        String otherwise,
        String meaning,
        Restart restart) {

    public boolean isRequired() {
        return fallback.isEmpty() && otherwise.isEmpty();
    }

    void write(R record, Map<String, Object> tree) {
        value.apply(record).ifPresent(found -> tree.put(name, kind.write(found)));
    }

    /** Adapts this key to an enclosing record. {@code part} extracts the nested record from the enclosing record. */
    <W> Key<W, T> within(Function<W, R> part) {
        return new Key<>(name, kind, part.andThen(value), fallback, otherwise, meaning, restart);
    }
}
