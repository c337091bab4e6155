package io.weir.config;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.EdnReader;
import io.weir.config.edn.Lines;
import io.weir.config.edn.SyntaxHints;
import io.weir.config.keys.ListenKeys;
import io.weir.config.keys.PrefixFiles;
import io.weir.config.keys.ProxyKeys;
import io.weir.config.keys.SettingsKeys;
import io.weir.config.lint.Contradictions;
import io.weir.config.lint.IneffectiveSettings;
import io.weir.config.lint.SecurityWarnings;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Value;
import io.weir.linux.files.FileAccess;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Group;
import io.weir.model.Heap;
import io.weir.model.HeapNeed;
import io.weir.model.Proxy;
import io.weir.model.SavedText;
import io.weir.model.Settings;
import io.weir.model.SourceRoute;
import io.weir.model.TargetSource;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/** A parsed, valid configuration, together with the line number of each value. */
public final class ConfigFile {

    /** The maximum file size. A file with 10,000 proxies, each with ten targets, is about half as large. */
    public static final int MAX_BYTES = 8 << 20;

    private static final String ROOT_HINT = "a configuration is a map {:proxies [{…}] :settings {…}}";
    static final String PROXIES_HINT = "write a vector of proxies";

    private final String name;
    private final Desired desired;
    private final Lines lines;

    private final Optional<Path> path;

    private ConfigFile(String name, Desired desired, Lines lines, Optional<Path> path) {
        this.name = name;
        this.desired = desired;
        this.lines = lines;
        this.path = path;
    }

    /** Parses a configuration file. Throws {@link ConfigException} if the file is unreadable or invalid. */
    public static Desired load(Path file) {
        return read(file).desired();
    }

    /**
     * Loads a configuration that a running node has saved. Such a file lists every default value and can be very large,
     * so this method raises the size limits. The address files named in :allow and :deny are not read.
     */
    public static Desired loadWritten(Path file) {
        String text = text(file, (int) Math.min(Heap.LIMIT / 8, 1 << 30));
        return PrefixFiles.withoutReading(
                        () -> read(document(text, file.toString(), Integer.MAX_VALUE), file.toString()))
                .desired();
    }

    /** Parses a configuration. Throws a {@link ConfigException} that lists all errors if the text is invalid. */
    public static Desired parse(String text, String fileName) {
        return read(text, fileName).desired();
    }

    /** Parses a configuration file, and keeps the line numbers for later error messages. */
    public static ConfigFile read(Path file) {
        ConfigFile read = read(text(file), file.toString());
        return new ConfigFile(read.name, read.desired, read.lines, Optional.of(file));
    }

    /** Reads a text file, and detects its encoding. Throws {@link ConfigException} if the file is unreadable. */
    public static String text(Path file) {
        return text(file, MAX_BYTES);
    }

    /** Reads a saved configuration revision. The size limit is doubled, because a revision embeds its access lists. */
    public static String revisionText(Path file) {
        return text(file, 2 * MAX_BYTES);
    }

    private static String text(Path file, int maxBytes) {
        try (InputStream stream = Files.newInputStream(file)) {
            byte[] bytes = stream.readNBytes(maxBytes + 1);
            if (bytes.length > maxBytes) {
                throw failure(file, 0, "is larger than " + (maxBytes >> 20) + " MiB");
            }
            return SavedText.decode(bytes);
        } catch (SavedText.NoTextException noText) {
            throw failure(file, noText.line(), String.valueOf(noText.getMessage()));
        } catch (NoSuchFileException missing) {
            throw failure(file, 0, "there is no such file");
        } catch (AccessDeniedException denied) {
            throw failure(file, 0, "may not be read by this user");
        } catch (IOException e) {
            throw failure(file, 0, Files.isDirectory(file) ? "is a directory" : "cannot be read: " + e.getMessage());
        }
    }

    private static ConfigException failure(Path file, int line, String message) {
        return ConfigException.of(file.toString(), new ConfigFinding("", line, message));
    }

    /** Returns the path of the configuration file; empty if the text was not read from a file. */
    public Optional<Path> path() {
        return path;
    }

    /** Parses a configuration, and keeps the line numbers for later error messages. */
    public static ConfigFile read(String text, String fileName) {
        Edn document = document(text, fileName, Heap.MAX_VALUES);
        try {
            return read(document, fileName);
        } catch (ConfigException invalid) {
            // If the real mistake is JSON syntax or a missing quote, report that instead.
            throw SyntaxHints.otherFormat(text)
                    .or(() -> SyntaxHints.missingQuotes(document).findFirst())
                    .map(error -> ConfigException.of(fileName, error))
                    .orElse(invalid);
        }
    }

    static Edn document(String text, String fileName, int maxValues) {
        try {
            return EdnReader.read(text, maxValues);
        } catch (EdnReader.SyntaxException invalid) {
            ConfigFinding error = new ConfigFinding("", invalid.line(), String.valueOf(invalid.getMessage()));
            throw ConfigException.of(fileName, SyntaxHints.otherFormat(text).orElse(error));
        }
    }

    static ConfigFile read(Edn document, String fileName) {
        Lines lines = new Lines(document);
        ConfigFindings findings = new ConfigFindings(lines);
        Optional<Keys<Desired>> root = Keys.open(new Value(document, "", findings), ROOT_HINT, Optional.empty());
        Optional<Desired> desired = root.map(keys -> decode(keys, lines, findings));
        ConfigException.throwIfAny(fileName, findings.errors());
        return new ConfigFile(fileName, desired.orElseThrow(), lines, Optional.empty());
    }

