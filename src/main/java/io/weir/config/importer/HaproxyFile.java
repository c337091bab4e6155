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

/** Converts the sections of an HAProxy file: resolves inherited defaults, and turns frontends into proxies. */
final class HaproxyFile {

    private static final String PROCESS_KEYWORDS = """
            (?x) log.* | chroot | pidfile | daemon | user | group | [ug]id | stats | nbproc | nbthread | cpu-.* | thread-group.* | tune\\..* | ssl.*
            | (ca|crt|key)-base | master-worker | mworker-.* | ulimit-n | node | description | debug | quiet | spread-checks | max-spread-checks
            | no(epoll|kqueue|poll|splice|reuseport|getaddrinfo|evports) | maxpipes | maxssl.* | maxcomp.* | maxzlibmem | hard-stop-after | grace
            | external-check | insecure-.* | (pre|un|re)setenv | set-dumpable | lua-.* | server-state-.* | unix-bind | localpeer | h1-.* | h2-.*
            | expose-.* | zero-warning | strict-limits | busy-polling | default-path | httpclient\\..* | profiling\\..* | no | setcap | issuers-chain-path""";

    private final Draft draft;
    /** For each section, the directives inherited from "defaults", followed by the section's own directives. */
    private final Map<Directive, List<Directive>> effective = new LinkedHashMap<>();

    private final Map<String, Directive> backends = new LinkedHashMap<>();
    private final Map<Directive, HaproxySection> parsed = new HashMap<>();

    HaproxyFile(Draft draft) {
        this.draft = draft;
    }

    void read(List<Directive> sections) {
        Map<String, List<Directive>> defaults = new HashMap<>();
        Directive.readEach(sections, section -> {
            switch (section.keyword()) {
                case "global" -> Directive.readEach(section.block, this::readGlobal);
                case "defaults", "frontend", "backend", "listen" -> inherit(section, defaults);
                case "resolvers" -> section.differs(Remarks.RESOLVERS);
                case "peers" ->
                    section.differs(
                            "Weir shares persistence entries in a cluster; create one with 'weir setup --from FILE --peer ADDRESS'");
                case "mailers" -> section.differs(Remarks.NO_MAIL);
                case "program", "log-forward" ->
                    section.breaks("Weir does not do this; run it as a service of its own");
                default -> section.ignore();
            }
        });
        List<Directive> services = new ArrayList<>();
        for (Directive section : effective.keySet()) {
            if (isStatistics(section, true)) {
                skipBuiltInPage(section);
            } else {
                services.add(section);
            }
        }
        for (Directive section : Directive.select(services, "frontend|listen")) {
            section.read(() -> section(section).addService());
        }
        services.stream()
                .filter(section -> !parsed.containsKey(section))
                .forEach(section -> section.differs(Remarks.UNUSED));
    }

    private void readGlobal(Directive directive) {
        if (directive.is("maxconn") && directive.number(1) > Settings.DEFAULT.maxConnections()) {
            int connections = Math.min(directive.number(1), Settings.MAX_CONNECTIONS);
            draft.settings.put("max-connections", String.valueOf(connections));
        } else if (directive.is("max(conn|sess)rate")) {
            directive.breaks("Weir limits the rate per client and per server, not globally; set :rate-limits");
        } else if (directive.is("maxconn") || directive.is(PROCESS_KEYWORDS)) {
            directive.ignore();
        } else {
            directive.reportUnknown();
        }
    }

    /**
     * Prepends the directives that a section inherits from a "defaults" section.
     *
     * @param defaults the "defaults" sections by name. The most recent one is also stored under the empty name
     */
    private void inherit(Directive section, Map<String, List<Directive>> defaults) {
        boolean isDefaults = section.is("defaults");
        int from = section.words.lastIndexOf("from");
        if (from > 0 && !defaults.containsKey(section.word(from + 1))) {
            throw section.invalid("there are no defaults '" + section.word(from + 1) + "' above");
        }
        List<Directive> lines = new ArrayList<>();
        if (from > 0 || !isDefaults) {
            lines.addAll(defaults.getOrDefault(from > 0 ? section.word(from + 1) : "", List.of()));
        }
        lines.addAll(section.block);
        if (isDefaults) {
            defaults.put("", lines);
            defaults.put(section.wordOr(1, ""), lines);
            return;
        }
        String name = section.word(1);
        if (!section.is("frontend") && backends.putIfAbsent(name, section) != null) {
            throw section.invalid("there is another backend '" + name + "' above");
        }
        effective.put(section, lines);
    }

    /**
     * Skips a section that serves only HAProxy's built-in pages. Warns if it has a health page, which an external
     * monitor may need.
     */
    private void skipBuiltInPage(Directive section) {
        if (!section.is("backend")) {
            section.affects(Effect.OWN_PAGE);
        }
        effective.getOrDefault(section, List.of()).stream()
                .filter(HaproxyFile::isHealthPage)
                .findFirst()
                .ifPresentOrElse(
                        line -> line.differs("nothing answers on this port any more; " + Remarks.USE_READY),
                        section::ignore);
    }

    private static boolean isHealthPage(Directive line) {
        return line.is("monitor-uri") || line.words.equals(List.of("mode", "health"));
    }

    /** Whether a directive serves real traffic. HAProxy's built-in pages, such as statistics, do not count. */
    private static boolean servesClients(Directive line, Set<String> statsPaths) {
        int action = line.is("http-request") ? 1 : 0;
        return switch (line.wordOr(action, "")) {
            case "server", "server-template", "dispatch" -> true;
            case "redirect" -> !statsPaths.contains(line.wordOr(action + 2, ""));
            // A rule that only returns a 4xx error is not a service. Statistics sections often have such a rule.
            case "return" ->
                !line.wordOr(2, "").equals("status") || !line.wordOr(3, "").startsWith("4");
            default -> false;
        };
    }

    /** Whether a section only serves HAProxy's own pages: statistics, metrics or a monitor page. */
    private boolean isStatistics(Directive section, boolean followsBackends) {
        List<Directive> lines = effective.getOrDefault(section, List.of());
        Set<String> statsPaths = new HashSet<>(Set.of("/metrics", "/haproxy?stats"));
        lines.stream()
                .filter(line -> line.is("stats") && line.wordOr(1, "").equals("uri"))
                .forEach(line -> statsPaths.add(line.wordOr(2, "")));
        if (section.block.stream().anyMatch(line -> servesClients(line, statsPaths))) {
            return false;
        }
        List<Directive> backendRules = followsBackends ? Directive.select(lines, "(use|default)_backend") : List.of();
        if (backendRules.isEmpty()) {
            return lines.stream()
                    .anyMatch(line ->
                            line.is("stats") || line.words.contains("prometheus-exporter") || isHealthPage(line));
        }
        return backendRules.stream()
                .map(line -> backends.get(line.wordOr(1, "")))
                .distinct()
                .allMatch(backend -> backend != null && isStatistics(backend, false));
    }

    HaproxySection section(Directive section) {
        return parsed.computeIfAbsent(
                section, _ -> new HaproxySection(draft, section, effective.getOrDefault(section, List.of()), this));
    }

    Directive backend(Directive rule, String name) {
        if (name.contains("%[")) {
            throw new Unsupported("the backend's name is computed; write a use_backend for each backend");
        }
        Directive backend = backends.get(name);
        if (backend == null) {
            throw rule.invalid("there is no backend '" + name + "'");
        }
        return backend;
    }
}
