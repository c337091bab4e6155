// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.HealthCheck;
import io.weir.model.PortRange;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Converts the health check of an HAProxy backend. */
final class HaproxyCheck {

    /** An anonymous LDAPv3 bind request, in hex. */
    private static final String LDAP_BIND = "300c020101600702010304008000";

    /** The result code "success" in an LDAP response, in hex. */
    private static final String LDAP_SUCCESS = "0a0100";

    private final Draft draft;
    private final Remarks remarks;
    private final List<Directive> rules = new ArrayList<>();
    /** The HAProxy option that selects the check type, such as httpchk. If there are several, the last one applies. */
    private Optional<Directive> kind = Optional.empty();

    private Optional<Directive> connectRule = Optional.empty();
    private Optional<Map<String, String>> understood = Optional.empty();

    HaproxyCheck(Draft draft) {
        this.draft = draft;
        this.remarks = draft.remarks;
    }

    boolean take(Directive line) {
        return Patterns.matches(line.keyword(), "(http|tcp|external)-check") && rules.add(line);
    }

    boolean option(Directive line, String name, boolean isOn) {
        if (!Patterns.matches(name, "httpchk|smtpchk|ssl-hello-chk|(tcp|mysql|pgsql|redis|ldap|external)-check")) {
            return false;
        }
        kind = Optional.of(line).filter(_ -> isOn);
        return true;
    }

    /** Converts a server's check options to Weir's health check keys. Returns an empty map if it has no check. */
    Map<String, String> of(Server server, Map<String, String> options, Map<String, Long> timeouts) {
        Directive line = server.origin;
        if (options.containsKey("track")) {
            remarks.breaks(line, "a target cannot track the health of another; give it the same :health-check");
        }
        if (!options.containsKey("check")) {
            return Map.of();
        }
        if (understood.isEmpty()) {
            understood = Optional.of(dialogue());
        }
        Map<String, String> keys = new LinkedHashMap<>(understood.get());
        if (options.containsKey("check-ssl") || (options.containsKey("ssl") && !options.containsKey("port"))) {
            withTls(keys);
        }
        if (Patterns.matches(keys.getOrDefault("type", ""), ":https|:tls")) {
            Optional.ofNullable(options.get("check-sni"))
                    .ifPresent(name -> keys.putIfAbsent("host", Forms.string(name)));
            if (options.containsKey("ca-file")
                    && !options.getOrDefault("verify", "").equals("none")) {
                remarks.differs(
                        line,
                        "the check does not verify the certificate; set :verify-tls true if a CA that this host trusts has signed it");
            }
        }
        Optional.ofNullable(options.get("port"))
                .ifPresent(port -> keys.putIfAbsent("port", String.valueOf(line.port(port))));
        keys.remove("port", String.valueOf(server.port));
        proxyHeader(server, options, keys);
        if (!options.getOrDefault("addr", server.host).equalsIgnoreCase(server.host)) {
            remarks.breaks(line, Remarks.OWN_ADDRESS);
        }
        long interval = HaproxyReader.millis(line, options.getOrDefault("inter", "2000"));
        keys.putAll(draft.timing(
                line,
                interval,
                timeout(keys, interval, timeouts),
                line.number(options.getOrDefault("rise", "2")),
                line.number(options.getOrDefault("fall", "3"))));
        return keys;
    }

    /**
     * Converts HAProxy's timeouts to one timeout for the whole check. HAProxy's "timeout check" starts only after
     * connecting, so the connect timeout is added to it. A check that only connects needs just the connect timeout.
     * The result is at most the check interval, unless "timeout check" itself is longer.
     */
    private static long timeout(Map<String, String> keys, long interval, Map<String, Long> timeouts) {
        Long answer = timeouts.get("check");
        if (answer == null) {
            return interval;
        }
        boolean onlyConnects = ":tcp".equals(keys.get("type"))
                && Stream.of("send", "expect", "steps").noneMatch(keys::containsKey);
        return onlyConnects
                ? Math.min(timeouts.getOrDefault("connect", interval), interval)
                : Math.max(
                        answer,
                        Math.min(
                                answer + timeouts.getOrDefault("connect", 0L),
                                Math.min(interval, HealthCheck.MAX_TIMEOUT_MS)));
    }

