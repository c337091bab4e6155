package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.HttpError.Detail;
import io.weir.admin.views.ViewJson;
import io.weir.model.MappedList;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Reads the fields of a small request body. For an invalid field, a method records an error and returns a placeholder.
 * Call {@link #close} before using the values: it throws if any field was invalid or unknown.
 */
final class Fields {

    private final Map<String, Object> unread = new HashMap<>();
    private final List<Detail> errors = new ArrayList<>();
    private final List<String> known = new ArrayList<>();

    Fields(Object body) {
        if (!(body instanceof Map<?, ?> map)) {
            throw HttpError.invalid("", "the body must be an object such as {\"key\": \"value\"}");
        }
        map.forEach((key, value) -> unread.put(String.valueOf(key), value));
    }

    private Optional<Object> take(String name) {
        known.add(name);
        return Optional.ofNullable(unread.remove(name)).filter(value -> !(value instanceof Optional<?>));
    }

    boolean has(String name) {
        return unread.containsKey(name);
    }

    /** A JSON null counts as missing. */
    private boolean isMissing(String name) {
        return !has(name) || unread.get(name) instanceof Optional<?>;
    }

    boolean flag(String name) {
        if (take(name).orElse("") instanceof Boolean flag) {
            return flag;
        }
        errors.add(new Detail(name, "write true or false"));
        return false;
    }

    Optional<String> text(String name, String hint) {
        Optional<Object> value = take(name);
        if (value.isPresent() && value.get() instanceof String text && !text.isBlank()) {
            return Optional.of(text);
        }
        value.ifPresent(found -> errors.add(new Detail(name, hint)));
        return Optional.empty();
    }

    String requiredText(String name, String hint) {
        if (isMissing(name)) {
            errors.add(new Detail(name, "is missing; " + hint));
        }
        return text(name, hint).orElse("");
    }

    String oneOf(String name, List<String> choices) {
        String hint = "write one of " + String.join(", ", choices);
        String choice = requiredText(name, hint);
        if (!choice.isEmpty() && !choices.contains(choice)) { // a missing value was already reported
            errors.add(new Detail(name, hint));
        }
        return choices.contains(choice) ? choice : choices.getFirst();
    }

    <E extends Enum<E>> E oneOf(String name, E[] constants) {
        List<String> choices = MappedList.of(List.of(constants), ViewJson::kebab);
        return constants[choices.indexOf(oneOf(name, choices))];
    }

    List<String> texts(String name, String hint) {
        if (take(name).orElse("") instanceof List<?> list
                && !list.isEmpty()
                && list.stream().allMatch(item -> item instanceof String text && !text.isBlank())) {
            return list.stream().map(String::valueOf).toList();
        }
        errors.add(new Detail(name, hint));
        return List.of();
    }

    Optional<Long> integer(String name, long min, long max) {
        Optional<Object> value = take(name);
        Optional<Long> number = value.filter(found -> found instanceof Integer || found instanceof Long)
                .map(found -> ((Number) found).longValue())
                .filter(found -> found >= min && found <= max);
        if (value.isPresent() && number.isEmpty()) {
            errors.add(new Detail(name, "write a whole number, " + min + " to " + max));
        }
        return number;
    }

    int requiredInt(String name, int min, int max) {
        if (isMissing(name)) {
            errors.add(new Detail(name, "is missing; write a whole number, " + min + " to " + max));
        }
        return integer(name, min, max).map(Long::intValue).orElse(min);
    }

    void close() {
        for (String name : new TreeSet<>(unread.keySet())) {
            errors.add(new Detail(name, "unknown key; the known ones are " + String.join(", ", known)));
        }
        if (!errors.isEmpty()) {
            throw HttpError.invalid(errors);
        }
    }
}
