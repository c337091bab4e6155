// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Converts the sections of an HAProxy file: resolves inherited defaults, and turns frontends into proxies. */
final class HaproxyFile {

    private static final Pattern PROCESS_KEYWORDS = Pattern.compile("""
            (?x) log.* | chroot | pidfile | daemon | user | group | [ug]id | stats | nbproc | nbthread | cpu-.* | thread-group.* | tune\\..* | ssl.*
            | (ca|crt|key)-base | master-worker | mworker-.* | ulimit-n | node | description | debug | quiet | spread-checks | max-spread-checks
            | no(epoll|kqueue|poll|splice|reuseport|getaddrinfo|evports) | maxpipes | maxssl.* | maxcomp.* | maxzlibmem | hard-stop-after | grace
            | external-check | insecure-.* | (pre|un|re)setenv | set-dumpable | lua-.* | server-state-.* | unix-bind | localpeer | h1-.* | h2-.*
            | expose-.* | zero-warning | strict-limits | busy-polling | default-path | httpclient\\..* | profiling\\..* | no | setcap | issuers-chain-path""");

    private final Draft draft;
    private final Remarks remarks;
    private final List<Directive> sections;
    /** For each section, the directives inherited from "defaults", followed by the section's own directives. */
    private final Map<Directive, List<Directive>> effective = new HashMap<>();

    private final Map<String, Directive> backends = new LinkedHashMap<>();
    private final Map<Directive, HaproxySection> read = new HashMap<>();

    HaproxyFile(Draft draft, List<Directive> sections) {
        this.draft = draft;
        this.remarks = draft.remarks;
        this.sections = sections;
    }

    void read() {
        Map<String, List<Directive>> defaults = new HashMap<>();
        remarks.each(sections, section -> {
            switch (section.keyword()) {
                case "global" -> remarks.each(section.block, this::global);
                case "defaults", "frontend", "backend", "listen" -> inherit(section, defaults);
                case "resolvers" -> remarks.differs(section, Remarks.RESOLVERS);
                case "peers" ->
                    remarks.differs(
                            section,
                            "Weir shares persistence entries in a cluster; create one with 'weir setup --from FILE --peer ADDRESS'");
                case "mailers" -> remarks.differs(section, Remarks.NO_MAIL);
                case "program", "log-forward" ->
                    remarks.breaks(section, "Weir does not do this; run it as a service of its own");
                default -> remarks.meaningless(section);
            }
        });
        List<Directive> proxies =
                sections.stream().filter(effective::containsKey).toList();
        Map<Boolean, List<Directive>> pages =
                proxies.stream().collect(Collectors.partitioningBy(section -> isStatistics(section, 0)));
        pages.getOrDefault(true, List.of()).forEach(this::ownPage);
        List<Directive> services = pages.getOrDefault(false, List.of());
        remarks.each(
                services.stream()
                        .filter(section -> !section.keyword().equals("backend"))
                        .toList(),
                section -> section(section).addService());
        services.stream()
                .filter(section -> !read.containsKey(section))
                .forEach(section -> remarks.differs(section, Remarks.UNUSED));
    }

    private void global(Directive directive) {
        if (directive.keyword().equals("maxconn")) {
            if (directive.number(1) > Settings.DEFAULT.maxConnections()) {
                draft.settings.put(
                        "max-connections", String.valueOf(Math.min(directive.number(1), Settings.MAX_CONNECTIONS)));
            } else {
                remarks.meaningless(directive);
            }
        } else if (Patterns.matches(directive.keyword(), "max(conn|sess)rate")) {
            remarks.breaks(directive, "Weir limits the rate per client and per server, not globally; set :rate-limits");
        } else if (PROCESS_KEYWORDS.matcher(directive.keyword()).matches()) {
            remarks.meaningless(directive);
        } else {
            remarks.unknown(directive);
        }
    }

