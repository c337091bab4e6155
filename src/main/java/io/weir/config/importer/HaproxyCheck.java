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

final class HaproxyCheck {

    /** An anonymous LDAPv3 bind request, in hex. */
    private static final String LDAP_BIND = "300c020101600702010304008000";

    /** The result code "success" in an LDAP response, in hex. */
    private static final String LDAP_SUCCESS = "0a0100";

    private final Draft draft;
    private final List<Directive> rules = new ArrayList<>();
    /** The HAProxy option that selects the check type, such as httpchk. If there are several, the last one applies. */
    private Optional<Directive> typeOption = Optional.empty();

    private Optional<Directive> connectRule = Optional.empty();
    /** Caches the health check settings that are the same for all servers. */
    private final Map<String, String> common = new LinkedHashMap<>();

    /** Tests an HTTP status code against all "http-check expect" rules that have been read so far. */
    private IntPredicate statuses = _ -> true;

    HaproxyCheck(Draft draft) {
        this.draft = draft;
    }

    void add(Directive rule) {
        rules.add(rule);
    }

    boolean readOption(Directive line, String name, boolean isOn) {
        if (!Patterns.matches(name, "httpchk|smtpchk|ssl-hello-chk|(tcp|mysql|pgsql|redis|ldap|external)-check")) {
            return false;
        }
        typeOption = Optional.of(line).filter(_ -> isOn);
        return true;
    }

    /** Converts a server's check options to Weir's health check keys. Returns an empty map if it has no check. */
    Map<String, String> convert(Server server, Map<String, String> options, Map<String, Long> timeouts) {
        Directive line = server.origin;
        if (options.containsKey("track")) {
            line.breaks("a target cannot track the health of another; give it the same :health-check");
        }
        if (!options.containsKey("check")) {
            return Map.of();
        }
        if (common.isEmpty()) {
            convertRules();
        }
        Map<String, String> keys = new LinkedHashMap<>(common);
        if (options.containsKey("check-ssl") || (options.containsKey("ssl") && !options.containsKey("port"))) {
            enableTls(keys);
        }
        if (Patterns.matches(keys.getOrDefault("type", ""), ":https|:tls")) {
            Optional.ofNullable(options.get("check-sni"))
                    .ifPresent(name -> keys.putIfAbsent("host", Forms.string(name)));
            if (options.containsKey("ca-file")
                    && !options.getOrDefault("verify", "").equals("none")) {
                line.differs(
                        "the check does not verify the certificate; set :verify-tls true if a CA that this host trusts has signed it");
            }
        }
        if (options.containsKey("port")) {
            keys.putIfAbsent("port", String.valueOf(line.port(options.get("port"))));
        }
        keys.remove("port", String.valueOf(server.port));
        setProxyHeader(server, options, keys);
        if (!options.getOrDefault("addr", server.host).equalsIgnoreCase(server.host)) {
            line.breaks(Remarks.NO_CHECK_ADDRESS);
        }
        long interval = HaproxyReader.millis(line, options.getOrDefault("inter", "2000"));
        int rise = line.number(options.getOrDefault("rise", "2"));
        int fall = line.number(options.getOrDefault("fall", "3"));
        draft.addTiming(keys, line, interval, timeout(keys, interval, timeouts), rise, fall);
        return keys;
    }

    /** Combines HAProxy's "timeout connect" and "timeout check" into Weir's single timeout for a whole health check. */
    private static long timeout(Map<String, String> keys, long interval, Map<String, Long> timeouts) {
        Long checkMs = timeouts.get("check");
        if (checkMs == null) {
            return interval;
        }
        boolean onlyConnects = ":tcp".equals(keys.get("type"))
                && Stream.of("send", "expect", "steps").noneMatch(keys::containsKey);
        if (onlyConnects) {
            return Math.min(timeouts.getOrDefault("connect", interval), interval);
        }
        long total = checkMs + timeouts.getOrDefault("connect", 0L);
        return Math.max(checkMs, Math.min(total, Math.min(interval, HealthCheck.MAX_TIMEOUT_MS)));
    }

    /** Makes the health check send a PROXY header exactly when HAProxy would. */
    private void setProxyHeader(Server server, Map<String, String> options, Map<String, String> keys) {
        boolean hasHeader = options.containsKey("send-proxy") || options.containsKey("send-proxy-v2");
        boolean serverSends = options.containsKey("check-send-proxy")
                || (hasHeader && !options.containsKey("port") && !options.containsKey("addr"));
        boolean sends = connectRule
                .map(rule -> rule.words.contains("send-proxy") || (serverSends && rule.words.contains("default")))
                .orElse(serverSends);
        boolean mayUseServedPort = !keys.containsKey("port") || server.port == 0;
        // By default, Weir's health checks send a PROXY header if client traffic to that port does. Set :proxy-protocol
        // explicitly wherever HAProxy could behave differently.
        if (sends ? !hasHeader || keys.containsKey("port") : hasHeader && mayUseServedPort) {
            keys.put("proxy-protocol", String.valueOf(sends));
        }
    }

