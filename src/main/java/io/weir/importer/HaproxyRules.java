// SPDX-License-Identifier: Apache-2.0
package io.weir.importer;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The rules of one section of HAProxy that refuse a connection or choose its backend or server. */
final class HaproxyRules {

    private record Rule<T>(Predicate<Connection> condition, T result) {}

    /** HAProxy runs these lists one after the other, and an accept ends only its own. */
    private final Map<String, List<Rule<Boolean>>> refusals = new LinkedHashMap<>();

    private final List<Rule<Directive>> backends = new ArrayList<>();
    private final List<Rule<String>> servers = new ArrayList<>();

    /** By list, the accepts whose conditions Weir cannot decide. They matter only if a refusal follows. */
    private final Map<String, Map<Directive, String>> undecided = new LinkedHashMap<>();

    private final Remarks remarks;
    private final HaproxyFile file;
    private final HaproxyConditions conditions;
    private Optional<Directive> defaultBackend = Optional.empty();
    private OptionalLong inspectDelay = OptionalLong.empty();

    HaproxyRules(Draft draft, HaproxyFile file) {
        this.remarks = draft.remarks;
        this.file = file;
        this.conditions = new HaproxyConditions(draft);
    }

    void declareAcls(List<Directive> lines) {
        remarks.each(lines.stream().filter(line -> line.keyword().equals("acl")).toList(), conditions::declare);
    }

    /** Returns whether the directive is a rule. */
    boolean take(Directive line, boolean isHttp) {
        switch (line.keyword()) {
            case "acl" -> {}
            case "default_backend" -> defaultBackend = Optional.of(file.declared(line, line.word(1)));
            case "use_backend" -> {
                Directive backend = file.declared(line, line.word(1));
                backends.add(new Rule<>(conditions.of(line, 2), backend));
            }
            case "use-server" -> {
                servers.add(new Rule<>(conditions.of(line, 2), line.word(1)));
                remarks.differs(
                        line,
                        "while this server is down, its clients are refused and not balanced; give its route a :backup if you want that");
            }
            case "tcp-request" -> ofTcp(line);
            case "tcp-response" -> {
                if (!line.word(1).equals("inspect-delay") && !line.word(2).equals("accept")) {
                    throw new Unsupported("Weir does not read what servers answer; leave this service where it is");
                }
                remarks.meaningless(line);
            }
            case "http-request" -> ofHttp(line, line.word(1), isHttp);
            case "block",
                    "reqdeny",
                    "reqideny",
                    "reqtarpit",
                    "reqitarpit",
                    "reqallow",
                    "reqiallow",
                    "rspdeny",
                    "rspideny" -> throw new Unsupported(Remarks.NO_HTTP);
            default -> {
                return false;
            }
        }
        return true;
    }

    private void ofTcp(Directive line) {
        if (line.word(1).equals("inspect-delay")) {
            inspectDelay = OptionalLong.of(HaproxyReader.millis(line, line.word(2)));
            return;
        }
        if (!line.word(1).matches("connection|session|content")) {
            throw line.refusal("tcp-request is followed by connection, session, content or inspect-delay");
        }
        String action = line.word(2);
        if (action.matches("accept|reject|silent-drop")) {
            access(line.word(1), line, 3, !action.equals("accept"));
        } else if (action.matches("track-sc.*|capture|set-var.*|set-log-level|sc-.*")) {
            remarks.meaningless(line); // A rule that asks for what these store is named itself.
        } else {
            remarks.unknown(line);
        }
    }

    private void ofHttp(Directive line, String action, boolean isHttp) {
        if (action.matches("track-sc.*|capture|set-var.*|set-log-level")
                || (!isHttp && !action.matches("deny|reject|tarpit|silent-drop|auth"))) {
            remarks.meaningless(line);
        } else if (!isHttp) {
            throw new Unsupported(
                    "HAProxy ignores this in mode tcp, though it is meant to keep clients out; write :allow or :deny, or remove it");
        } else if (action.matches("allow|deny|reject|tarpit|silent-drop")) {
            int condition = Math.max(line.words.indexOf("if"), line.words.indexOf("unless"));
            access("http", line, condition < 0 ? line.words.size() : condition, !action.equals("allow"));
        } else {
            throw new Unsupported(Remarks.NO_HTTP);
        }
    }

    private void access(String list, Directive line, int condition, boolean refuses) {
        Map<Directive, String> before = undecided.computeIfAbsent(list, _ -> new LinkedHashMap<>());
        if (refuses) {
            before.forEach(remarks::breaks);
            before.clear();
        }
        try {
            Rule<Boolean> rule = new Rule<>(conditions.of(line, condition), refuses);
            refusals.computeIfAbsent(list, _ -> new ArrayList<>()).add(rule);
        } catch (Unsupported unsupported) {
            if (refuses) {
                throw unsupported;
            }
            before.put(line, String.valueOf(unsupported.getMessage()));
        }
    }

    /** Called after the last directive. */
    void finish() {
        undecided.values().forEach(accepts -> accepts.keySet().forEach(remarks::meaningless));
    }

    private static <T> Optional<T> first(List<Rule<T>> rules, Connection connection) {
        for (Rule<T> rule : rules) {
            if (rule.condition().test(connection)) {
                return Optional.of(rule.result());
            }
        }
        return Optional.empty();
    }

    boolean refuses(Connection connection) {
        return refusals.values().stream()
                .anyMatch(list -> first(list, connection).orElse(false));
    }

    Optional<Directive> backendOf(Connection connection) {
        return first(backends, connection).or(() -> defaultBackend);
    }

    Optional<String> serverOf(Connection connection) {
        return first(servers, connection);
    }

    Stream<Directive> backends() {
        return Stream.concat(backends.stream().map(Rule::result), defaultBackend.stream());
    }

    MatchKeys matchKeys() {
        return conditions.matchKeys;
    }

    OptionalLong inspectDelay() {
        return inspectDelay;
    }
}
