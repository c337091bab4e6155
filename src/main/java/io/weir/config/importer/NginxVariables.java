// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Computes the value that an nginx variable would have for a given connection. */
final class NginxVariables {

    private static final Pattern VARIABLE = Pattern.compile("\\$(?:\\{(\\w+)}|(\\w+))");
    private static final String SERVER_NAME = "$ssl_preread_server_name";

    final MatchKeys matchKeys = new MatchKeys();

    private final Map<String, Directive> definitions;
    private final Map<String, Directive> assigned = new HashMap<>();
    private final Map<String, Function<Connection, String>> parsed = new HashMap<>();
    private final Set<String> inProgress = new HashSet<>();
    /** Whether nginx reads the TLS server name. */
    boolean hasPreread;

    /** @param definitions the map, geo and split_clients blocks, keyed by the variable that each defines */
    NginxVariables(Map<String, Directive> definitions) {
        this.definitions = definitions;
    }

    void set(Directive set) {
        assigned.put(set.word(1).replace("$", ""), set);
    }

    Function<Connection, String> template(Directive origin, String text) {
        List<Function<Connection, String>> parts = new ArrayList<>();
        Matcher variable = VARIABLE.matcher(text);
        int pos = 0;
        while (variable.find()) {
            String literal = text.substring(pos, variable.start());
            parts.add(_ -> literal);
            parts.add(variable(origin, Objects.requireNonNullElse(variable.group(1), variable.group(2))));
            pos = variable.end();
        }
        String rest = text.substring(pos);
        if (parts.isEmpty()) {
            return _ -> rest;
        }
        return connection -> parts.stream().map(part -> part.apply(connection)).collect(Collectors.joining()) + rest;
    }

    private Function<Connection, String> variable(Directive origin, String name) {
        Directive definition = assigned.getOrDefault(name, definitions.get(name));
        if (definition == null) {
            return switch (name) {
                case "server_port" -> connection -> String.valueOf(connection.port());
                case "server_addr" -> connection -> connection.vip().toString();
                case "protocol" ->
                    connection -> connection.listener().protocol().name();
                default ->
                    throw new Unsupported(
                            "Weir chooses among fixed servers by the client's address, the listener and the TLS server name, and cannot use $"
                                    + name + " in this way; list the routes");
            };
        }
        if (!parsed.containsKey(name)) {
            if (!inProgress.add(name) || inProgress.size() > 8) {
                throw origin.invalid("$" + name + " refers to itself, or its chain of variables is too long");
            }
            try {
                Function<Connection, String> value = switch (definition.keyword()) {
                    case "set" -> template(definition, definition.word(2));
                    case "geo" -> geo(definition);
                    case "map" -> map(definition);
                    default ->
                        throw new Unsupported(
                                "$" + name + " splits the clients; write its servers into one upstream with weights");
                };
                parsed.put(name, value);
            } finally {
                inProgress.remove(name);
            }
        }
        return Objects.requireNonNull(parsed.get(name));
    }

    private Function<Connection, String> geo(Directive geo) {
        if (geo.words.size() > 2 && !geo.word(1).equals("$remote_addr")) {
            throw new Unsupported(
                    "geo uses " + geo.word(1) + ", and Weir knows only the client's address; list the routes");
        }
        Map<Cidr, String> values = new HashMap<>();
        Directive.readEach(geo.block, entry -> {
            if (entry.is("default")) {
                ImportedListener.ALL_CLIENTS.forEach(all -> values.putIfAbsent(all, entry.word(1)));
            } else if (entry.is("ranges|delete|.*-.*")) {
                throw new Unsupported("Weir matches clients by prefix, not by range; write the ranges as prefixes");
            } else {
                Cidr prefix = MatchKeys.prefix(entry, entry.keyword());
                values.put(prefix, entry.word(1));
                matchKeys.prefixes.add(prefix);
            }
        });
        return connection ->
                connection.longestMatch(values.keySet()).map(values::get).orElse("");
    }

    private Function<Connection, String> map(Directive map) {
        map.word(2); // throws if the variable's name is missing
        boolean isByName = map.word(1).equals(SERVER_NAME);
        boolean isByClient = map.word(1).equals("$remote_addr");
        Function<Connection, String> key = switch (map.word(1)) {
            case SERVER_NAME -> connection -> hasPreread ? connection.name() : "";
            case "$remote_addr" -> connection -> connection.clients().toString();
            default -> template(map, map.word(1));
        };
        boolean hasWildcards = map.has("hostnames");
        Map<String, Function<Connection, String>> exact = new HashMap<>();
        // nginx's precedence: wildcards from longest to shortest, then regular expressions in file order.
        RuleList<Function<Connection, String>> patterns = new RuleList<>();
        List<Directive> entries = map.block.stream()
                .filter(entry -> !entry.is("hostnames|volatile"))
                .sorted(Comparator.comparingInt(
                        entry -> entry.is("\\*?\\..*") ? -entry.keyword().length() : 0))
                .toList();
        Directive.readEach(entries, entry -> {
            String text = entry.keyword();
            Function<Connection, String> value = template(entry, entry.word(1));
            if (text.equals("default") || text.isEmpty() || (!isByName && !isByClient && !text.startsWith("~"))) {
                exact.put(text.toLowerCase(Locale.ROOT), value);
            } else if (isByName) {
                NamePattern pattern = pattern(entry, text, hasWildcards);
                matchKeys.add(pattern);
                if (pattern.isWildcard()) {
                    patterns.add(Condition.of(pattern), value);
                } else {
                    exact.putIfAbsent(pattern.domain(), value);
                }
            } else if (text.startsWith("~")) {
                throw new Unsupported(
                        "Weir matches no regular expressions; list the values, or for clients write a geo block");
            } else {
                Cidr client = Cidr.of(entry.address(text));
                matchKeys.prefixes.add(client);
                exact.put(client.toString(), value);
            }
        });
        return connection -> {
            String value = key.apply(connection).toLowerCase(Locale.ROOT);
            return Optional.ofNullable(exact.get(value))
                    .or(() -> patterns.firstMatch(connection).filter(_ -> !value.isEmpty()))
                    .orElse(exact.getOrDefault("default", _ -> ""))
                    .apply(connection);
        };
    }

    static NamePattern pattern(Directive entry, String text, boolean hasWildcards) {
        NamePattern pattern;
        if (text.startsWith("~")) {
            pattern = NamePattern.regex(text.replaceFirst("^~\\*?", ""), entry);
        } else {
            boolean isSuffix = hasWildcards && Patterns.matches(text, "\\*?\\..*");
            pattern = isSuffix ? NamePattern.suffix(text.substring(1)) : NamePattern.exact(text);
        }
        pattern.warnIfWildcard(entry);
        return pattern;
    }
}
