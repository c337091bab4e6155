package io.weir.config.schema;

import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Describes one configuration key. A key without a default is required.
 *
 * @param getter gets the key's value for writing a configuration; an empty result omits the key
 * @param fallback the default value, if any
 * @param defaultDoc the default in words, which the manual shows instead of a value; may be empty
 * @param help the key's description in the manual
 */
public record Key<R, T>(
        String name,
        Kind<T> kind,
        Function<R, Optional<T>> getter,
        Optional<T> fallback,
        String defaultDoc,
        String help,
        Restart restart) {

    public enum Restart {
        NO,
        YES,
        IF_ADDED_OR_REMOVED;

        public boolean isNeeded(@Nullable Object before, @Nullable Object after) {
            return this == YES || (this == IF_ADDED_OR_REMOVED && (before == null || after == null));
        }
    }

    public boolean isRequired() {
        return fallback.isEmpty() && defaultDoc.isEmpty();
    }

    void write(R record, Map<String, Object> tree) {
        Optional<T> current = getter.apply(record);
        if (current.isPresent()) {
            tree.put(name, kind.write(current.get()));
        }
    }

    /** Adapts this key to an enclosing record {@code W}. {@code part} extracts the nested record from {@code W}. */
    <W> Key<W, T> within(Function<W, R> part) {
        return new Key<>(name, kind, part.andThen(getter), fallback, defaultDoc, help, restart);
    }
}
