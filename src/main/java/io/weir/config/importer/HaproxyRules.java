// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;

/** The rules of one HAProxy section that reject a connection or select its backend or server. */
final class HaproxyRules {

    /** The accept and reject rules by HAProxy phase, such as "connection". In each phase, the first match wins. */
    private final Map<String, RuleList<Boolean>> accessRules = new LinkedHashMap<>();

    private final RuleList<Directive> backends = new RuleList<>();
    private final RuleList<String> servers = new RuleList<>();

    /**
     * The error of each "accept" rule that could not be converted, by HAProxy phase. An error is reported only if a
     * "reject" rule follows in the same phase, because HAProxy accepts by default.
     */
    private final Map<String, Map<Directive, String>> unconvertedAccepts = new LinkedHashMap<>();

    private final HaproxyFile file;
    final HaproxyConditions conditions;
    private Optional<Directive> defaultBackend = Optional.empty();
    OptionalLong inspectDelay = OptionalLong.empty();

    HaproxyRules(Draft draft, HaproxyFile file) {
        this.file = file;
        this.conditions = new HaproxyConditions(draft);
    }

    /** Converts a directive if it is an access or routing rule. Returns false for any other directive. */
    boolean read(Directive line, boolean isHttp) {
        switch (line.keyword()) {
            case "acl" -> {}
            case "default_backend" -> defaultBackend = Optional.of(file.backend(line, line.word(1)));
            case "use_backend" -> {
                Directive backend = file.backend(line, line.word(1));
                backends.add(conditions.parse(line, 2), backend);
            }
            case "use-server" -> {
                servers.add(conditions.parse(line, 2), line.word(1));
                line.differs(
                        Effect.SERVER_DOWN,
                        "while this server is down, its clients are refused and not balanced; give its route a :backup if you want that");
            }
            case "tcp-request" -> tcpRequest(line);
            case "tcp-response" -> {
                if (!line.word(1).equals("inspect-delay") && !line.word(2).equals("accept")) {
                    throw new Unsupported(
                            "Weir does not inspect the responses of servers; keep this service on the old load balancer");
                }
                line.ignore();
            }
            case "http-request" -> httpRequest(line, line.word(1), isHttp);
            default -> {
                if (line.is("block|reqi?(deny|tarpit|allow)|rspi?deny")) {
                    throw new Unsupported(Remarks.NO_HTTP);
                }
                return false;
            }
        }
        return true;
    }

    private void tcpRequest(Directive line) {
        if (line.word(1).equals("inspect-delay")) {
            inspectDelay = OptionalLong.of(HaproxyReader.millis(line, line.word(2)));
            return;
        }
        if (!Patterns.matches(line.word(1), "connection|session|content")) {
            throw line.invalid("tcp-request must be followed by connection, session, content or inspect-delay");
        }
        String action = line.word(2);
        if (Patterns.matches(action, "accept|reject|silent-drop")) {
            addAccessRule(line.word(1), line, 3, !action.equals("accept"));
        } else if (Patterns.matches(action, "track-sc.*|capture|set-var.*|set-log-level|sc-.*")) {
            // Safe to ignore: these actions only store values, and a rule that reads the values gets its own warning.
            line.ignore();
        } else {
            line.reportUnknown();
        }
    }

    private void httpRequest(Directive line, String action, boolean isHttp) {
        if (Patterns.matches(action, "track-sc.*|capture|set-var.*|set-log-level")
                || (!isHttp && !Patterns.matches(action, "deny|reject|tarpit|silent-drop|auth"))) {
            line.ignore();
        } else if (!isHttp) {
            throw new Unsupported(
                    "HAProxy ignores this in mode tcp, though it is meant to block clients; write :allow or :deny, or remove it");
        } else if (Patterns.matches(action, "allow|deny|reject|tarpit|silent-drop")) {
            int condition = Math.max(line.words.indexOf("if"), line.words.indexOf("unless"));
            addAccessRule("http", line, condition < 0 ? line.words.size() : condition, !action.equals("allow"));
        } else {
            throw new Unsupported(Remarks.NO_HTTP);
        }
    }

    private void addAccessRule(String phase, Directive line, int condition, boolean rejects) {
        Map<Directive, String> pending = unconvertedAccepts.computeIfAbsent(phase, _ -> new LinkedHashMap<>());
        if (rejects) {
            pending.forEach(Directive::breaks);
            pending.clear();
        }
        try {
            accessRules.computeIfAbsent(phase, _ -> new RuleList<>()).add(conditions.parse(line, condition), rejects);
        } catch (Unsupported unsupported) {
            if (rejects) {
                throw unsupported;
            }
            pending.put(line, String.valueOf(unsupported.getMessage()));
        }
    }

    /** Call after the last rule. Trailing "accept" rules need no conversion, because HAProxy accepts by default. */
    void finish() {
        unconvertedAccepts.values().forEach(accepts -> accepts.keySet().forEach(Directive::ignore));
    }

    boolean rejects(Connection connection) {
        return accessRules.values().stream()
                .anyMatch(phase -> phase.firstMatch(connection).orElse(false));
    }

    Optional<Directive> backendOf(Connection connection) {
        return backends.firstMatch(connection).or(() -> defaultBackend);
    }

    Optional<String> serverOf(Connection connection) {
        return servers.firstMatch(connection);
    }

    Stream<Directive> backends() {
        return Stream.concat(backends.results().stream(), defaultBackend.stream());
    }
}
