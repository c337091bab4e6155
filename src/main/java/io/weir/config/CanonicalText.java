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
public final class CanonicalText {

    private CanonicalText() {}

    /** Returns the canonical text as a stream of parts. Each secret is replaced by its fingerprint. */
    public static Stream<String> of(Desired desired, UnaryOperator<String> fingerprint) {
        Settings settings = desired.settings();
        Map<String, Object> common = ShortTree.of(settings, SharedText::isShared);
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
                    .map(CanonicalText::canonical)
                    .sorted(Comparator.comparing(item ->
                            ShortTree.map(item).containsKey("backup") ? "~" : Changes.name(ShortTree.map(item))))
                    .toList();
        }
        Map<String, Object> tree = new TreeMap<>(ShortTree.map(value));
        tree.remove("interfaces");
        tree.replaceAll((_, child) -> canonical(child));
        return value instanceof Map<?, ?> ? tree : value;
    }

    /** Compares the canonical texts of two nodes. Throws {@link ConfigException} if either text is malformed. */
    public static List<Change> diff(String local, String remote) {
        return Changes.betweenParts(parts(local), parts(remote));
    }

    private static Map<String, Object> parts(String text) {
        Map<String, Object> parts = new LinkedHashMap<>();
        Map<String, Object> document = ShortTree.map(toTree(ConfigFile.document(text, "", Integer.MAX_VALUE)));
        document.forEach(
                (key, tree) -> parts.put(key.startsWith("p") ? "proxies[" + key.substring(1) + "]" : key, tree));
        return parts;
    }

    private static Object toTree(Edn edn) {
        return switch (edn) {
            case Edn.Table table -> {
                Map<String, Object> map = new LinkedHashMap<>();
                for (Edn.Entry entry : table.entries()) {
                    map.put(toTree(entry.key()).toString(), toTree(entry.value()));
                }
                yield map;
            }
            case Edn.Vector vector ->
                vector.items().stream().map(CanonicalText::toTree).toList();
            case Edn.Text text -> text.value();
            case Edn.Word word -> new Keyword(word.name());
            case Edn.Int integer -> integer.value();
            case Edn.Decimal fraction -> fraction.value();
            case Edn.Bool flag -> flag.value();
            case Edn.Nil _, Edn.Other _ -> Optional.empty();
        };
    }
}
