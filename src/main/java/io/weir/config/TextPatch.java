// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import io.weir.config.edn.Span;
import io.weir.config.keys.TargetKeys;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Applies changes to a configuration text in place, editing only the values that differ. All comments are kept, even
 * those inside a removed value.
 */
final class TextPatch {

    private static final Set<String> NAMED_LISTS =
            Set.of("proxies", "default-target", "targets", "source-routes", "sni-routes");

    private record Edit(int start, int end, String text) {}

    private final String text;
    private final List<Edit> edits = new ArrayList<>();

    TextPatch(String text) {
        this.text = text;
    }

    /**
     * Applies a configuration change to the text.
     *
     * @param before the old configuration; its lists must be in the same order as in {@code text}
     * @param after the new configuration
     */
    static String apply(String text, Map<String, Object> before, Map<String, Object> after) {
        TextPatch patch = new TextPatch(text);
        patch.change(Span.of(text), "", before, after);
        return patch.result();
    }

    /** Generates a new text from {@code tree}. All comments of the old text are moved to the top. */
    static String rewrite(String text, Map<String, Object> tree) {
        return Span.comments(text).stream().map(comment -> comment + "\n").collect(Collectors.joining())
                + ConfigText.indented(compact(tree), 0) + "\n";
    }

    String result() {
        StringBuilder result = new StringBuilder();
        int copied = 0;
        edits.sort(Comparator.comparing(Edit::start));
        for (Edit edit : edits) {
            result.append(text, copied, Math.max(copied, edit.start())).append(edit.text());
            copied = Math.max(copied, edit.end());
        }
        return result.append(text, copied, text.length()).toString();
    }

    private void change(Span span, String key, @Nullable Object before, Object after) {
        if (after.equals(before)) {
            return;
        }
        if (span.isMap() && after instanceof Map<?, ?> && !key.equals("headers")) {
            changeMap(span, ShortTree.map(before), ShortTree.map(after));
        } else if (NAMED_LISTS.contains(key) && after instanceof List<?> newList) {
            changeList(span, before instanceof List<?> oldList ? oldList : List.of(), newList);
        } else {
            replace(span, after);
        }
    }

    private void changeMap(Span span, Map<String, Object> before, Map<String, Object> after) {
        List<Span> items = span.items();
        for (String key : Changes.allKeys(before, after)) {
            Optional<Integer> index =
                    span.find(key).or(() -> key.equals("targets") ? span.find("target") : Optional.empty());
            Object value = after.get(key);
            if (index.isPresent() && value != null) {
                change(items.get(index.get() + 1), key, before.get(key), value);
            } else if (index.isPresent()) {
                remove(items.get(index.get()), items.get(index.get() + 1).end());
            } else if (value != null && !value.equals(before.get(key))) {
                String prefix = ":" + key + " ";
                append(span, prefix + ConfigText.indented(compact(value), span.column() + 1 + prefix.length()));
            }
        }
    }

    private void changeList(Span span, List<?> before, List<?> after) {
        List<Span> items = span.isVector() ? span.items() : List.of(span);
        // Write a :weight for new targets if the existing targets have one. A group cannot mix weighted and unweighted
        // targets.
        boolean hasWeights = items.stream().anyMatch(item -> item.find("weight").isPresent());
        Map<String, Object> byName = new LinkedHashMap<>();
        after.forEach(item -> byName.put(name(item), hasWeights ? weighted(item) : item));
        List<String> old = before.stream().map(TextPatch::name).toList();
        List<String> kept = old.stream().filter(byName::containsKey).toList();
        if (old.size() != items.size()
                || !List.copyOf(byName.keySet()).subList(0, kept.size()).equals(kept)
                || !span.isVector() && (byName.size() > 1 || kept.isEmpty())) {
            replace(span, after);
            return;
        }
        for (int i = 0; i < items.size(); i++) {
            Object item = byName.remove(old.get(i));
            if (item == null) {
                remove(items.get(i), items.get(i).end());
            } else {
                change(items.get(i), "", hasWeights ? weighted(before.get(i)) : before.get(i), item);
            }
        }
        byName.values().forEach(item -> append(span, ConfigText.indented(compact(item), span.column() + 1)));
    }

