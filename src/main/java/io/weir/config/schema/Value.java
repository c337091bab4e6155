package io.weir.config.schema;

import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.Paths;
import io.weir.config.edn.Secrets;
import io.weir.model.MappedList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** A configuration value with its path, and the list that collects its errors. */
public record Value(Edn edn, String path, ConfigFindings findings) {

    /** Reports an error for this value. Always returns empty, so that a parser can write {@code return refuse(…)}. */
    public <T> Optional<T> refuse(String message) {
        findings.add(path, edn.line(), message);
        return Optional.empty();
    }

    /** Runs a conversion, and reports the message of an {@link IllegalArgumentException} as this value's error. */
    public <T> Optional<T> attempt(Supplier<T> conversion) {
        try {
            return Optional.of(conversion.get());
        } catch (IllegalArgumentException refused) {
            return refuse(String.valueOf(refused.getMessage()));
        }
    }

    /** Reports that the value has the wrong type. {@code allowed} tells the user what is accepted. */
    public <T> Optional<T> refuseFor(String allowed) {
        return refuse("found " + description(edn) + "; " + allowed);
    }

    /** Describes a value for an error message. Omits the value's text if it may be an API key or command argument. */
    String description(Edn part) {
        boolean mayBeSecret = path.equals("settings.admin-api") || path.startsWith(Secrets.COMMANDS);
        if (path.startsWith(Secrets.COMMANDS) && (part instanceof Edn.Foreign || part instanceof Edn.Whole)) {
            return "a value without quotes";
        }
        return mayBeSecret && part instanceof Edn.Text ? "a string" : part.description();
    }

    /** Returns the name of a keyword. JSON has no keywords, so a string from JSON is accepted too. */
    public Optional<String> word() {
        return switch (edn) {
            case Edn.Word word -> Optional.of(word.name());
            case Edn.Text text when text.line() == Edn.NO_LINE -> Optional.of(text.value());
            default -> Optional.empty();
        };
    }

    /** Describes the value's location for an error message: its line or, for JSON input, its path. */
    String place() {
        return edn.line() == Edn.NO_LINE ? "as " + path : "on line " + edn.line();
    }

    /** The items of a vector, each with its path. For any other value, reports an error and returns nothing. */
    public Optional<List<Value>> items(String allowed) {
        if (!(edn instanceof Edn.Vector vector)) {
            return refuseFor(allowed);
        }
        // Build each item's path lazily, because paths are needed only for errors.
        List<Integer> indices =
                IntStream.range(0, vector.items().size()).boxed().toList();
        return Optional.of(
                MappedList.of(indices, i -> new Value(vector.items().get(i), Paths.item(path, i), findings)));
    }

    Value at(String key, Edn below) {
        return new Value(below, Paths.key(path, key), findings);
    }
}
