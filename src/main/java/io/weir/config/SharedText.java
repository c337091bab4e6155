// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.EdnReader;
import io.weir.config.edn.Span;
import io.weir.config.keys.PrefixFiles;
import io.weir.config.keys.SettingsKeys;
import io.weir.config.schema.Keyword;
import io.weir.model.Cluster;
import io.weir.model.Desired;
import io.weir.model.Heap;
import io.weir.model.Prefixes;
import io.weir.model.Settings;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The part of a configuration that the cluster shares as revisions: the proxies and the common settings. All other
 * settings are local to each node.
 */
public final class SharedText {

    /** The settings that revisions share. A setting that is not listed here is local. */
    private static final Set<String> COMMON = Set.of(
            "connection-timeout-sec",
            "udp-timeout-sec",
            "syn-timeout-sec",
            "closing-timeout-sec",
            "protect-targets",
            "health-check-enabled",
            "health-check-defaults",
            "recovery-step-sec",
            "default-drain-timeout-ms",
            "drain-check-interval-ms",
            "load-balancing",
            "rate-limits",
            "circuit-breaker");

    private static final String SETTINGS = "settings";
    private static final String PROXIES = "proxies";

    private SharedText() {}

    static boolean isCommon(String key) {
        return COMMON.contains(key);
    }

    /** The shared part of a valid file. */
    public static String of(String file) {
        return without(file, false, key -> !isCommon(key));
    }

    /** The local part of a valid file. */
    static String own(String file) {
        return without(file, true, SharedText::isCommon);
    }

    /** The shared part of a configuration that was not read from a text. */
    public static String of(Desired desired) {
        return TextPatch.rewrite("", tree(desired));
    }

    private static String without(String file, boolean proxies, Predicate<String> settings) {
        TextPatch patch = new TextPatch(file);
        Span document = Span.of(file);
        document.find(PROXIES).filter(_ -> proxies).ifPresent(key -> patch.cut(document, key));
        document.value(SETTINGS)
                .ifPresent(map -> SettingsKeys.STRUCTURE.keys().stream()
                        .filter(key -> settings.test(key.name()))
                        .forEach(key -> map.find(key.name()).ifPresent(place -> patch.cut(map, place))));
        return patch.result();
    }

    /**
     * Parses a revision and combines it with this node's local settings.
     *
     * @param own the node's settings; the text may repeat local ones, but not change them
     * @param lists the only directory from which prefix files are read, because the text is from a peer or API caller
     * @throws ConfigException with all errors
     */
    public static ConfigFile read(String text, String name, Settings own, Optional<Path> lists) {
        return read(text, name, own, lists, Map.of());
    }

    /**
     * Parses a shared text. Each prefix list comes from the text, or else from {@code known}, or else from its file.
     *
     * @param known the lists that the node has already loaded, by file
     */
    public static ConfigFile read(
            String text, String name, Settings own, Optional<Path> lists, Map<Path, Prefixes> known) {
        if (!(ConfigFile.document(text, name, Heap.MAX_VALUES) instanceof Edn.Table document)) {
            return ConfigFile.read(text, name);
        }
        ConfigFindings findings = new ConfigFindings();
        if (document.find(PROXIES).isEmpty()) {
            findings.add(PROXIES, document.line(), "is missing; write a vector of proxies");
        }
        Map<Path, StoredList> stored = StoredList.in(text, name);
        Set<String> supplied = Stream.concat(stored.keySet().stream(), known.keySet().stream())
                .map(Path::toString)
                .collect(Collectors.toSet());
        refuseForeignFiles(document, lists, supplied, findings);
        if (!findings.errors().isEmpty()) {
            throw ConfigException.of(name, findings.errors());
        }
        ConfigFile file = PrefixFiles.from(
                path -> content(path, stored, known), () -> ConfigFile.read(completed(document, own), name));
        Map<String, String> moved = ownChanges(own, file.desired().settings());
        if (!moved.isEmpty()) {
            throw file.wrong(moved);
        }
        return file;
    }

    private static Prefixes content(Path file, Map<Path, StoredList> stored, Map<Path, Prefixes> known) {
        Optional<Prefixes> present = Optional.ofNullable(known.get(file));
        return Optional.ofNullable(stored.get(file))
                .map(list -> present.filter(same -> same.checksum() == list.checksum())
                        .orElseGet(list::prefixes))
                .or(() -> present)
                .orElseGet(() -> PrefixFiles.read(file));
    }

