package io.weir.config.schema;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.Excerpt;
import io.weir.config.edn.Lines;
import io.weir.config.schema.Key.Restart;
import io.weir.model.Spelling;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Declares the keys of a configuration section. One declaration per key is enough to parse, print and document it. */
public final class Keys<R> {

    /** The parsing state of one configuration map. Several {@code Keys} objects can share it. */
    private static final class Section {
        final Value map;
        final Map<String, Value> entries = new LinkedHashMap<>();
        final List<String> known = new ArrayList<>(16); // large enough for a target's 12 keys
        boolean isClosed;

        Section(Value map) {
            this.map = map;
        }

        void add(Edn.Entry entry) {
            if (!(entry.key() instanceof Edn.Word key)) {
                String found = map.description(entry.key());
                map.with(entry.key()).refuse("found " + found + " as a key; keys are keywords such as :port");
                return;
            }
            Value value = map.child(key.name(), entry.value());
            Value earlier = entries.putIfAbsent(key.name(), value);
            if (earlier != null) {
                value.with(key)
                        .refuse("the key :" + Excerpt.of(key.name()) + " appears twice, first " + earlier.location());
            }
        }
    }

    private final Section section;
    private final Optional<R> defaults;
    private final Restart restart;

    /** Collects the key declarations for {@link #declaredBy}. Null during normal parsing. */
    private final @Nullable Consumer<Key<R, ?>> collector;

    private Keys(Section section, Optional<R> defaults, Restart restart, @Nullable Consumer<Key<R, ?>> collector) {
        this.section = section;
        this.defaults = defaults;
        this.restart = restart;
        this.collector = collector;
    }

    public static <R> Optional<Keys<R>> open(Value value, String hint, Optional<R> defaults) {
        if (!(value.edn() instanceof Edn.Table table)) {
            return value.refuseFor(hint);
        }
        Section section = new Section(value);
        for (Edn.Entry entry : table.entries()) {
            section.add(entry);
        }
        return Optional.of(new Keys<>(section, defaults, Restart.NO, null));
    }

    /** Finds out which keys a parser reads, by running it on an empty map. */
    static <R> List<Key<R, ?>> declaredBy(Function<Keys<R>, ?> parser, Optional<R> defaults) {
        List<Key<R, ?>> keys = new ArrayList<>();
        Section empty = new Section(new Value(Lines.NONE.document(), "", new ConfigFindings(Lines.NONE)));
        var _ = parser.apply(new Keys<>(empty, defaults, Restart.NO, keys::add));
        return List.copyOf(keys);
    }

    /** Sets whether changing a key needs a restart. Applies to the keys declared through the returned object. */
    public Keys<R> restart(Restart needed) {
        return new Keys<>(section, defaults, needed, collector);
    }

    /** Flattens a nested record into this EDN map. For example, the timeouts appear directly in {@code :settings}. */
    public <P> Keys<P> part(Function<R, P> part) {
        Consumer<Key<R, ?>> outer = collector;
        return new Keys<>(
                section, defaults.map(part), restart, outer == null ? null : key -> outer.accept(key.within(part)));
    }

    public Declaration key(String name, String help) {
        return new Declaration(name, help);
    }

    public Optional<R> defaults() {
        return defaults;
    }

    /** Whether the map has the key, even with an invalid value. */
    public boolean has(String name) {
        return lookup(name).isPresent();
    }

    private Optional<Value> lookup(String name) {
        Value value = section.entries.get(name);
        return value == null || value.edn() instanceof Edn.Nil ? Optional.empty() : Optional.of(value);
    }

    /** Reads a key without adding it to the configuration schema. A nil value counts as missing. */
    public <T> Optional<T> read(String name, Reader<T> reader) {
        section.known.add(name);
        Optional<Value> value = lookup(name);
        return value.isEmpty() ? Optional.empty() : reader.read(value.get());
    }

    /** Whether the caller can skip reading this key because it is absent. */
    public boolean skipIfMissing(String name) {
        // Never skip a key while declaredBy() is collecting the list of all supported keys.
        if (collector != null || has(name)) {
            return false;
        }
        section.known.add(name);
        return true;
    }