    /**
     * Sets :proxy-protocol where needed, so that the check sends a PROXY header exactly when HAProxy would. HAProxy by
     * default omits the header if the check has a "port" or "addr" option. Weir by default omits it if the checked port
     * receives no client traffic.
     */
    private void proxyHeader(Server server, Map<String, String> options, Map<String, String> keys) {
        boolean hasHeader = options.containsKey("send-proxy") || options.containsKey("send-proxy-v2");
        boolean byServer = options.containsKey("check-send-proxy")
                || (hasHeader && !options.containsKey("port") && !options.containsKey("addr"));
        boolean sends = connectRule
                .map(rule -> rule.words.contains("send-proxy") || (byServer && rule.words.contains("default")))
                .orElse(byServer);
        boolean mayUseServedPort = !keys.containsKey("port") || server.port == 0;
        if (sends ? !hasHeader || keys.containsKey("port") : hasHeader && mayUseServedPort) {
            keys.put("proxy-protocol", String.valueOf(sends));
        }
    }

    private static void withTls(Map<String, String> keys) {
        keys.computeIfPresent(
                "type", (_, type) -> Map.of(":http", ":https", ":tcp", ":tls").getOrDefault(type, type));
    }

    private Map<String, String> dialogue() {
        Map<String, String> keys = new LinkedHashMap<>(Map.of("type", ":tcp"));
        String name = kind.map(option -> option.word(1)).orElse("");
        String ruleKeyword = name.equals("httpchk") ? "http-check" : name;
        List<Directive> own = rules.stream()
                .filter(rule ->
                        rule.keyword().equals(ruleKeyword) && !Patterns.matches(rule.wordOr(1, ""), "comment|path"))
                .toList();
        rules.stream().filter(rule -> !own.contains(rule)).forEach(remarks::meaningless);
        kind.ifPresent(option -> remarks.read(option, () -> {
            switch (name) {
                case "httpchk" -> http(option, own, keys);
                case "tcp-check" -> tcp(own, keys);
                case "ssl-hello-chk" -> keys.put("type", ":tls");
                case "redis-check" -> keys.put("type", ":redis");
                case "smtpchk" -> keys.put("type", ":smtp");
                case "ldap-check" -> {
                    keys.put("send", Forms.hex(LDAP_BIND));
                    keys.put("expect", Forms.hex(LDAP_SUCCESS));
                }
                case "external-check" -> remarks.each(own, rule -> external(rule, keys));
                default -> {
                    keys.put("type", name.equals("mysql-check") ? ":mysql" : ":postgres");
                    if (option.wordOr(2, "").equals("user")) {
                        keys.put("user", Forms.string(option.word(3)));
                    }
                }
            }
        }));
        return keys;
    }

    /**
     * Converts an external-check. The check's program expects HAProxy's arguments and environment variables. So it is
     * started through a shell command, which supplies the arguments and the main variables.
     */
    private void external(Directive rule, Map<String, String> keys) {
        keys.put(
                "command",
                draft.command(
                        rule,
                        "external-check",
                        List.of(
                                "/bin/sh",
                                "-c",
                                "HAPROXY_SERVER_ADDR=$WEIR_ADDRESS HAPROXY_SERVER_PORT=$WEIR_PORT HAPROXY_PROXY_NAME=$WEIR_PROXY exec \"$0\" NOT_USED NOT_USED \"$WEIR_ADDRESS\" \"$WEIR_PORT\"",
                                rule.word(2))));
        keys.put("type", ":command");
    }

