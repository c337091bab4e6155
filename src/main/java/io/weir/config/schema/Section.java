package io.weir.config.schema;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.Excerpt;
import io.weir.config.edn.Lines;
import io.weir.model.Spelling;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A configuration map whose keys are read one by one. {@link #close} reports any unread key as unknown. */
public final class Section {

    final Value whole;
    private final Map<String, Value> entries = new LinkedHashMap<>();
    private final List<String> known = new ArrayList<>(16); // a target has twelve keys
    private boolean isClosed;

    private Section(Value whole) {
        this.whole = whole;
    }

    /** Starts reading a map. If the value is not a map, reports an error and returns empty. */
    public static Optional<Section> open(Value value, String allowed) {
        if (!(value.edn() instanceof Edn.Table table)) {
            return value.refuseFor(allowed);
        }
        Section section = new Section(value);
        for (Edn.Entry entry : table.entries()) {
            section.add(entry);
        }
        return Optional.of(section);
    }

    /** Returns a section with no keys, whose errors are discarded. */
    static Section empty() {
        return new Section(new Value(Lines.NONE.document(), "", new ConfigFindings(Lines.NONE)));
    }

    private void add(Edn.Entry entry) {
        if (!(entry.key() instanceof Edn.Word key)) {
            String found = whole.description(entry.key());
            whole.with(entry.key()).refuse("found " + found + " as a key; keys are keywords such as :port");
            return;
        }
        Value value = whole.at(key.name(), entry.value());
        Value earlier = entries.putIfAbsent(key.name(), value);
        if (earlier != null) {
            value.with(key).refuse("the key :" + Excerpt.of(key.name()) + " is there twice, first " + earlier.place());
        }
    }

    private Optional<Value> written(String key) {
        Value value = entries.get(key);
        return value == null || value.edn() instanceof Edn.Nil ? Optional.empty() : Optional.of(value);
    }

    boolean has(String key) {
        return written(key).isPresent();
    }

    /** Reads an optional key. A nil value counts as missing. */
    public <T> Optional<T> maybe(String key, Reader<T> reader) {
        known.add(key);
        Optional<Value> value = written(key);
        return value.isEmpty() ? Optional.empty() : reader.read(value.get());
    }

    /** Marks a key as read if it is missing or nil, and returns whether it did so. */
    boolean skipIfMissing(String key) {
        if (has(key)) {
            return false;
        }
        known.add(key);
        return true;
    }

    /** Reads a key, or returns the inherited {@code fallback} if the key is missing. An explicit nil returns empty. */
    <T> Optional<T> inherited(String key, Reader<T> reader, Optional<T> fallback) {
        Optional<T> own = maybe(key, reader);
        return entries.containsKey(key) ? own : fallback;
    }

    public <T> Optional<T> required(String key, Reader<T> reader, String allowed) {
        return skipIfMissing(key) ? refuse(key, "is missing; " + allowed) : maybe(key, reader);
    }

    /** Reports an error at a key, or at the map if the key is missing. */
    public <T> Optional<T> refuse(String key, String message) {
        return written(key).orElseGet(() -> whole.at(key, whole.edn())).refuse(message);
    }

    /** Reports an "unknown key" error for each key that the parser did not ask for. Later calls do nothing. */
    public void close() {
        for (Map.Entry<String, Value> entry : entries.entrySet()) {
            String key = entry.getKey();
            if (!isClosed && !known.contains(key)) {
                Value value = entry.getValue();
                String nearest = value.findings().isFull() ? "" : Spelling.nearest(key, known);
                String message = "unknown key :" + Excerpt.of(key) + "; the nearest known key is :" + nearest;
                int line = value.edn().line();
                value.findings().add(new ConfigFinding(value.path(), line, message, ConfigFinding.Type.UNKNOWN_KEY));
            }
        }
        isClosed = true;
    }
}
