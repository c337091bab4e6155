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
        Optional<String> seed =
                settings.guards().hashSeed().map(secret -> fingerprint.apply("compared " + secret.text()));
        seed.ifPresent(hash -> common.put("hash-seed", hash.substring(0, 4)));
        Stream<String> proxies = desired.proxies().stream()
                .sorted(Comparator.comparing(Proxy::name))
                .map(proxy -> {
                    Map<String, Object> tree = ShortTree.of(proxy);
                    if (settings.bgp().enabled()) {
                        tree.remove("source-addresses");
                    }
                    return ":p" + proxy.name() + " " + ConfigText.line(canonical(tree)) + "\n";
                });
        return Stream.of(Stream.of("{"), proxies, Stream.of(":settings " + ConfigText.line(canonical(common)) + "}"))
                .flatMap(parts -> parts);
    }

    private static Object canonical(Object value) {
        if (value instanceof List<?> list) {
            return list.stream()
                    .map(ServedText::canonical)
                    .sorted(Comparator.comparing(item ->
                            ShortTree.map(item).containsKey("backup") ? "~" : Changes.name(ShortTree.map(item))))
                    .toList();
        }
        Map<String, Object> tree = new TreeMap<>(ShortTree.map(value));
        tree.remove("interfaces");
        tree.replaceAll((_, below) -> canonical(below));
        return value instanceof Map<?, ?> ? tree : value;
    }

    /** Compares the canonical texts of two nodes. Throws {@link ConfigException} if either text is malformed. */
    public static List<Change> between(String here, String there) {
        return Changes.betweenParts(parts(here), parts(there));
    }

    private static Map<String, Object> parts(String text) {
        Map<String, Object> parts = new LinkedHashMap<>();
        Map<String, Object> document = ShortTree.map(plain(ConfigFile.document(text, "", Integer.MAX_VALUE)));
        document.forEach(
                (key, tree) -> parts.put(key.startsWith("p") ? "proxies[" + key.substring(1) + "]" : key, tree));
        return parts;
    }

    private static Object plain(Edn edn) {
        return switch (edn) {
            case Edn.Table table -> {
                Map<String, Object> map = new LinkedHashMap<>();
                for (Edn.Entry entry : table.entries()) {
                    map.put(plain(entry.key()).toString(), plain(entry.value()));
                }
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