    private static void enableTls(Map<String, String> keys) {
        keys.computeIfPresent(
                "type", (_, type) -> Map.of(":http", ":https", ":tcp", ":tls").getOrDefault(type, type));
    }

    private void convertRules() {
        common.put("type", ":tcp");
        String name = typeOption.map(option -> option.word(1)).orElse("");
        String ruleKeyword = name.equals("httpchk") ? "http-check" : name;
        List<Directive> active = rules.stream()
                .filter(rule ->
                        rule.keyword().equals(ruleKeyword) && !Patterns.matches(rule.wordOr(1, ""), "comment|path"))
                .toList();
        rules.stream().filter(rule -> !active.contains(rule)).forEach(Directive::ignore);
        typeOption.ifPresent(option -> option.read(() -> {
            switch (name) {
                case "httpchk" -> readHttp(option, active);
                case "tcp-check" -> readTcp(active);
                case "ssl-hello-chk" -> common.put("type", ":tls");
                case "redis-check" -> common.put("type", ":redis");
                case "smtpchk" -> common.put("type", ":smtp");
                case "ldap-check" -> {
                    common.put("send", Forms.hex(LDAP_BIND));
                    common.put("expect", Forms.hex(LDAP_SUCCESS));
                }
                case "external-check" -> Directive.readEach(active, this::readExternal);
                default -> {
                    common.put("type", name.equals("mysql-check") ? ":mysql" : ":postgres");
                    if (option.wordOr(2, "").equals("user")) {
                        common.put("user", Forms.string(option.word(3)));
                    }
                }
            }
        }));
    }

    /**
     * Converts an external-check. A shell wrapper passes HAProxy's arguments and main environment variables to the
     * program.
     */
    private void readExternal(Directive rule) {
        String script =
                "HAPROXY_SERVER_ADDR=$WEIR_ADDRESS HAPROXY_SERVER_PORT=$WEIR_PORT HAPROXY_PROXY_NAME=$WEIR_PROXY exec \"$0\" NOT_USED NOT_USED \"$WEIR_ADDRESS\" \"$WEIR_PORT\"";
        common.put("command", draft.command(rule, "external-check", List.of("/bin/sh", "-c", script, rule.word(2))));
        common.put("type", ":command");
    }

    private void readHttp(Directive option, List<Directive> active) {
        Map<String, String> headers = new LinkedHashMap<>();
        common.put("type", ":http");
        common.put(
                "method", Forms.string(option.words.size() > 3 ? option.word(2).toUpperCase(Locale.ROOT) : "OPTIONS"));
        common.put("path", path(option.wordOr(option.words.size() > 3 ? 3 : 2, "/")));
        common.put("expected-codes", "[\"200-399\"]");
        // Parse any headers that follow the HTTP version. That was the syntax before HAProxy 2.2.
        String.join(" ", option.from(4))
                .lines()
                .skip(1)
                .map(header -> header.split(":", 2))
                .filter(parts -> parts.length == 2)
                .forEach(parts -> headers.put(parts[0], parts[1].strip()));
        Set<String> seen = new HashSet<>();
        Directive.readEach(active, rule -> {
            if (Patterns.matches(rule.word(1), "send|connect") && !seen.add(rule.word(1))) {
                throw new Unsupported("Weir's checks make one request; for several, use :type :command");
            }
            switch (rule.word(1)) {
                case "connect" -> readConnect(rule);
                case "send" -> readSend(rule, headers);
                case "expect" -> readExpect(rule);
                case "disable-on-404" ->
                    rule.differs("a server that answers 404 counts as failed, so it also loses its persistent clients");
                case "send-state" -> rule.ignore();
                default -> rule.reportUnknown();
            }
        });
        headers.keySet().stream()
                .filter("host"::equalsIgnoreCase)
                .findFirst()
                .map(headers::remove)
                .filter(host -> !host.isEmpty())
                .ifPresent(host -> common.put("host", Forms.string(host)));
        if (!headers.isEmpty()) {
            common.put(
                    "headers", Forms.map(headers, " ", (name, text) -> Forms.string(name) + " " + Forms.string(text)));
        }
        common.remove("method", "\"GET\"");
    }

    private static String path(String uri) {
        return Forms.string("/" + Patterns.remove(uri, "^(https?://[^/]*)?/?"));
    }

    private void readConnect(Directive rule) {
        connectRule = Optional.of(rule);
        for (int i = 2; i < rule.words.size(); i++) {
            switch (rule.word(i)) {
                case "port" -> common.put("port", String.valueOf(rule.port(rule.word(++i))));
                case "sni" -> common.put("host", Forms.string(rule.word(++i)));
                case "ssl" -> enableTls(common);
                case "comment", "alpn" -> i++;
                case "default", "linger", "send-proxy" -> {}
                default -> throw unsupportedOption(rule.word(i));
            }
        }
    }

