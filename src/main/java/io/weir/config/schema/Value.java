package io.weir.config.schema;

import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.Secrets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A value in a configuration. It knows its path, such as {@code settings.metrics}, for error messages. */
public final class Value {

    private final Edn edn;
    private final ConfigFindings findings;

    /** The enclosing map or vector, for the path in error messages. If null, {@link #key} holds the whole path. */
    private final @Nullable Value parent;

    private final @Nullable String key;
    private final int index;

    public Value(Edn edn, String path, ConfigFindings findings) {
        this(edn, findings, null, path, 0);
    }

    private Value(Edn edn, ConfigFindings findings, @Nullable Value parent, @Nullable String key, int index) {
        this.edn = edn;
        this.findings = findings;
        this.parent = parent;
        this.key = key;
        this.index = index;
    }

    public Edn edn() {
        return edn;
    }

    ConfigFindings findings() {
        return findings;
    }

    String path() {
        String parentPath = parent == null ? "" : parent.path();
        if (key == null) {
            return parentPath + "[" + index + "]";
        }
        return parentPath.isEmpty() ? key : parentPath + "." + key;
    }

    public Value with(Edn other) {
        return new Value(other, findings, parent, key, index);
    }

    /** Reports an error for this value. Always returns empty, so that a parser can write {@code return refuse(…)}. */
    public <T> Optional<T> refuse(String message) {
        findings.add(path(), edn.line(), message);
        return Optional.empty();
    }

    public <T> Optional<T> attempt(Supplier<T> conversion) {
        try {
            return Optional.of(conversion.get());
        } catch (IllegalArgumentException invalid) {
            return refuse(String.valueOf(invalid.getMessage()));
        }
    }

    /** Reports that the value has the wrong type. {@code hint} tells the user what is accepted. */
    public <T> Optional<T> refuseFor(String hint) {
        return refuse("found " + description(edn) + "; " + hint);
    }

    /** Describes a value for an error message. Omits the value's text if it may be an API key or command argument. */
    String description(Edn part) {
        String path = path();
        boolean mayBeSecret = path.equals("settings.admin-api") || path.startsWith(Secrets.COMMANDS);
        if (path.startsWith(Secrets.COMMANDS) && (part instanceof Edn.Other || part instanceof Edn.Int)) {
            return "a value without quotes";
        }
        return mayBeSecret && part instanceof Edn.Text ? "a string" : part.description();
    }

    /** Returns the name of a keyword. JSON has no keywords, so a string from JSON is accepted too. */
    public Optional<String> keyword() {
        return switch (edn) {
            case Edn.Word word -> Optional.of(word.name());
            case Edn.Text text when text.line() == Edn.NO_LINE -> Optional.of(text.value());
            default -> Optional.empty();
        };
    }

    String location() {
        return edn.line() == Edn.NO_LINE ? "as " + path() : "on line " + edn.line();
    }

    public Optional<List<Value>> items(String hint) {
        if (!(edn instanceof Edn.Vector vector)) {
            return refuseFor(hint);
        }
        List<Value> items = new ArrayList<>(vector.items().size());
        for (Edn item : vector.items()) {
            items.add(new Value(item, findings, this, null, items.size()));
        }
        return Optional.of(items);
    }

    Value child(String name, Edn node) {
        return new Value(node, findings, this, name, 0);
    }
}