    private void http(Directive option, List<Directive> own, Map<String, String> keys) {
        Map<String, String> headers = new LinkedHashMap<>();
        keys.put("type", ":http");
        keys.put("method", Forms.string(option.words.size() > 3 ? option.word(2).toUpperCase(Locale.ROOT) : "OPTIONS"));
        keys.put("path", path(option.wordOr(option.words.size() > 3 ? 3 : 2, "/")));
        keys.put("expected-codes", "[\"200-399\"]");
        // Before HAProxy 2.2, headers were appended to the HTTP version argument.
        String.join(" ", option.from(4))
                .lines()
                .skip(1)
                .map(header -> header.split(":", 2))
                .filter(parts -> parts.length == 2)
                .forEach(parts -> headers.put(parts[0], parts[1].strip()));
        Set<String> seen = new HashSet<>();
        remarks.each(own, rule -> {
            if (Patterns.matches(rule.word(1), "send|connect") && !seen.add(rule.word(1))) {
                throw new Unsupported("Weir's checks make one request; for several, use :type :command");
            }
            switch (rule.word(1)) {
                case "connect" -> connect(rule, keys);
                case "send" -> request(rule, keys, headers);
                case "expect" -> response(rule, keys, !seen.add("expect"));
                case "disable-on-404" ->
                    remarks.differs(
                            rule,
                            "a server that answers 404 counts as failed, so it also loses its persistent clients");
                case "send-state" -> remarks.meaningless(rule);
                default -> remarks.unknown(rule);
            }
        });
        headers.keySet().stream()
                .filter("host"::equalsIgnoreCase)
                .findFirst()
                .map(headers::remove)
                .filter(host -> !host.isEmpty())
                .ifPresent(host -> keys.put("host", Forms.string(host)));
        if (!headers.isEmpty()) {
            keys.put(
                    "headers",
                    headers.entrySet().stream()
                            .map(header -> Forms.string(header.getKey()) + " " + Forms.string(header.getValue()))
                            .collect(Collectors.joining(" ", "{", "}")));
        }
        keys.remove("method", "\"GET\"");
    }

    private static String path(String uri) {
        return Forms.string("/" + Patterns.without(uri, "^(https?://[^/]*)?/?"));
    }

    private void connect(Directive rule, Map<String, String> keys) {
        connectRule = Optional.of(rule);
        for (int i = 2; i < rule.words.size(); i++) {
            switch (rule.word(i)) {
                case "port" -> keys.put("port", String.valueOf(rule.port(rule.word(++i))));
                case "sni" -> keys.put("host", Forms.string(rule.word(++i)));
                case "ssl" -> withTls(keys);
                case "comment", "alpn" -> i++;
                case "default", "linger", "send-proxy" -> {}
                default -> throw unsupportedOption(rule.word(i));
            }
        }
    }

    private void request(Directive rule, Map<String, String> keys, Map<String, String> headers) {
        for (int i = 2; i < rule.words.size(); i++) {
            switch (rule.word(i)) {
                case "meth" -> keys.put("method", Forms.string(rule.word(++i).toUpperCase(Locale.ROOT)));
                case "uri" -> keys.put("path", path(rule.word(++i)));
                case "hdr" -> headers.put(rule.word(++i), rule.word(++i));
                case "ver", "comment" -> i++;
                default -> throw unsupportedOption(rule.word(i));
            }
        }
    }

    private static Unsupported unsupportedOption(String word) {
        return new Unsupported("Weir's checks do not support '" + word + "'; write a check of :type :command");
    }

    /** The match type and the pattern of an expect rule, without the options before them. */
    private static List<String> expectation(Directive rule) {
        int at = 2;
        while (Patterns.matches(
                rule.word(at), "min-recv|comment|(ok|error|tout)-status|on-(success|error)|status-code")) {
            at += 2;
        }
        return rule.word(at).equals("!")
                ? List.of("!" + rule.word(at + 1), rule.word(at + 2))
                : List.of(rule.word(at), rule.word(at + 1));
    }

