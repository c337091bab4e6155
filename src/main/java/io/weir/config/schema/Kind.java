package io.weir.config.schema;

import io.weir.config.edn.Edn;
import io.weir.config.edn.Excerpt;
import io.weir.model.AdminApi;
import io.weir.model.AdvisingException;
import io.weir.model.IpAddress;
import io.weir.model.MappedList;
import io.weir.model.Plural;
import io.weir.model.PortRange;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** A type of configuration value, such as a port or a duration. It defines the parsing, output and JSON schema. */
public interface Kind<T> extends Reader<T> {

    Kind<Boolean> FLAG = flag("write true or false");
    Kind<Integer> PORT = integer("ports are", 1, PortRange.MAX_PORT);

    /** Converts a value to its {@link io.weir.config.ConfigTree} form. Reading that form returns an equal value. */
    Object write(T value);

    Map<String, Object> schema();

    /** Creates a value type from its functions. The JSON schema is rarely needed, so it is built on demand. */
    static <T> Kind<T> of(Reader<T> reader, Function<T, Object> writer, Supplier<Map<String, Object>> schema) {
        return new Kind<>() {
            @Override
            public Optional<T> read(Value value) {
                return reader.read(value);
            }

            @Override
            public Object write(T value) {
                return writer.apply(value);
            }

            @Override
            public Map<String, Object> schema() {
                return schema.get();
            }
        };
    }

    /** Adds a validation rule to this value type. The rule must either report an error or return the value. */
    default Kind<T> checked(BiFunction<Value, T, Optional<T>> rule) {
        return withReader(value -> {
            Optional<T> found = read(value);
            return found.isEmpty() ? found : rule.apply(value, found.get());
        });
    }

    default Kind<T> refusing(Predicate<T> isInvalid, Function<T, String> message) {
        return checked(
                (value, found) -> isInvalid.test(found) ? value.refuse(message.apply(found)) : Optional.of(found));
    }

    default Kind<T> withReader(Reader<T> reader) {
        return of(reader, this::write, this::schema);
    }

    /** Accepts an integer from min to max. {@code subject} is used in the error message. */
    static Kind<Integer> integer(String subject, int min, int max) {
        return number(subject, min, max, Math::toIntExact, number -> number);
    }

    static Kind<Duration> millis(long min, long max) {
        return number("the range in milliseconds is", min, max, Duration::ofMillis, Duration::toMillis);
    }

    static Kind<Duration> seconds(long min, long max) {
        return number("the range in seconds is", min, max, Duration::ofSeconds, Duration::toSeconds);
    }

    private static <T> Kind<T> number(
            String subject, long min, long max, LongFunction<T> convert, Function<T, Object> writer) {
        Reader<T> reader = value -> {
            if (value.edn() instanceof Edn.Int(long found, int _) && found >= min && found <= max) {
                return Optional.of(convert.apply(found));
            }
            String hint = subject + " " + min + "-" + max;
            return switch (value.edn()) {
                case Edn.Int(long found, int _) ->
                    value.refuse(found + (found < min ? " is below " + min : " is above " + max) + "; " + hint);
                case Edn.Text(String text, int _)
                when text.matches("[0-9]+") -> value.refuseFor("write the number without quotes; " + hint);
                case Edn.Decimal _ -> value.refuseFor("write a whole number; " + hint);
                default -> value.refuseFor(hint);
            };
        };
        return of(reader, writer, () -> JsonSchema.type("integer", "minimum", min, "maximum", max));
    }

    static Kind<Boolean> flag(String hint) {
        return of(
                value -> value.edn() instanceof Edn.Bool flag ? Optional.of(flag.value()) : value.refuseFor(hint),
                flag -> flag,
                () -> JsonSchema.type("boolean"));
    }

    /** Accepts a string that passes a test. {@code schema} has alternating JSON schema keywords and values. */
    private static Kind<String> textWhere(Predicate<String> isValid, String hint, Object... schema) {
        Reader<String> reader = value -> value.edn() instanceof Edn.Text(String text, int _) && isValid.test(text)
                ? Optional.of(text)
                : value.refuseFor(hint);
        return of(reader, text -> text, () -> JsonSchema.type("string", schema));
    }

