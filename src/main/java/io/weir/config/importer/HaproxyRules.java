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
    private final Map<String, RuleList<Boolean>> refusals = new LinkedHashMap<>();

    private final RuleList<Directive> backends = new RuleList<>();
    private final RuleList<String> servers = new RuleList<>();

    /**
     * The "accept" rules that could not be imported, with their errors, by HAProxy phase. HAProxy accepts by default,
     * so losing such a rule is usually harmless. Its error is reported only if a "reject" follows in the same phase.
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
    boolean take(Directive line, boolean isHttp) {
        switch (line.keyword()) {
            case "acl" -> {}
            case "default_backend" -> defaultBackend = Optional.of(file.declared(line, line.word(1)));
            case "use_backend" -> {
                Directive backend = file.declared(line, line.word(1));
                backends.add(conditions.of(line, 2), backend);
            }
            case "use-server" -> {
                servers.add(conditions.of(line, 2), line.word(1));
                line.differs(
                        Effect.SERVER_DOWN,
                        "while this server is down, its clients are refused and not balanced; give its route a :backup if you want that");
            }
            case "tcp-request" -> tcpRequest(line);
            case "tcp-response" -> {
                if (!line.word(1).equals("inspect-delay") && !line.word(2).equals("accept")) {
                    throw new Unsupported(
                            "Weir does not inspect the responses of servers; leave this service where it is");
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
            throw line.refusal("tcp-request is followed by connection, session, content or inspect-delay");
        }
        String action = line.word(2);
        if (Patterns.matches(action, "accept|reject|silent-drop")) {
            access(line.word(1), line, 3, !action.equals("accept"));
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
                    "HAProxy ignores this in mode tcp, though it is meant to keep clients out; write :allow or :deny, or remove it");
        } else if (Patterns.matches(action, "allow|deny|reject|tarpit|silent-drop")) {
            int condition = Math.max(line.words.indexOf("if"), line.words.indexOf("unless"));
            access("http", line, condition < 0 ? line.words.size() : condition, !action.equals("allow"));
        } else {
            throw new Unsupported(Remarks.NO_HTTP);
        }
    }

    private void access(String phase, Directive line, int condition, boolean refuses) {
        Map<Directive, String> before = unconvertedAccepts.computeIfAbsent(phase, _ -> new LinkedHashMap<>());
        if (refuses) {
            before.forEach(Directive::breaks);
            before.clear();
        }
        try {
            refusals.computeIfAbsent(phase, _ -> new RuleList<>()).add(conditions.of(line, condition), refuses);
        } catch (Unsupported unsupported) {
            if (refuses) {
                throw unsupported;
            }
            before.put(line, String.valueOf(unsupported.getMessage()));
        }
    }

    /** Call after the last rule. Trailing "accept" rules need no conversion, because HAProxy accepts by default. */
    void finish() {
        unconvertedAccepts.values().forEach(accepts -> accepts.keySet().forEach(Directive::ignore));
    }

    boolean refuses(Connection connection) {
        return refusals.values().stream()
                .anyMatch(phase -> phase.first(connection).orElse(false));
    }

    Optional<Directive> backendOf(Connection connection) {
        return backends.first(connection).or(() -> defaultBackend);
    }

    Optional<String> serverOf(Connection connection) {
        return servers.first(connection);
    }

    Stream<Directive> backends() {
        return Stream.concat(backends.results().stream(), defaultBackend.stream());
    }
}