    private void response(Directive rule, Map<String, String> keys, boolean isFurther) {
        List<String> expected = expectation(rule);
        String what = expected.getFirst();
        if (Patterns.matches(what, "!?r?status")) {
            IntPredicate matches = what.endsWith("rstatus")
                    ? statusRegex(rule, expected.getLast())
                    : statusList(rule, expected.getLast());
            keys.put("expected-codes", codes(what.startsWith("!") ? matches.negate() : matches));
        } else if (Patterns.matches(what, "r?string") && !keys.containsKey("expect")) {
            keys.put(
                    "expect",
                    what.equals("string") ? Forms.payload(expected.getLast()) : Forms.regex(expected.getLast()));
            if (!isFurther) { // If the only expect rule tests the body, HAProxy accepts any HTTP status.
                keys.put("expected-codes", "[\"200-599\"]");
            }
        } else {
            throw new Unsupported(
                    "Weir's checks match only status codes and one text in the body; write a check of :type :command");
        }
    }

    private static IntPredicate statusRegex(Directive rule, String regex) {
        try {
            Pattern pattern = Pattern.compile(regex);
            return code -> pattern.matcher(String.valueOf(code)).find();
        } catch (PatternSyntaxException invalid) {
            throw rule.refusal("'" + regex + "' is not a valid regular expression");
        }
    }

    private static IntPredicate statusList(Directive rule, String list) {
        List<PortRange> ranges = Stream.of(list.split(",")).map(rule::ports).toList();
        return code -> ranges.stream().anyMatch(range -> range.contains(code));
    }

    private static String codes(IntPredicate isExpected) {
        List<PortRange> ranges = new ArrayList<>();
        IntStream.rangeClosed(200, 599)
                .filter(isExpected)
                .forEach(code -> ranges.add(new PortRange(
                        !ranges.isEmpty() && ranges.getLast().last() == code - 1
                                ? ranges.removeLast().first()
                                : code,
                        code)));
        return Forms.ranges(ranges);
    }

    private void tcp(List<Directive> own, Map<String, String> keys) {
        List<Map<String, String>> steps = new ArrayList<>();
        int second = IntStream.range(1, own.size())
                .filter(i -> own.get(i).wordOr(1, "").equals("connect"))
                .findFirst()
                .orElse(own.size());
        own.subList(second, own.size())
                .forEach(rule ->
                        remarks.breaks(rule, "Weir's checks make one connection; for several, use :type :command"));
        remarks.each(own.subList(0, second), rule -> {
            switch (rule.word(1)) {
                case "connect" -> connect(rule, keys);
                case "send" -> steps.add(new LinkedHashMap<>(Map.of("send", Forms.payload(rule.word(2)))));
                case "send-binary" -> steps.add(new LinkedHashMap<>(Map.of("send", Forms.hex(rule.word(2)))));
                case "expect" -> {
                    List<String> expected = expectation(rule);
                    String payload = switch (expected.getFirst()) {
                        case "string" -> Forms.payload(expected.getLast());
                        case "rstring" -> Forms.regex(expected.getLast());
                        case "binary" -> Forms.hex(expected.getLast());
                        default ->
                            throw new Unsupported(
                                    "Weir's checks match only text, bytes or a regular expression; write a check of :type :command");
                    };
                    if (steps.isEmpty() || steps.getLast().containsKey("expect")) {
                        steps.add(new LinkedHashMap<>());
                    }
                    steps.getLast().put("expect", payload);
                }
                default -> remarks.unknown(rule);
            }
        });
        if (steps.size() == 1) {
            keys.putAll(steps.getFirst());
        } else if (!steps.isEmpty()) {
            keys.put("steps", steps.stream().map(Forms::map).collect(Collectors.joining(" ", "[", "]")));
        }
    }
}