    /** Accepts a secret string. Error messages show {@code label} instead of the secret value. */
    static Kind<String> secret(String label, int minLength) {
        String hint = label + " is a string of at least " + minLength + " characters without spaces";
        String pattern = "[\\x21-\\x7e]{" + minLength + "," + AdminApi.MAX_KEY_LENGTH + "}";
        Reader<String> reader = value -> {
            if (!(value.edn() instanceof Edn.Text(String text, int _))) {
                return value.refuse("found no string; " + hint);
            }
            return text.matches(pattern)
                    ? Optional.of(text)
                    : value.refuse("found a string of " + Plural.of(text.length(), "character") + "; " + hint);
        };
        return of(
                reader, key -> key, () -> JsonSchema.type("string", "pattern", "^" + pattern + "$", "writeOnly", true));
    }

    static Kind<String> text(String expression, String hint) {
        return textWhere(Pattern.compile(expression).asMatchPredicate(), hint, "pattern", "^" + expression + "$");
    }

    static <E extends Enum<E>> Kind<E> oneOf(Class<E> type) {
        List<E> constants = List.of(type.getEnumConstants());
        List<String> words = constants.stream().map(Keyword::nameOf).toList();
        Reader<E> reader = value -> {
            int index = words.indexOf(value.keyword().orElse(""));
            return index < 0
                    ? value.refuseFor("write :" + String.join(" or :", words))
                    : Optional.of(constants.get(index));
        };
        return of(
                reader,
                constant -> new Keyword(words.get(constant.ordinal())),
                () -> JsonSchema.type("string", "enum", words));
    }

    static <T> Kind<Optional<T>> orAuto(Kind<T> kind) {
        Keyword auto = new Keyword("auto");
        return of(
                value -> value.keyword().filter(auto.name()::equals).isPresent()
                        ? Optional.of(Optional.empty())
                        : kind.read(value).map(Optional::of),
                found -> found.map(kind::write).orElse(auto),
                () -> Map.of("anyOf", List.of(JsonSchema.type("string", "enum", List.of(auto.name())), kind.schema())));
    }

    /** Wraps a type in Optional. An empty value is written as nil. */
    static <T> Kind<Optional<T>> orNil(Kind<T> kind) {
        return of(
                value -> kind.read(value).map(Optional::of),
                found -> found.map(kind::write),
                () -> Map.of("anyOf", List.of(kind.schema(), JsonSchema.type("null"))));
    }

    /**
     * Accepts a string and converts it with {@code parser}.
     *
     * @param hint a hint to append to parse errors; not used for an {@link AdvisingException}, which has its own
     */
    static <T> Kind<T> parsed(Function<String, T> parser, Function<T, Object> writer, String hint) {
        Reader<T> reader = value -> {
            if (!(value.edn() instanceof Edn.Text text)) {
                return value.refuseFor(hint);
            }
            try {
                return Optional.of(parser.apply(text.value()));
            } catch (IllegalArgumentException invalid) {
                String message = Excerpt.of(invalid);
                return value.refuse(invalid instanceof AdvisingException ? message : message + "; " + hint);
            }
        };
        return of(reader, writer, () -> JsonSchema.type("string"));
    }

    static <T> Kind<T> parsed(Function<String, T> parser, String hint) {
        return parsed(parser, Object::toString, hint);
    }

    static Kind<IpAddress> address() {
        return parsed(
                text -> AddressText.parse(text, IpAddress::parse, "write its address"),
                "write an IPv4 or IPv6 address as a string");
    }

    default Kind<T> unicast(Function<T, IpAddress> address, String hint) {
        return refusing(
                found -> !isUnicast(address.apply(found)),
                found -> address.apply(found) + " is not a host address; " + hint);
    }

    static boolean isUnicast(IpAddress address) {
        boolean isBroadcast = address.family() == IpAddress.Family.V4 && address.low() == 0xffffffffL;
        return !address.isUnspecified() && !address.isMulticast() && !isBroadcast;
    }

