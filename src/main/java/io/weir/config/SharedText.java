// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.EdnReader;
import io.weir.config.edn.Lines;
import io.weir.config.edn.Span;
import io.weir.config.keys.PrefixFiles;
import io.weir.config.keys.SettingsKeys;
import io.weir.config.schema.Keyword;
import io.weir.model.Change;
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
 * Splits a configuration into a shared part and a local part. The shared part (the proxies and the {@link #SHARED_KEYS}
 * settings) is replicated to all cluster nodes. Each version of the shared part is called a revision.
 */
public final class SharedText {

    /** The settings that are replicated to all cluster nodes. All other settings are local to each node. */
    private static final Set<String> SHARED_KEYS = Set.of(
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

    static boolean isShared(String key) {
        return SHARED_KEYS.contains(key);
    }

    public static String of(String file) {
        return without(file, false, key -> !isShared(key));
    }

    public static String of(Desired desired) {
        return TextPatch.rewrite("", tree(desired));
    }

    private static String without(String file, boolean dropProxies, Predicate<String> settings) {
        TextPatch patch = new TextPatch(file);
        Span document = Span.of(file);
        document.find(PROXIES).filter(_ -> dropProxies).ifPresent(key -> patch.removeEntry(document, key));
        document.value(SETTINGS)
                .ifPresent(map -> SettingsKeys.STRUCTURE.keys().stream()
                        .filter(key -> settings.test(key.name()))
                        .forEach(key -> map.find(key.name()).ifPresent(index -> patch.removeEntry(map, index))));
        return patch.result();
    }

    /**
     * Parses the cluster-wide configuration and adds this node's local settings.
     *
     * @param baseDir the only directory that the text may refer to. The text can come from the network, so it must not
     *     be able to name arbitrary files
     * @param known the access list files that are already loaded
     * @throws ConfigException if the text is invalid
     */
    public static ConfigFile read(
            String text, String name, Settings local, Optional<Path> baseDir, Map<Path, Prefixes> known) {
        if (!(ConfigFile.document(text, name, Heap.MAX_VALUES) instanceof Edn.Table document)) {
            return ConfigFile.read(text, name);
        }
        ConfigFindings findings = new ConfigFindings(Lines.NONE);
        if (document.find(PROXIES).isEmpty()) {
            findings.add(PROXIES, document.line(), "is missing; " + ConfigFile.PROXIES_HINT);
        }
        Map<Path, StoredList> stored = StoredList.extract(text, name);
        Set<String> supplied = Stream.concat(stored.keySet().stream(), known.keySet().stream())
                .map(Path::toString)
                .collect(Collectors.toSet());
        document.forEachTable(table -> {
            if (table.find("file").orElse(table) instanceof Edn.Text(String file, int line)
                    && !supplied.contains(file)
                    && !isAllowed(file, baseDir)) {
                findings.add("", line, outsideError(baseDir));
            }
        });
        ConfigException.throwIfAny(name, findings.errors());
        ConfigFile file = PrefixFiles.withSource(
                path -> content(path, stored, known), () -> ConfigFile.read(withLocalSettings(document, local), name));
        Map<String, String> errors = localChanges(local, file.desired().settings());
        errors.putAll(forbiddenFiles(file, baseDir));
        if (!errors.isEmpty()) {
            throw file.wrong(errors);
        }
        return file;
    }

    /**
     * Returns an error for each target file outside the allowed directory. A configuration received over
     * the network must not read arbitrary files.
     */
    static Map<String, String> forbiddenFiles(ConfigFile file, Optional<Path> baseDir) {
        Map<String, String> errors = file.targetFiles();
        errors.values().removeIf(location -> isAllowed(location, baseDir));
        errors.replaceAll((_, _) -> outsideError(baseDir));
        return errors;
    }

    private static boolean isAllowed(String file, Optional<Path> baseDir) {
        String base = baseDir.map(directory -> directory + "/").orElse("");
        return mayRead(file.startsWith("/") ? file : base + file, baseDir);
    }

    private static String outsideError(Optional<Path> baseDir) {
        return "a revision can name only files in the directory of the node's own file"
                + baseDir.map(directory -> ", " + directory).orElse("");
    }

    private static Prefixes content(Path file, Map<Path, StoredList> stored, Map<Path, Prefixes> known) {
        Prefixes loaded = known.get(file);
        StoredList embedded = stored.get(file);
        if (embedded == null) {
            return loaded == null ? PrefixFiles.read(file) : loaded;
        }
        return loaded != null && loaded.checksum() == embedded.checksum() ? loaded : embedded.prefixes();
    }

    /** Whether an untrusted configuration may read this file. Only files inside {@code baseDir} are allowed. */
    public static boolean mayRead(String file, Optional<Path> baseDir) {
        return !file.contains("..")
                && baseDir.filter(directory -> file.startsWith(directory + "/")).isPresent();
    }

    public static Map<String, String> localChanges(Settings local, Settings requested) {
        Map<String, String> errors = new LinkedHashMap<>();
        for (Change change : Changes.between(local, requested)) {
            if (!isShared(change.path().split("\\.", 3)[1])) {
                errors.put(
                        change.path(),
                        "is a per-node setting, not part of a revision: change it in the node's file and run 'weir reload', and leave it out here");
            }
        }
        return errors;
    }

    private static Edn withLocalSettings(Edn.Table document, Settings local) {
        Optional<Edn> given = document.find(SETTINGS).filter(value -> !(value instanceof Edn.Nil));
        if (!(given.orElse(new Edn.Table(List.of(), 0)) instanceof Edn.Table table)) {
            return document;
        }
        String localText = ConfigText.line(
                ShortTree.of(local, key -> !isShared(key) && table.find(key).isEmpty()));
        List<Edn.Entry> settings = new ArrayList<>(table.entries());
        settings.addAll(((Edn.Table) EdnReader.read(localText, Heap.MAX_VALUES)).entries());
        List<Edn.Entry> entries = new ArrayList<>(document.entries());
        document.find(SETTINGS).ifPresent(value -> entries.removeIf(entry -> entry.value() == value));
        entries.add(new Edn.Entry(SETTINGS, new Edn.Table(settings, table.line())));
        return new Edn.Table(entries, document.line());
    }

    public static boolean isSame(Desired a, Desired b) {
        return TextPatch.compact(tree(a)).equals(TextPatch.compact(tree(b)));
    }

    /**
     * Applies a configuration change to {@code text}, keeping its layout. Regenerates the text if patching does not
     * produce the requested configuration.
     */
    public static String patch(String text, Desired before, Desired after, Function<String, Desired> reader) {
        String patched = TextPatch.apply(text, tree(before), tree(after));
        try {
            if (isSame(reader.apply(patched), after)) {
                return patched;
            }
        } catch (ConfigException invalid) {
            // The patched text is invalid, so fall through and regenerate it. The caller validates the result.
        }
        return TextPatch.rewrite(text, tree(after));
    }

    private static Map<String, Object> tree(Desired desired) {
        Map<String, Object> tree = new LinkedHashMap<>();
        tree.put(PROXIES, desired.proxies().stream().map(ShortTree::of).toList());
        tree.put(SETTINGS, ShortTree.of(desired.settings(), SharedText::isShared));
        return tree;
    }

    /**
     * Turns this node's configuration file into a file for a new peer, without host-specific values. It also omits the
     * proxies and the cluster-wide settings, because the peer receives them from the cluster.
     */
    public static String forPeer(String file, Settings settings, Cluster.Seed self, Path keyring) {
        Map<String, Object> before = ShortTree.of(settings, "cluster"::equals);
        Map<String, Object> cluster = new LinkedHashMap<>(ShortTree.map(before.get("cluster")));
        cluster.keySet().removeAll(List.of("node-id", "advertise-address"));
        cluster.put("bind-address", new Keyword("auto"));
        cluster.put("keyring-file", keyring.toString());
        Stream<Cluster.Seed> seeds = Stream.concat(settings.control().cluster().seeds().stream(), Stream.of(self));
        cluster.put("seeds", seeds.distinct().map(Object::toString).toList());
        String text = TextPatch.apply(file, Map.of(SETTINGS, before), Map.of(SETTINGS, Map.of("cluster", cluster)));
        return without(text, true, SharedText::isShared);
    }
}
