// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.model.Cidr;
import io.weir.model.PortRange;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Converts HAProxy's ACLs and conditions that test the client address, the listener or the TLS server name. */
final class HaproxyConditions {

    private static final String SERVER_NAME = "req[._]ssl_sni(,lower)?";
    private static final String HAS_HELLO = "req[._]ssl_hello_type (eq )?1|req[._]ssl_ver gt 0";

    final MatchKeys matchKeys = new MatchKeys();

    private final Draft draft;
    /** The ACL lines by name. An ACL is parsed only when a rule uses it, so that unused ACLs cause no warnings. */
    private final Map<String, List<Directive>> acls = new HashMap<>();

    private final Map<String, Condition> parsed = new HashMap<>();

    HaproxyConditions(Draft draft) {
        this.draft = draft;
    }

    /** Registers an ACL line. A rule may use an ACL that is defined below it, so register all ACLs first. */
    void declare(Directive acl) {
        acl.word(2); // throws if the ACL has no test
        acls.computeIfAbsent(acl.word(1), _ -> new ArrayList<>()).add(acl);
    }

    /** Parses the "if" or "unless" condition at word {@code start}. A rule without a condition always matches. */
    Condition parse(Directive rule, int start) {
        if (start >= rule.words.size()) {
            return Condition.of(_ -> true);
        }
        if (!Patterns.matches(rule.word(start), "if|unless")) {
            throw rule.invalid("'if' or 'unless' is expected in place of '" + rule.word(start) + "'");
        }
        rule.word(start + 1); // throws if the condition is missing
        List<List<Condition>> alternatives = new ArrayList<>(List.of(new ArrayList<>()));
        boolean isNegated = false;
        for (int i = start + 1; i < rule.words.size(); i++) {
            String word = Patterns.remove(rule.word(i), "^!+");
            isNegated ^= (rule.word(i).length() - word.length()) % 2 == 1;
            if (word.equals("||") || word.equalsIgnoreCase("or")) {
                alternatives.add(new ArrayList<>());
            } else if (!word.isEmpty()) {
                int length = word.equals("{") ? rule.from(i).indexOf("}") : 0;
                if (length < 0 || length == 1) {
                    throw rule.invalid("'{' must be followed by a condition and '}'; put spaces around both braces");
                }
                Condition term = length == 0 ? named(rule, word) : test(rule, rule.words.subList(i + 1, i + length));
                alternatives.getLast().add(isNegated ? term.negate() : term);
                isNegated = false;
                i += length;
            }
        }
        Condition condition =
                Condition.any(alternatives.stream().map(Condition::all).toList());
        return rule.word(start).equals("if") ? condition : condition.negate();
    }

    private Condition named(Directive rule, String name) {
        List<Directive> lines = acls.get(name);
        if (lines != null && lines.getFirst().line.number() < rule.line.number()) {
            return parsed.computeIfAbsent(
                    name,
                    _ -> Condition.any(
                            lines.stream().map(acl -> test(acl, acl.from(2))).toList()));
        }
        return switch (name) {
            case "TRUE", "WAIT_END" -> Condition.of(_ -> true);
            case "FALSE" -> Condition.of(_ -> false);
            case "LOCALHOST" -> test(rule, List.of("src", "127.0.0.0/8", "::1"));
            default ->
                throw name.matches("HTTP.*|METH_.*|RDP_COOKIE|REQ_CONTENT")
                        ? unsupportedFetch(rule, name)
                        : rule.invalid("there is no ACL '" + name + "' above");
        };
    }

    private static Unsupported unsupportedFetch(Directive origin, String fetch) {
        String subject = fetch + " (line " + origin.line.number() + ")";
        if (fetch.matches("(src_|sc[0-9]?_|table_).*(rate|cur|cnt|gpc).*|[fb]e_(conn|sess_rate).*")) {
            return new Unsupported("Weir does not count " + subject
                    + "; :rate-limits in the settings limits each client's new connections");
        }
        return new Unsupported("Weir routes by the client's address, the listener and the TLS server name, not by "
                + subject + "; keep this service on the old load balancer");
    }

