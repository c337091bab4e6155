package io.weir.config.schema;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Describes how a map in the configuration is parsed into a Java record.
 *
 * @param allowed the expected format, for the error message if the value is not a map
 * @param record builds the record from the keys. Returns empty if a required value is invalid
 * @param defaults supplies the values of omitted keys. Empty if the map has required keys
 * @param keys the keys in output order
 * @param name the name of the JSON schema; empty if the schema is inlined
 * @param rules additional JSON schema keywords
 */
public record Structure<R>(
        String allowed,
        Function<Keys<R>, Optional<R>> record,
        Optional<R> defaults,
        List<Key<R, ?>> keys,
        String name,
        Map<String, Object> rules)
        implements Kind<R> {

    public static <R> Structure<R> of(String allowed, R defaults, Function<Keys<R>, Optional<R>> record) {
        return of(allowed, Optional.of(defaults), record);
    }

    public static <R> Structure<R> of(String allowed, Function<Keys<R>, Optional<R>> record) {
        return of(allowed, Optional.empty(), record);
    }

    private static <R> Structure<R> of(String allowed, Optional<R> defaults, Function<Keys<R>, Optional<R>> record) {
        return new Structure<>(allowed, record, defaults, Keys.declaredBy(record, defaults), "", Map.of());
    }

    public Structure<R> over(R base) {
        return new Structure<>(allowed, record, Optional.of(base), keys, name, rules);
    }

    public Structure<R> first(List<String> names) {
        List<Key<R, ?>> sorted = new ArrayList<>(keys);
        sorted.sort(Comparator.comparing(key -> !names.contains(key.name())));
        return new Structure<>(allowed, record, defaults, List.copyOf(sorted), name, rules);
    }

    /** Returns a copy with a named JSON schema, for use in $ref. {@code more} adds keywords to the schema. */
    public Structure<R> named(String schemaName, Map<String, Object> more) {
        return new Structure<>(allowed, record, defaults, keys, schemaName, more);
    }

    public Structure<R> named(String schemaName) {
        return named(schemaName, Map.of());
    }

    @Override
    public Optional<R> read(Value value) {
        Optional<Keys<R>> map = Keys.open(value, allowed, defaults);
        Optional<R> read = map.flatMap(record);
        map.ifPresent(Keys::close);
        return read;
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
