package io.weir.config.schema;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Converts between a configuration map and a Java record.
 *
 * @param hint the expected format, for error messages
 * @param defaults the values of omitted keys
 * @param name the name in the JSON schema, or "" for none
 * @param rules extra JSON schema keywords
 */
public record Structure<R>(
        String hint,
        Function<Keys<R>, Optional<R>> parser,
        Optional<R> defaults,
        List<Key<R, ?>> keys,
        String name,
        Map<String, Object> rules)
        implements Kind<R> {

    public static <R> Structure<R> of(String hint, R defaults, Function<Keys<R>, Optional<R>> parser) {
        return of(hint, Optional.of(defaults), parser);
    }

    public static <R> Structure<R> of(String hint, Function<Keys<R>, Optional<R>> parser) {
        return of(hint, Optional.empty(), parser);
    }

    private static <R> Structure<R> of(String hint, Optional<R> defaults, Function<Keys<R>, Optional<R>> parser) {
        return new Structure<>(hint, parser, defaults, Keys.declaredBy(parser, defaults), "", Map.of());
    }

    public Structure<R> withDefaults(R base) {
        return new Structure<>(hint, parser, Optional.of(base), keys, name, rules);
    }

    public Structure<R> withKeysFirst(List<String> names) {
        List<Key<R, ?>> sorted = new ArrayList<>(keys);
        sorted.sort(Comparator.comparing(key -> !names.contains(key.name())));
        return new Structure<>(hint, parser, defaults, List.copyOf(sorted), name, rules);
    }

    /** Returns a copy with a named JSON schema, for use in $ref. {@code extraRules} adds keywords to the schema. */
    public Structure<R> named(String schemaName, Map<String, Object> extraRules) {
        return new Structure<>(hint, parser, defaults, keys, schemaName, extraRules);
    }

    public Structure<R> named(String schemaName) {
        return named(schemaName, Map.of());
    }

    @Override
    public Optional<R> read(Value value) {
        Optional<Keys<R>> map = Keys.open(value, hint, defaults);
        Optional<R> parsed = map.flatMap(parser);
        map.ifPresent(Keys::close);
        return parsed;
    }

    @Override
    public Map<String, Object> write(R value) {
        Map<String, Object> tree = new LinkedHashMap<>();
        for (Key<R, ?> key : keys) {
            key.write(value, tree);
        }
        return tree;
    }

    @Override
    public Map<String, Object> schema() {
        return name.isEmpty() ? definition() : JsonSchema.reference(name);
    }

    /** Returns the full JSON schema. Unlike {@link #schema}, it never returns just a $ref. */
    public Map<String, Object> definition() {
        Map<String, Object> properties = new LinkedHashMap<>();
        keys.forEach(key -> properties.put(key.name(), key.kind().schema()));
        List<String> required =
                keys.stream().filter(Key::isRequired).map(Key::name).toList();
        Map<String, Object> schema = JsonSchema.object(properties, required);
        schema.putAll(rules);
        return schema;
    }
}