    public String location() {
        return section.map.location();
    }

    public <T> Optional<T> refuse(String message) {
        return section.map.refuse(message);
    }

    public <T> Optional<T> refuse(String name, String message) {
        Value map = section.map;
        return lookup(name).orElseGet(() -> map.child(name, map.edn())).refuse(message);
    }

    /** Ends the parsing of this map: any key that has not been read is reported as unknown. */
    public void close() {
        for (Map.Entry<String, Value> entry : section.entries.entrySet()) {
            String key = entry.getKey();
            if (!section.isClosed && !section.known.contains(key)) {
                Value value = entry.getValue();
                String nearest = value.findings().isFull() ? "" : Spelling.nearest(key, section.known);
                String message = "unknown key :" + Excerpt.of(key) + "; the nearest known key is :" + nearest;
                int line = value.edn().line();
                value.findings().add(new ConfigFinding(value.path(), line, message, ConfigFinding.Type.UNKNOWN_KEY));
            }
        }
        section.isClosed = true;
    }

    /** One configuration key, with methods to read it as a required or optional value. */
    public final class Declaration {

        private final String name;
        private final String help;

        private Declaration(String name, String help) {
            this.name = name;
            this.help = help;
        }

        private <T> void declare(
                Kind<T> kind, Optional<T> fallback, String defaultDoc, Function<R, Optional<T>> value) {
            if (collector != null) {
                collector.accept(new Key<>(name, kind, value, fallback, defaultDoc, help, restart));
            }
        }

        /**
         * Wraps a getter's result in Optional. Getters are unused during parsing, so a shared stub is returned then.
         */
        private <T> Function<R, Optional<T>> wrap(Function<R, T> value) {
            return collector == null ? _ -> Optional.empty() : value.andThen(Optional::of);
        }

        /** Reads a key with a default. An invalid value is reported, and parsing continues with the default. */
        public <T> T optional(Kind<T> kind, Function<R, T> value) {
            return optional(kind, value.apply(defaults.orElseThrow()), value);
        }

        public <T> T optional(Kind<T> kind, T fallback, Function<R, T> value) {
            declare(kind, Optional.of(fallback), "", wrap(value));
            return read(name, kind).orElse(fallback);
        }

        /**
         * Reads a key that may be missing or nil.
         *
         * @param defaultDoc the text that the manual shows as the key's default
         */
        public <T> Optional<T> maybe(Kind<T> kind, String defaultDoc, Function<R, Optional<T>> value) {
            declare(kind, Optional.empty(), defaultDoc, value);
            return read(name, kind);
        }

        /**
         * Reads an optional key. When a configuration is written, the key is left out if it equals {@code fallback}.
         *
         * @param defaultDoc describes the default in the manual. If it is empty, the manual shows {@code fallback}
         */
        public <T> T omitDefault(Kind<T> kind, T fallback, String defaultDoc, Function<R, T> value) {
            if (collector != null) {
                Function<T, Optional<T>> unlessDefault =
                        found -> fallback.equals(found) ? Optional.empty() : Optional.of(found);
                declare(kind, Optional.of(fallback), defaultDoc, value.andThen(unlessDefault));
            }
            return read(name, kind).orElse(fallback);
        }

        public boolean flag(Function<R, Boolean> value) {
            return optional(Kind.FLAG, value);
        }

        /** Reads a key, or inherits its value if the key is absent. An explicit nil means "no value". */
        public <T> Optional<T> inherited(Kind<T> kind, String defaultDoc, Function<R, Optional<T>> value) {
            declare(Kind.orNil(kind), Optional.empty(), defaultDoc, wrap(value));
            Optional<T> explicit = read(name, kind);
            return section.entries.containsKey(name) ? explicit : value.apply(defaults.orElseThrow());
        }

        public <T> Optional<T> required(Kind<T> kind, String hint, Function<R, T> value) {
            declare(kind, Optional.empty(), "", wrap(value));
            Optional<T> found = read(name, kind);
            return has(name) ? found : refuse(name, "is missing; " + hint);
        }
    }
}