    /** Parses all sections. An invalid section is omitted or gets its default, so that later errors are found too. */
    private static Desired decode(Keys<Desired> keys, Lines lines, ConfigFindings findings) {
        Settings settings = keys.read("settings", SettingsKeys.STRUCTURE).orElse(Settings.DEFAULT);
        if (!settings.revisions() && !keys.has("proxies")) {
            keys.refuse("proxies", "is missing; " + PROXIES_HINT);
        }
        List<Value> items =
                keys.read("proxies", value -> value.items(PROXIES_HINT)).orElse(List.of());
        Kind<Proxy> reader = ProxyKeys.parser(settings);
        SortedMap<Integer, Proxy> proxies = new TreeMap<>();
        for (int i = 0; i < items.size(); i++) {
            int index = i;
            reader.read(items.get(i)).ifPresent(proxy -> proxies.put(index, proxy));
        }
        keys.close();
        long listeners = proxies.values().stream()
                .mapToLong(proxy -> proxy.listen().listeners())
                .sum();
        if (listeners > ListenKeys.MAX_LISTENERS) {
            keys.refuse("proxies", ListenKeys.limitError(listeners));
        } else {
            Contradictions.find(proxies, settings, lines, findings);
        }
        return new Desired(List.copyOf(proxies.values()), settings);
    }

    public Desired desired() {
        return desired;
    }

    /**
     * Creates an exception for errors that a running node has found, adding their line numbers.
     *
     * @param messages at least one error message, keyed by its path in the configuration
     */
    public ConfigException wrong(Map<String, String> messages) {
        ConfigFindings findings = new ConfigFindings(lines);
        messages.forEach(findings::add);
        return new ConfigException(findings.errors(), name);
    }

    /** Warnings about ineffective, suspicious or insecure settings, one line each. */
    public List<String> warnings() {
        List<ConfigFinding> warnings = new ArrayList<>(IneffectiveSettings.find(desired, hosts(), lines));
        warnings.addAll(SecurityWarnings.find(desired, path, FileAccess::of, lines));
        warnings.addAll(unusableTargetFiles());
        return warnings.stream().map(warning -> warning.render(name)).toList();
    }

    /**
     * Warns about target files that cannot be used. Skips the check if the configuration did not come from a local
     * file, because an untrusted configuration must not make Weir read files.
     */
    private List<ConfigFinding> unusableTargetFiles() {
        if (path.isEmpty()) {
            return List.of();
        }
        Map<String, String> problems = new TreeMap<>();
        targetFiles().forEach((key, location) -> {
            try {
                TargetFile.read(TargetFile.path(location, path), Set.of());
            } catch (TargetFile.InvalidFileException invalid) {
                problems.put(key, String.valueOf(invalid.getMessage()));
            }
        });
        if (desired.settings().revisions()) {
            problems.putAll(SharedText.forbiddenFiles(
                    this, path.map(file -> file.toAbsolutePath().normalize().getParent())));
        }
        return problems.entrySet().stream()
                .map(problem -> new ConfigFinding(problem.getKey(), lines.of(problem.getKey()), problem.getValue()))
                .toList();
    }

    /** Finds the files that list targets. Returns a map from each file's configuration key to its file name. */
    Map<String, String> targetFiles() {
        Map<String, String> files = new TreeMap<>();
        if (desired.proxies().stream().anyMatch(TargetSource::isUsedBy)) {
            hosts().forEach((key, host) -> TargetSource.parse(host)
                    .filter(source -> source.kind() == TargetSource.Kind.FILE)
                    .ifPresent(source -> files.put(key, source.location())));
        }
        return files;
    }

    /** Informational notes that need no action, one line each. */
    public List<String> notes() {
        List<String> notes = new ArrayList<>();
        SecurityWarnings.note(desired).ifPresent(notes::add);
        if (desired.settings().revisions() && !desired.proxies().isEmpty()) {
            notes.add(
                    "with :revisions true, this file's proxies and common settings are only the first revision: 'weir apply' and 'weir edit' change them");
        }
        IneffectiveSettings.quicNotes(desired).forEach(notes::add);
        IneffectiveSettings.weightNotes(desired).forEach(notes::add);
        return List.copyOf(notes);
    }

    /** Returns every target's host name, SRV name or file name. The map's keys are paths within the configuration. */
    public Map<String, String> hosts() {
        Map<String, String> hosts = new TreeMap<>();
        for (int i = 0; i < desired.proxies().size(); i++) {
            Proxy proxy = desired.proxies().get(i);
            if (proxy.hosts().findAny().isEmpty()) {
                continue;
            }
            String path = "proxies[" + i + "]";
            lines.forEachGroup(path, proxy, (key, group) -> addHosts(key, group, hosts));
            for (int j = 0; j < proxy.sourceRoutes().size(); j++) {
                if (proxy.sourceRoutes().get(j).source() instanceof SourceRoute.Source.Host host) {
                    hosts.put(path + ".source-routes[" + j + "].source", host.name());
                }
            }
        }
        return hosts;
    }

    private static void addHosts(String path, Group group, Map<String, String> hosts) {
        for (int i = 0; i < group.targets().size(); i++) {
            if (group.targets().get(i).destination() instanceof Destination.Named named) {
                String key = TargetSource.of(named)
                        .map(source -> source.kind().key())
                        .orElse("host");
                hosts.put(path + "[" + i + "]." + key, named.host());
            }
        }
    }

    /**
     * Returns the configuration after checking that a node can run it.
     *
     * @throws ConfigException if a setting is unsafe, or exceeds the capacity of the data path or the heap
     */
    public Desired runnable() {
        List<ConfigFinding> errors = new ArrayList<>(RunConditions.violations(desired, lines));
        HeapNeed.shortage(desired, 0, Heap.LIMIT).ifPresent(message -> errors.add(new ConfigFinding("", 0, message)));
        ConfigException.throwIfAny(name, errors);
        return desired;
    }
}