    private void readSend(Directive rule, Map<String, String> headers) {
        for (int i = 2; i < rule.words.size(); i++) {
            switch (rule.word(i)) {
                case "meth" -> common.put("method", Forms.string(rule.word(++i).toUpperCase(Locale.ROOT)));
                case "uri" -> common.put("path", path(rule.word(++i)));
                case "hdr" -> headers.put(rule.word(++i), rule.word(++i));
                case "ver", "comment" -> i++;
                default -> throw unsupportedOption(rule.word(i));
            }
        }
    }

    private static Unsupported unsupportedOption(String word) {
        return new Unsupported("Weir's checks do not support '" + word + "'; write a check of :type :command");
    }

    /** @param type the match type, such as "status"; it starts with "!" if the match is negated */
    private record Expectation(String type, String pattern) {}

    private static Expectation expectation(Directive rule) {
        int index = 2;
        while (Patterns.matches(
                rule.word(index), "min-recv|comment|(ok|error|tout)-status|on-(success|error)|status-code")) {
            index += 2;
        }
        return rule.word(index).equals("!")
                ? new Expectation("!" + rule.word(index + 1), rule.word(index + 2))
                : new Expectation(rule.word(index), rule.word(index + 1));
    }

    private void readExpect(Directive rule) {
        Expectation expected = expectation(rule);
        String matchType = expected.type();
        String pattern = expected.pattern();
        if (Patterns.matches(matchType, "!?r?status")) {
            IntPredicate matches =
                    matchType.endsWith("rstatus") ? statusRegex(rule, pattern) : statusList(rule, pattern);
            statuses = statuses.and(matchType.startsWith("!") ? matches.negate() : matches);
        } else if (Patterns.matches(matchType, "r?string") && !common.containsKey("expect")) {
            common.put("expect", matchType.equals("string") ? Forms.payload(pattern) : Forms.regex(pattern));
        } else {
            throw new Unsupported(
                    "Weir's checks match only status codes and one text in the body; write a check of :type :command");
        }
        common.put("expected-codes", codes(statuses)); // any expect rule replaces the default of 200 to 399
    }

    private static IntPredicate statusRegex(Directive rule, String regex) {
        try {
            Pattern pattern = Pattern.compile(regex);
            return code -> pattern.matcher(String.valueOf(code)).find();
        } catch (PatternSyntaxException invalid) {
            throw rule.invalid("'" + regex + "' is not a valid regular expression");
        }
    }

    private static IntPredicate statusList(Directive rule, String list) {
        List<PortRange> ranges = Stream.of(list.split(",")).map(rule::ports).toList();
        return code -> ranges.stream().anyMatch(range -> range.contains(code));
    }

    private static String codes(IntPredicate isExpected) {
        List<PortRange> ranges = new ArrayList<>();
        IntStream.rangeClosed(200, 599).filter(isExpected).forEach(code -> {
            boolean extendsLast = !ranges.isEmpty() && ranges.getLast().last() == code - 1;
            ranges.add(new PortRange(extendsLast ? ranges.removeLast().first() : code, code));
        });
        return Forms.ranges(ranges);
    }

    private void readTcp(List<Directive> active) {
        List<Map<String, String>> steps = new ArrayList<>();
        int nextConnect = IntStream.range(1, active.size())
                .filter(i -> active.get(i).wordOr(1, "").equals("connect"))
                .findFirst()
                .orElse(active.size());
        active.subList(nextConnect, active.size())
                .forEach(rule -> rule.breaks("Weir's checks make one connection; for several, use :type :command"));
        Directive.readEach(active.subList(0, nextConnect), rule -> {
            switch (rule.word(1)) {
                case "connect" -> readConnect(rule);
                case "send" -> steps.add(new LinkedHashMap<>(Map.of("send", Forms.payload(rule.word(2)))));
                case "send-binary" -> steps.add(new LinkedHashMap<>(Map.of("send", Forms.hex(rule.word(2)))));
                case "expect" -> {
                    Expectation expected = expectation(rule);
                    String payload = switch (expected.type()) {
                        case "string" -> Forms.payload(expected.pattern());
                        case "rstring" -> Forms.regex(expected.pattern());
                        case "binary" -> Forms.hex(expected.pattern());
                        default ->
                            throw new Unsupported(
                                    "Weir's checks match only text, bytes or a regular expression; write a check of :type :command");
                    };
                    if (steps.isEmpty() || steps.getLast().containsKey("expect")) {
                        steps.add(new LinkedHashMap<>());
                    }
                    steps.getLast().put("expect", payload);
                }
                default -> rule.reportUnknown();
            }
        });
        if (steps.size() == 1) {
            common.putAll(steps.getFirst());
        } else if (!steps.isEmpty()) {
            common.put("steps", steps.stream().map(Forms::map).collect(Collectors.joining(" ", "[", "]")));
        }
    }
}
