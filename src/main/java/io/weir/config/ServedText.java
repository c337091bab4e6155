// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import io.weir.config.edn.Edn;
import io.weir.config.schema.Keyword;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Formats a configuration canonically, so that cluster nodes can check that they run the same one. The text omits
 * details that may differ between nodes: the order of items, interface names and, with BGP, source addresses. It also
 * omits default values, so that a newer version with more keys produces the same text.
 */
public final class ServedText {

    private ServedText() {}

    /** Returns the canonical text as a stream of parts. Each secret is replaced by its fingerprint. */
    public static Stream<String> of(Desired desired, UnaryOperator<String> fingerprint) {
        Settings settings = desired.settings();
        Map<String, Object> common = ShortTree.of(settings, SharedText::isCommon);
        settings.guards()
                .hashSeed()
                .ifPresent(seed -> common.put(
                        "hash-seed",
                        fingerprint.apply("compared " + seed.text()).substring(0, 4)));
        Stream<String> proxies = desired.proxies().stream()
                .sorted(Comparator.comparing(Proxy::name))
                .map(proxy -> {
                    Map<String, Object> tree = ShortTree.of(proxy);
                    tree.keySet()
                            .removeIf(key -> key.equals("source-addresses")
                                    && settings.bgp().enabled());
                    return ":p" + proxy.name() + " " + ConfigText.line(normal(tree)) + "\n";
                });
        return Stream.of(Stream.of("{"), proxies, Stream.of(":settings " + ConfigText.line(normal(common)) + "}"))
                .flatMap(parts -> parts);
    }

    private static Object normal(Object value) {
        if (value instanceof List<?> list) {
            return list.stream()
                    .map(ServedText::normal)
                    .sorted(Comparator.comparing(item ->
                            ShortTree.map(item).containsKey("backup") ? "~" : Changes.name(ShortTree.map(item))))
                    .toList();
        }
        Map<String, Object> tree = new TreeMap<>(ShortTree.map(value));
        tree.remove("interfaces");
        tree.replaceAll((_, below) -> normal(below));
        return value instanceof Map<?, ?> ? tree : value;
    }

    /** Compares the canonical texts of two nodes. Throws {@link ConfigException} if either text is malformed. */
    public static List<Change> between(String here, String there) {
        return Changes.betweenParts(parts(here), parts(there));
    }

    private static Map<String, Object> parts(String text) {
        Map<String, Object> parts = new LinkedHashMap<>();
        ShortTree.map(plain(ConfigFile.document(text, "", Integer.MAX_VALUE)))
                .forEach((key, tree) ->
                        parts.put(key.startsWith("p") ? "proxies[" + key.substring(1) + "]" : key, tree));
        return parts;
    }

    private static Object plain(Edn edn) {
        return switch (edn) {
            case Edn.Table table -> {
                Map<String, Object> map = new LinkedHashMap<>();
                table.entries()
                        .forEach(entry -> map.put(
                                entry.key() instanceof Edn.Word word
                                        ? word.name()
                                        : plain(entry.key()).toString(),
                                plain(entry.value())));
                yield map;
            }
            case Edn.Vector vector ->
                vector.items().stream().map(ServedText::plain).toList();
            case Edn.Text text -> text.value();
            case Edn.Word word -> new Keyword(word.name());
            case Edn.Whole whole -> whole.value();
            case Edn.Fraction fraction -> fraction.value();
            case Edn.Flag flag -> flag.value();
            case Edn.Nil _, Edn.Foreign _ -> Optional.empty();
        };
    }
}