    /** Converts one ACL test. {@code words} holds its fetch method, its flags and its patterns, in that order. */
    private Condition test(Directive origin, List<String> words) {
        String fetch = words.getFirst();
        String method = "";
        List<String> patterns = new ArrayList<>();
        for (int i = 1; i < words.size(); i++) {
            String word = words.get(i);
            if (Patterns.matches(word, "-[mfu]") && ++i == words.size()) {
                throw origin.invalid("a value is missing after '" + word + "'");
            } else if (word.equals("-m")) {
                method = words.get(i);
            } else if (word.equals("-f")) {
                patterns.addAll(fetch.equals("src") ? clients(origin, words.get(i)) : patterns(origin, words.get(i)));
            } else if (!Patterns.matches(word, "-[inu-]")) {
                patterns.add(word);
            }
        }
        if (Patterns.matches(fetch, "src|dst") && Patterns.matches(method, "|ip")) {
            Set<Cidr> prefixes = new LinkedHashSet<>();
            patterns.forEach(pattern -> prefixes.add(MatchKeys.prefix(origin, pattern)));
            if (fetch.equals("dst")) {
                return Condition.of(
                        connection -> prefixes.stream().anyMatch(prefix -> prefix.contains(connection.vip())));
            }
            matchKeys.prefixes.addAll(prefixes);
            return Condition.ofClients(prefixes);
        }
        if (fetch.equals("dst_port")
                && patterns.stream().allMatch(pattern -> pattern.matches("eq|[0-9]+([:-][0-9]+)?"))) {
            List<PortRange> ranges = patterns.stream()
                    .filter(pattern -> !pattern.equals("eq"))
                    .map(pattern -> origin.ports(pattern.replace(':', '-')))
                    .toList();
            return Condition.of(connection -> ranges.stream().anyMatch(range -> range.contains(connection.port())));
        }
        if (Patterns.matches(String.join(" ", words), HAS_HELLO)
                || (Patterns.matches(fetch, SERVER_NAME) && method.equals("found"))) {
            return Condition.of(connection -> !connection.name().equals(Connection.NO_HELLO));
        }
        if (Patterns.matches(fetch, SERVER_NAME)) {
            return sniCondition(origin, method, patterns);
        }
        if (Patterns.matches(fetch, "always_(true|false)")) {
            return Condition.of(_ -> fetch.equals("always_true"));
        }
        throw unsupportedFetch(origin, fetch);
    }

    private Condition sniCondition(Directive origin, String method, List<String> patterns) {
        List<Condition> names = new ArrayList<>();
        for (String text : patterns) {
            NamePattern pattern = switch (method) {
                case "", "str" -> NamePattern.exact(text);
                case "reg" -> NamePattern.regex(text, origin);
                case "end" -> NamePattern.suffix(text);
                default -> {
                    if (!Patterns.matches(method, "sub|dom") || !Patterns.matches(text, ".*\\w\\.\\w.*\\w")) {
                        throw unsupportedFetch(origin, "a part of that name");
                    }
                    origin.differs(Effect.LONGER_NAMES, NamePattern.TREATED_AS_SUFFIX);
                    yield NamePattern.suffix(text);
                }
            };
            matchKeys.add(pattern);
            pattern.warnIfWildcard(origin);
            names.add(Condition.of(pattern));
        }
        return Condition.any(names);
    }

    /** Reads an ACL file of addresses. A missing file yields a placeholder, so that the proxy is still generated. */
    private List<String> clients(Directive origin, String name) {
        try {
            List<String> clients = patterns(origin, name);
            if (clients.isEmpty()) {
                origin.breaks(
                        "this list is empty, so later entries would have no effect; name it as :allow or :deny {:file …} by hand");
            }
            return clients;
        } catch (Unsupported missing) {
            origin.breaks(missing.getMessage() + "; 0.0.0.0 is used as a placeholder");
            return List.of("0.0.0.0");
        }
    }

    private List<String> patterns(Directive origin, String name) {
        Path path = InputFiles.resolveSibling(origin.line.file(), name, origin);
        List<String> patterns = draft.files.readReferenced(path).stream()
                .map(String::strip)
                .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                .toList();
        try {
            matchKeys.files.put(path, patterns.stream().map(Cidr::parse).collect(Collectors.toSet()));
        } catch (IllegalArgumentException otherFormat) {
            // Some lines are not IP prefixes, so Weir's configuration cannot refer to this file.
        }
        origin.differs("unless the proxy names " + path
                + " as a :file, its entries are copied, and later edits of the file have no effect");
        return patterns;
    }
}