    /** Whether a revision may make the node read a file. */
    public static boolean mayRead(String file, Optional<Path> lists) {
        return !file.contains("..")
                && lists.filter(directory -> file.startsWith(directory + "/")).isPresent();
    }

    /** Returns an error, by path, for each local setting that {@code wanted} changes. */
    public static Map<String, String> ownChanges(Settings own, Settings wanted) {
        Map<String, String> wrong = new LinkedHashMap<>();
        Changes.between(new Desired(List.of(), own), new Desired(List.of(), wanted)).stream()
                .filter(change -> !isCommon(change.path().split("\\.", 3)[1]))
                .forEach(
                        change -> wrong.put(
                                change.path(),
                                "is each node's own, and no part of a revision: change it in the node's file and run 'weir reload', and leave it out here"));
        return wrong;
    }

    private static Edn completed(Edn.Table document, Settings own) {
        if (!(document.find(SETTINGS)
                        .filter(value -> !(value instanceof Edn.Nil))
                        .orElse(new Edn.Table(List.of(), 0))
                instanceof Edn.Table written)) {
            return document;
        }
        String ownText = ConfigText.line(
                ShortTree.of(own, key -> !isCommon(key) && written.find(key).isEmpty()));
        List<Edn.Entry> settings = new ArrayList<>(written.entries());
        settings.addAll(((Edn.Table) EdnReader.read(ownText, Heap.MAX_VALUES)).entries());
        List<Edn.Entry> entries = new ArrayList<>(document.entries());
        document.find(SETTINGS).ifPresent(value -> entries.removeIf(entry -> entry.value() == value));
        entries.add(new Edn.Entry(new Edn.Word(SETTINGS, written.line()), new Edn.Table(settings, written.line())));
        return new Edn.Table(entries, document.line());
    }

    private static void refuseForeignFiles(
            Edn value, Optional<Path> lists, Set<String> supplied, ConfigFindings findings) {
        if (value instanceof Edn.Vector vector) {
            vector.items().forEach(item -> refuseForeignFiles(item, lists, supplied, findings));
        } else if (value instanceof Edn.Table table) {
            table.entries().forEach(entry -> refuseForeignFiles(entry.value(), lists, supplied, findings));
            if (table.find("file").orElse(table) instanceof Edn.Text(String file, int line)
                    && !supplied.contains(file)
                    && !mayRead(file, lists)) {
                findings.add(
                        "",
                        line,
                        "a revision can name only files in the directory of the node's own file"
                                + lists.map(directory -> ", " + directory).orElse(""));
            }
        }
    }

    /** Whether two configurations would be the same revision. */
    public static boolean isSame(Desired one, Desired other) {
        return TextPatch.written(tree(one)).equals(TextPatch.written(tree(other)));
    }

    /**
     * Returns the text for a changed configuration. The text is patched in place if the result parses to {@code after},
     * and is otherwise rewritten.
     *
     * @param reader parses a text
     */
    public static String changed(String text, Desired before, Desired after, Function<String, Desired> reader) {
        String patched = TextPatch.apply(text, tree(before), tree(after));
        try {
            if (isSame(reader.apply(patched), after)) {
                return patched;
            }
        } catch (ConfigException wrong) {
            // Fall back to rewriting. If the change itself is invalid, parsing the rewritten text reports that again.
        }
        return TextPatch.rewrite(text, tree(after));
    }

    private static Map<String, Object> tree(Desired desired) {
        Map<String, Object> tree = new LinkedHashMap<>();
        tree.put(PROXIES, desired.proxies().stream().map(ShortTree::of).toList());
        tree.put(SETTINGS, ShortTree.of(desired.settings(), SharedText::isCommon));
        return tree;
    }

    /**
     * Derives a new peer's file from this node's file. It omits host-specific values, and also the shared part, which
     * the peer receives as a revision.
     */
    public static String forPeer(String file, Settings settings, Cluster.Seed self, Path keyring) {
        Map<String, Object> before = ShortTree.of(settings, "cluster"::equals);
        Map<String, Object> cluster = new LinkedHashMap<>(ShortTree.map(before.get("cluster")));
        cluster.keySet().removeAll(List.of("node-id", "advertise-address"));
        cluster.put("bind-address", new Keyword("auto"));
        cluster.put("keyring-file", keyring.toString());
        cluster.put(
                "seeds",
                Stream.concat(settings.control().cluster().seeds().stream(), Stream.of(self))
                        .distinct()
                        .map(Object::toString)
                        .toList());
        String text = TextPatch.apply(file, Map.of(SETTINGS, before), Map.of(SETTINGS, Map.of("cluster", cluster)));
        return own(text);
    }
}
