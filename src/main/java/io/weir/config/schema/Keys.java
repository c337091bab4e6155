package io.weir.config.schema;

import io.weir.config.schema.Key.Restart;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Declares and reads the keys of a configuration map that is parsed into a record. Each key is declared once, as an
 * argument of the record's constructor. The parser, the configuration writer, the JSON schemas and the manual's tables
 * are all derived from that declaration.
 */
public final class Keys<R> {

    private final Section section;
    private final Optional<R> defaults;
    private final Restart restart;

    /** Receives each key's declaration. Null while parsing a configuration, which does not need the declarations. */
    private final @Nullable Consumer<Key<R, ?>> declared;

    private Keys(Section section, Optional<R> defaults, Restart restart, @Nullable Consumer<Key<R, ?>> declared) {
        this.section = section;
        this.defaults = defaults;
        this.restart = restart;
        this.declared = declared;
    }

    /** Creates an instance that reads from {@code section}, and takes missing values from {@code defaults}. */
    public static <R> Keys<R> of(Section section, Optional<R> defaults) {
        return new Keys<>(section, defaults, Restart.NO, null);
    }

    /** Lists the keys that a parsing function declares. It finds them by running the function on an empty map. */
    static <R> List<Key<R, ?>> declaredBy(Function<Keys<R>, ?> record, Optional<R> defaults) {
        List<Key<R, ?>> keys = new ArrayList<>();
        var _ = record.apply(new Keys<>(Section.empty(), defaults, Restart.NO, keys::add));
        return List.copyOf(keys);
    }

    /** Returns a copy for declaring keys whose changes may need a restart. */
    public Keys<R> restart(Restart needed) {
        return new Keys<>(section, defaults, needed, declared);
    }

    /** Returns the {@code Keys} of the nested record that {@code part} gets from the outer record. */
    public <P> Keys<P> part(Function<R, P> part) {
        Consumer<Key<R, ?>> outer = declared;
        return new Keys<>(
                section, defaults.map(part), restart, outer == null ? null : key -> outer.accept(key.within(part)));
    }

    /** Starts the declaration of a key. {@code meaning} is its description in the manual. */
    public Declaration key(String name, String meaning) {
        return new Declaration(name, meaning);
    }

    public Optional<R> defaults() {
        return defaults;
    }

    /** Whether the map has the key, even with an invalid value. */
    public boolean has(String name) {
        return section.has(name);
    }

    /**
     * Marks a key as read if the configuration being parsed omits it. The caller can then use the default without
     * building the key's declaration, which saves time for the many keys that a proxy rarely has.
     *
     * @return whether the key was skipped; always false while the declarations are being collected
     */
    public boolean skipIfMissing(String name) {
        return declared == null && section.skipIfMissing(name);
    }

    public String place() {
        return section.whole.place();
    }

    /** Reports an error that concerns this whole configuration map rather than one key. */
    public <T> Optional<T> refuse(String message) {
        return section.whole.refuse(message);
    }

    /** Reports an error at the key's position in the file, or at the enclosing map if the key is missing. */
    public <T> Optional<T> refuse(String name, String message) {
        return section.refuse(name, message);
    }

    /** Reports each unknown key. Call this before checking for conflicts, so that unknown keys are listed first. */
    public void close() {
        section.close();
    }

    /** Declares and reads one key. Each method takes a getter, {@code value}, for writing the key back out. */
    public final class Declaration {

        private final String name;
        private final String meaning;

        private Declaration(String name, String meaning) {
            this.name = name;
            this.meaning = meaning;
        }

        private <T> void declare(Kind<T> kind, Optional<T> fallback, String otherwise, Function<R, Optional<T>> value) {
            if (declared != null) {
                declared.accept(new Key<>(name, kind, value, fallback, otherwise, meaning, restart));
            }
        }

        /** Wraps a getter's result in an Optional. The parser never calls getters, so it gets a cheaper dummy. */
        private <T> Function<R, Optional<T>> always(Function<R, T> value) {
            return declared == null ? _ -> Optional.empty() : value.andThen(Optional::of);
        }

        /** Reads a key with a default. An invalid value is reported, and parsing continues with the default. */
        public <T> T optional(Kind<T> kind, Function<R, T> value) {
            return optional(kind, value.apply(defaults.orElseThrow()), value);
        }

        public <T> T optional(Kind<T> kind, T fallback, Function<R, T> value) {
            declare(kind, Optional.of(fallback), "", always(value));
            return section.maybe(name, kind).orElse(fallback);
        }

        /** Reads a key that may be missing or nil. The manual shows {@code otherwise} as the key's default. */
        public <T> Optional<T> maybe(Kind<T> kind, String otherwise, Function<R, Optional<T>> value) {
            declare(kind, Optional.empty(), otherwise, value);
            return section.maybe(name, kind);
        }

        /** Reads a key with a default. The configuration writer omits the key if its value is the default. */
        public <T> T omitDefault(Kind<T> kind, T fallback, String otherwise, Function<R, T> value) {
            if (declared != null) {
                declare(kind, Optional.empty(), otherwise, value.andThen(found -> unlessEqual(found, fallback)));
            }
            return section.maybe(name, kind).orElse(fallback);
        }

        private static <T> Optional<T> unlessEqual(T value, T fallback) {
            return fallback.equals(value) ? Optional.empty() : Optional.of(value);
        }

        public boolean flag(Function<R, Boolean> value) {
            return optional(Kind.FLAG, value);
        }

        /**
         * Reads a key that inherits its value from another section if it is omitted. An explicit nil means "no value,
         * and do not inherit one". The configuration writer therefore keeps the nil.
         */
        public <T> Optional<T> inherited(Kind<T> kind, String otherwise, Function<R, Optional<T>> value) {
            declare(Kind.orNil(kind), Optional.empty(), otherwise, always(value));
            return section.inherited(name, kind, value.apply(defaults.orElseThrow()));
        }

        public <T> Optional<T> required(Kind<T> kind, String allowed, Function<R, T> value) {
            declare(kind, Optional.empty(), "", always(value));
            return section.required(name, kind, allowed);
        }
    }
}
