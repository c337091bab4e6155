// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;

/** Generates Weir's configuration file from an import. The importer's warnings and errors become comments in it. */
final class ImportedText {

    private static final int WIDTH = 116;

    private record Proxy(Directive origin, String text) {}

    private final Draft draft;
    private final Path source;
    private final List<Proxy> proxies = new ArrayList<>();

    /** The generated proxy for each imported directive. Warnings about a directive are printed above its proxy. */
    private final Map<Directive, Proxy> owners = new HashMap<>();

    private final Set<Proxy> disabled = new HashSet<>();

    /** Maps a line number in the generated file to the proxy that starts on that line. */
    private final NavigableMap<Integer, Proxy> lines = new TreeMap<>();

    private int lastLineOfProxies;

    ImportedText(Draft draft, Path source) {
        this.draft = draft;
        this.source = source;
        for (Draft.Service service : draft.services) {
            Proxy proxy = new Proxy(service.origin(), new ProxyText(service).text());
            proxies.add(proxy);
            assign(service.origin(), proxy);
            service.routing().pools().forEach(pool -> assign(pool.origin, proxy));
        }
    }

    private void assign(Directive directive, Proxy proxy) {
        if (owners.putIfAbsent(directive, proxy) == null) {
            directive.block.forEach(inner -> assign(inner, proxy));
        }
    }

    /** Comments out the proxies that {@link Import.Host#check} refuses, so that the rest of the file can be used. */
    void disableInvalid(Function<String, Map<Integer, String>> check) {
        boolean hasChanged = true;
        while (hasChanged) {
            hasChanged = false;
            for (Map.Entry<Integer, String> error : check.apply(text(Map.of())).entrySet()) {
                Map.Entry<Integer, Proxy> proxy = lines.floorEntry(error.getKey());
                if (proxy == null || error.getKey() > lastLineOfProxies) {
                    draft.remarks.dummy(new Line(source, 1), "the whole file").breaks(error.getValue());
                } else {
                    Directive origin = proxy.getValue().origin();
                    origin.breaks("it is left out, because Weir would refuse it: " + error.getValue());
                    hasChanged |= disabled.add(proxy.getValue());
                }
            }
        }
    }

    String text(Map<String, String> extraSettings) {
        List<Remarks.Remark> general = new ArrayList<>();
        Map<Proxy, List<Remarks.Remark>> remarks = new HashMap<>();
        for (List<Remarks.Remark> group : Remarks.grouped(draft.remarks.all())) {
            // A warning that applies to several proxies goes at the top of the file. Other remarks go next to their
            // proxy.
            Proxy firstOwner = owners.get(group.getFirst().origin());
            boolean isGeneral = group.getFirst().severity() == Remarks.Severity.DIFFERS
                    && group.stream().anyMatch(remark -> !Objects.equals(owners.get(remark.origin()), firstOwner));
            for (Remarks.Remark remark : group) {
                Proxy owner = owners.get(remark.origin());
                (isGeneral || owner == null ? general : remarks.computeIfAbsent(owner, _ -> new ArrayList<>()))
                        .add(remark);
            }
        }
        List<String> text = new ArrayList<>();
        text.add(";; Written by `weir import` from " + Forms.printable(source.toString()) + ".");
        text.add(";; Traffic to these listeners bypasses this host's firewall: restrict clients with :allow or :deny.");
        text.addAll(comments(general, ""));
        text.add("{:proxies");
        int first = text.size();
        lines.clear();
        for (Proxy proxy : proxies) {
            if (text.size() > first) {
                text.add("");
            }
            text.addAll(comments(remarks.getOrDefault(proxy, List.of()), "  "));
            lines.put(text.size() + 1, proxy);
            ("  " + proxy.text())
                    .lines()
                    .filter(line -> !line.isBlank())
                    .forEach(line -> text.add(disabled.contains(proxy) ? "  ;; " + line.substring(2) : line));
        }
        if (text.size() == first) {
            text.add("  ");
        }
        text.set(first, " [" + text.get(first).substring(2));
        lastLineOfProxies = text.size();
        boolean endsInComment = !proxies.isEmpty() && disabled.contains(proxies.getLast());
        return String.join("\n", text) + (endsInComment ? "\n  ]" : "]") + settings(extraSettings) + "}\n";
    }

    private String settings(Map<String, String> extraSettings) {
        Map<String, String> settings = new LinkedHashMap<>(draft.settings);
        if (!draft.commands.isEmpty()) {
            String commands = Forms.map(
                    draft.commands,
                    "\n             ",
                    (words, name) -> Forms.string(name) + " " + Forms.strings(words));
            settings.put("commands", commands);
        }
        settings.putAll(extraSettings);
        String map = Forms.map(settings, "\n  ", (key, value) -> ":" + key + " " + value);
        return settings.isEmpty() ? "" : "\n\n :settings\n " + map;
    }

    private List<String> comments(List<Remarks.Remark> remarks, String indent) {
        List<String> comments = new ArrayList<>();
        for (List<Remarks.Remark> group : Remarks.grouped(remarks)) {
            Remarks.Remark first = group.getFirst();
            Path file = first.line().file();
            String numbers = String.join(", ", Remarks.lineNumbers(group));
            String severity = first.severity() == Remarks.Severity.BREAKS ? "BREAKS" : "Differs";
            String location = (file.equals(source) ? "" : file + " ") + (numbers.contains(",") ? "lines " : "line ");
            wrap(severity + ", " + location + numbers + ": " + first.message(), indent, comments);
        }
        return comments;
    }

    private static void wrap(String text, String indent, List<String> lines) {
        StringBuilder line = new StringBuilder(indent + ";;");
        for (String word : Forms.printable(text).split(" ", -1)) {
            if (line.length() + word.length() > WIDTH) {
                lines.add(line.toString());
                line = new StringBuilder(indent + ";;  ");
            }
            // Truncate long words, because the EDN reader limits their length even in a comment.
            line.append(' ').append(word, 0, Math.min(word.length(), 1000));
        }
        lines.add(line.toString());
    }
}