    static Kind<Path> path() {
        Kind<String> text = textWhere(name -> !name.isBlank(), "write the path of a file as a string");
        Reader<Path> reader = value -> {
            try {
                return text.read(value).map(Path::of);
            } catch (InvalidPathException invalid) {
                return value.refuse("the file name cannot be encoded in this locale: start weir with LC_ALL=C.UTF-8");
            }
        };
        return of(reader, Path::toString, text::schema);
    }

    static Kind<Path> absolutePath(String hint) {
        return path().checked(
                        (value, path) -> path.isAbsolute() && path.normalize().getNameCount() > 0
                                ? Optional.of(path.normalize())
                                : value.refuseFor(hint));
    }

    static <T> Kind<List<T>> vectorOf(Kind<T> kind, String hint) {
        Function<T, Object> writer = kind::write; // MappedLists compare faster if they share one writer object
        return of(
                value -> readItems(value, kind, hint),
                items -> MappedList.of(items, writer),
                () -> JsonSchema.type("array", "items", kind.schema()));
    }

    private static <T> Optional<List<T>> readItems(Value vector, Reader<T> reader, String hint) {
        Optional<List<Value>> items = vector.items(hint);
        if (items.isEmpty()) {
            return Optional.empty();
        }
        List<T> valid = new ArrayList<>();
        for (Value item : items.get()) { // continue after an invalid item, so that all errors are reported
            Optional<T> parsed = reader.read(item);
            if (parsed.isPresent()) {
                valid.add(parsed.get());
            }
        }
        return valid.size() == items.get().size() ? Optional.of(valid) : Optional.empty();
    }

    /** Accepts a map whose keys are user-defined strings or keywords. The output is sorted by key. */
    static <T> Kind<Map<String, T>> mapOf(Kind<T> kind, String hint) {
        Reader<Map<String, T>> reader = value -> {
            if (!(value.edn() instanceof Edn.Table table)) {
                return value.refuseFor(hint);
            }
            Map<String, T> parsed = new TreeMap<>();
            for (Edn.Entry entry : table.entries()) {
                String name = switch (entry.key()) {
                    case Edn.Text text -> text.value();
                    case Edn.Word word -> word.name();
                    default -> "";
                };
                if (!name.matches("[A-Za-z][A-Za-z0-9._-]{0,63}") || parsed.containsKey(name)) {
                    return value.refuse("found " + entry.key().description()
                            + " as a name; names must be unique: a letter, then up to 63 of A-Z a-z 0-9 . _ -");
                }
                kind.read(value.child(name, entry.value())).ifPresent(found -> parsed.put(name, found));
            }
            return parsed.size() == table.entries().size() ? Optional.of(parsed) : Optional.empty();
        };
        Function<Map<String, T>, Object> writer = map -> {
            Map<String, Object> tree = new TreeMap<>();
            map.forEach((name, item) -> tree.put(name, kind.write(item)));
            return tree;
        };
        return of(reader, writer, () -> JsonSchema.type("object", "additionalProperties", kind.schema()));
    }

    default <U> Kind<U> as(Function<T, U> decode, Function<U, T> encode) {
        return of(value -> read(value).map(decode), found -> write(encode.apply(found)), this::schema);
    }

    static <T> Kind<T> orMap(Kind<T> plain, Kind<T> map, Predicate<T> isMap) {
        return of(
                value -> (value.edn() instanceof Edn.Table ? map : plain).read(value),
                found -> (isMap.test(found) ? map : plain).write(found),
                () -> Map.of("oneOf", List.of(plain.schema(), map.schema())));
    }

    /** Accepts a vector with at least one item and no duplicates. */
    static <T> Kind<List<T>> distinct(Kind<T> kind, String hint) {
        return nonEmptyVectorOf(kind, hint).withReader(value -> {
            Set<T> seen = new HashSet<>();
            Kind<T> unique = kind.refusing(item -> !seen.add(item), _ -> "is listed twice; remove one");
            return nonEmptyVectorOf(unique, hint).read(value);
        });
    }

    static <T> Kind<List<T>> nonEmptyVectorOf(Kind<T> kind, String hint) {
        Kind<List<T>> list = vectorOf(kind, hint).refusing(List::isEmpty, _ -> "found an empty vector; " + hint);
        return of(list, list::write, () -> JsonSchema.type("array", "items", kind.schema(), "minItems", 1));
    }
}