    /**
     * Prepends the inherited directives to a section. {@code defaults} maps the name of each "defaults" section to its
     * directives. The key "" maps to the directives of the most recent "defaults" section.
     */
    private void inherit(Directive section, Map<String, List<Directive>> defaults) {
        boolean isDefaults = section.keyword().equals("defaults");
        int from = section.words.lastIndexOf("from");
        if (from > 0 && !defaults.containsKey(section.word(from + 1))) {
            throw section.refusal("there are no defaults '" + section.word(from + 1) + "' above");
        }
        List<Directive> all = new ArrayList<>(
                from > 0 || !isDefaults
                        ? defaults.getOrDefault(from > 0 ? section.word(from + 1) : "", List.of())
                        : List.of());
        all.addAll(section.block);
        if (isDefaults) {
            defaults.put("", all);
            defaults.put(section.wordOr(1, ""), all);
            return;
        }
        String name = section.word(1);
        if (!section.keyword().equals("frontend") && backends.putIfAbsent(name, section) != null) {
            throw section.refusal("there is another backend '" + name + "' above");
        }
        effective.put(section, all);
    }

    /**
     * Reports a section that serves only HAProxy's built-in pages, such as statistics. If the section has a health page
     * ({@code monitor-uri} or {@code mode health}), adds a warning, because upstream devices may poll that page.
     */
    private void ownPage(Directive section) {
        if (!section.keyword().equals("backend")) {
            remarks.affects(section, Effect.OWN_PAGE);
        }
        effective.getOrDefault(section, List.of()).stream()
                .filter(line -> line.keyword().equals("monitor-uri") || line.words.equals(List.of("mode", "health")))
                .findFirst()
                .ifPresentOrElse(
                        line -> remarks.differs(line, "nothing answers on this port any more; " + Remarks.USE_READY),
                        () -> remarks.meaningless(section));
    }

    /** Whether a directive serves real traffic. HAProxy's built-in pages, such as statistics, do not count. */
    private static boolean servesClients(Directive line, Set<String> ownPaths) {
        int action = line.keyword().equals("http-request") ? 1 : 0;
        return switch (line.wordOr(action, "")) {
            case "server", "server-template", "dispatch" -> true;
            case "redirect" -> !ownPaths.contains(line.wordOr(action + 2, ""));
            // A "return" with a 4xx status is not real traffic. Statistics sections use it to reject unknown paths.
            case "return" ->
                !line.wordOr(2, "").equals("status") || !line.wordOr(3, "").startsWith("4");
            default -> false;
        };
    }

    /** Whether a section only serves HAProxy's own pages: statistics, metrics or a monitor page. */
    private boolean isStatistics(Directive section, int depth) {
        List<Directive> all = effective.getOrDefault(section, List.of());
        Set<String> ownPaths = new HashSet<>(Set.of("/metrics", "/haproxy?stats"));
        all.stream()
                .filter(line ->
                        line.keyword().equals("stats") && line.wordOr(1, "").equals("uri"))
                .forEach(line -> ownPaths.add(line.wordOr(2, "")));
        if (section.block.stream().anyMatch(line -> servesClients(line, ownPaths))) {
            return false;
        }
        List<Directive> onward = all.stream()
                .filter(line -> depth == 0 && Patterns.matches(line.keyword(), "(use|default)_backend"))
                .toList();
        return onward.isEmpty()
                ? all.stream()
                        .anyMatch(line -> Patterns.matches(line.keyword(), "stats|monitor-uri")
                                || line.words.contains("prometheus-exporter")
                                || line.words.equals(List.of("mode", "health")))
                : onward.stream()
                        .map(line -> backends.get(line.wordOr(1, "")))
                        .distinct()
                        .allMatch(backend -> backend != null && isStatistics(backend, 1));
    }

    /**
     * Converts a section. A "listen" section can name itself as its backend, so the result is cached before it is
     * filled in. This prevents endless recursion.
     */
    HaproxySection section(Directive section) {
        HaproxySection known = read.get(section);
        if (known == null) {
            known = new HaproxySection(draft, section, this);
            read.put(section, known);
            known.read(effective.getOrDefault(section, List.of()));
        }
        return known;
    }

    Directive declared(Directive naming, String name) {
        if (name.contains("%[")) {
            throw new Unsupported("the backend's name is computed; write a use_backend for each backend");
        }
        Directive backend = backends.get(name);
        if (backend == null) {
            throw naming.refusal("there is no backend '" + name + "'");
        }
        return backend;
    }
}