    private static String name(Object item) {
        Map<String, Object> tree = ShortTree.map(item);
        return tree.containsKey("listen") ? String.valueOf(tree.get("name")) : Changes.name(tree);
    }

    private static Object weighted(Object target) {
        Map<String, Object> tree = new LinkedHashMap<>(ShortTree.map(target));
        tree.putIfAbsent("weight", TargetKeys.DEFAULT_WEIGHT);
        return tree;
    }

    private void replace(Span span, Object value) {
        String replacement = comments(span, span.end()) + ConfigText.indented(compact(value), span.column());
        edits.add(new Edit(span.start(), span.end(), replacement));
    }

    private void remove(Span first, int end) {
        int next = end;
        while (Character.isWhitespace(text.charAt(next))) {
            next++;
        }
        int previous = first.start();
        while (Character.isWhitespace(text.charAt(previous - 1))) {
            previous--;
        }
        String comments = comments(first, end);
        boolean followsComment = text.substring(text.lastIndexOf('\n', previous - 1) + 1, previous)
                .contains(";");
        boolean isLast = "]}".indexOf(text.charAt(next)) >= 0;
        edits.add(new Edit(isLast && !followsComment && comments.isEmpty() ? previous : first.start(), next, comments));
    }

    /** Removes a map entry and the comment lines above it. */
    void removeEntry(Span map, int key) {
        int previous = key == 0 ? map.start() + 1 : map.items().get(key - 1).end();
        String gap = text.substring(previous, map.items().get(key).start());
        String firstLine = gap.lines().findFirst().orElse("");
        String trailingComment = key > 0 && firstLine.contains(";") ? firstLine + "\n" : "";
        int end = map.items().get(key + 1).end();
        boolean wouldJoin =
                trailingComment.isEmpty() && !Character.isWhitespace(text.charAt(end)) && text.charAt(end) != '}';
        edits.add(new Edit(previous, end, wouldJoin ? " " : trailingComment));
    }

    private void append(Span span, String item) {
        int bracket = span.end() - 1;
        int last = span.items().isEmpty()
                ? span.start() + 1
                : span.items().getLast().end();
        boolean isMultiLine = text.substring(span.start(), bracket).contains("\n")
                || item.contains("\n")
                || span.column() + bracket - span.start() + item.length() > 120;
        boolean isSeparated =
                (span.items().isEmpty() || text.substring(last, bracket).contains("\n"))
                        && edits.stream().noneMatch(edit -> edit.start() == bracket);
        String separator = isMultiLine ? "\n" + " ".repeat(span.column() + 1) : " ";
        edits.add(new Edit(bracket, bracket, isSeparated ? item : separator + item));
    }

    private String comments(Span first, int end) {
        return Span.comments(text.substring(first.start(), end)).stream()
                .map(comment -> comment + "\n" + " ".repeat(first.column()))
                .collect(Collectors.joining());
    }

    /**
     * Shortens a configuration tree for output. Writes a target as a string if it has only an address and a port, and
     * omits the checksums of prefix lists.
     */
    static Object compact(Object value) {
        if (value instanceof List<?> list) {
            return list.stream().map(TextPatch::compact).toList();
        }
        Map<String, Object> tree = new LinkedHashMap<>(ShortTree.map(value));
        if (tree.keySet().equals(Set.of("ip", "port"))) {
            return Changes.name(tree);
        }
        tree.remove("checksum");
        tree.replaceAll((key, child) -> key.equals("headers") ? child : compact(child));
        return value instanceof Map<?, ?> ? tree : value;
    }
}
