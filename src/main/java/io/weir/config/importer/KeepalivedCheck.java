// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;

final class KeepalivedCheck {

    /** The keywords that a checker inherits from its real server and its virtual server. */
    static final String INHERITED = "delay_loop|connect_timeout|retry|delay_before_retry|virtualhost";

    private static final Set<String> IGNORED = Patterns.keywords("""
            alpha warmup log_all_failures http_protocol fast_recovery enable_sni tls_compliant fwmark user regex_stack
            min_reply_length max_reply_length""");
    private static final Set<String> SUPPORTED = Patterns.keywords("""
            connect_ip connect_port url path status_code regex helo_name name misc_path misc_timeout payload require_reply host type""");
    private static final Map<String, String> TYPES = Map.ofEntries(
            Map.entry("TCP_CHECK", ":tcp"),
            Map.entry("HTTP_GET", ":http"),
            Map.entry("SSL_GET", ":https"),
            Map.entry("SMTP_CHECK", ":smtp"),
            Map.entry("DNS_CHECK", ":dns"),
            Map.entry("UDP_CHECK", ":udp"),
            Map.entry("PING_CHECK", ":ping"),
            Map.entry("MISC_CHECK", ":command"));

    private final Draft draft;
    private final List<Directive> inherited;

    KeepalivedCheck(Draft draft, Directive virtual) {
        this.draft = draft;
        this.inherited = Directive.select(virtual.block, INHERITED);
    }

    static boolean isChecker(Directive line) {
        return TYPES.containsKey(line.keyword());
    }

    /** An invalid number falls back to the default, as it does in keepalived. */
    double number(Directive line, double fallback) {
        String word = line.wordOr(1, "");
        if (Patterns.matches(word, "[0-9]{1,9}(\\.[0-9]{1,9})?")) {
            return Double.parseDouble(word);
        }
        if (!word.isEmpty()) {
            line.differs("this is not a number, so the default applies, as in keepalived; correct it");
        }
        return fallback;
    }

    /**
     * Converts a server's keepalived health check to Weir's settings; empty if it has none.
     *
     * @param port the server's port in keepalived, or 0
     * @param targetPort the server's port in Weir, or 0 if it has several
     */
    Map<String, String> convert(Directive real, int port, int targetPort) {
        List<Directive> checkers = real.block.stream()
                .filter(line -> isChecker(line) && !isSkipped(line))
                .toList();
        if (checkers.isEmpty()) {
            return Map.of();
        }
        // Weir has one check per target. Prefer a checker that tests more than connectivity.
        Directive checker = checkers.stream()
                .filter(line -> !line.is("(TCP|PING)_CHECK"))
                .findFirst()
                .orElse(checkers.getFirst());
        checkers.stream().filter(other -> other != checker).forEach(this::warnExtraCheck);
        Map<String, Directive> lines = new HashMap<>();
        inherited.forEach(line -> lines.put(line.keyword(), line));
        Directive.select(real.block, INHERITED).forEach(line -> lines.put(line.keyword(), line));
        checker.block.forEach(line -> collect(checker, line, lines));
        Map<String, String> keys = new LinkedHashMap<>();
        keys.put("type", TYPES.getOrDefault(checker.keyword(), ""));
        checker.read(() -> readOptions(checker, lines, keys));
        int checkPort = (int) value(lines, "connect_port", port);
        if (checkPort != 0 && checkPort != targetPort && !checker.is("(MISC|PING)_CHECK")) {
            keys.put("port", String.valueOf(checkPort));
        }
        Optional.ofNullable(lines.get("connect_ip"))
                .filter(ip -> !ip.wordOr(1, "").equals(real.word(1)))
                .ifPresent(ip -> ip.breaks(Remarks.NO_CHECK_ADDRESS));
        addTiming(checker, lines, keys);
        return keys;
    }

    private void warnExtraCheck(Directive line) {
        line.differs(
                "a target has one check with one request, so this one is left out; write a check of :type :command for several requests");
    }

    private boolean isSkipped(Directive checker) {
        boolean isEmpty = checker.is("MISC_CHECK") && !checker.has("misc_path");
        if (isEmpty) {
            checker.differs("it has no misc_path, so keepalived skips it too; name its program, or remove it");
        }
        return isEmpty;
    }

    private void collect(Directive checker, Directive line, Map<String, Directive> lines) {
        // nb_get_retry is the old name of retry, and was only valid in HTTP checkers.
        String keyword = line.is("nb_get_retry") && checker.keyword().endsWith("_GET") ? "retry" : line.keyword();
        if (Patterns.matches(keyword, "url|host") && lines.containsKey(keyword)) {
            warnExtraCheck(line);
        } else if (SUPPORTED.contains(keyword) || Patterns.matches(keyword, INHERITED)) {
            lines.put(keyword, line);
            line.block.forEach(inner -> collect(checker, inner, lines));
        } else if (IGNORED.contains(keyword)) {
            line.ignore();
        } else if (Patterns.matches(keyword, "bindto|bind_if|bind_port")) {
            line.differs(
                    "checks use the source address of this host's route to the server; allow that address on the server");
        } else if (keyword.equals("digest")) {
            line.differs("only the status is checked; set :expect to a text from the page");
        } else if (Patterns.matches(keyword, "misc_dynamic|regex_.*")) {
            line.breaks(
                    "Weir's checks pass only on exit code 0 or on matching text; change the check, or let a program call 'weir target weight'");
        } else {
            line.differs("keepalived does not know this in a checker, and ignores it too; correct or remove it");
        }
    }

    private double value(Map<String, Directive> lines, String keyword, double fallback) {
        Directive line = lines.get(keyword);
        return line == null ? fallback : number(line, fallback);
    }

    private void readOptions(Directive checker, Map<String, Directive> lines, Map<String, String> keys) {
        BiConsumer<String, Consumer<Directive>> ifPresent =
                (keyword, reader) -> Optional.ofNullable(lines.get(keyword)).ifPresent(reader);
        switch (checker.keyword()) {
            case "HTTP_GET", "SSL_GET" -> {
                keys.put("path", "\"/\"");
                keys.put("expected-codes", "[\"200-299\"]");
                ifPresent.accept(
                        "path", line -> keys.put("path", Forms.string("/" + Patterns.remove(line.word(1), "^/"))));
                ifPresent.accept("status_code", line -> keys.put("expected-codes", Forms.ranges(line.from(1))));
                ifPresent.accept("virtualhost", line -> keys.put("host", Forms.string(line.word(1))));
                ifPresent.accept("regex", line -> keys.put("expect", Forms.regex(line.word(1))));
            }
            case "SMTP_CHECK" -> ifPresent.accept("helo_name", line -> keys.put("host", Forms.string(line.word(1))));
            case "DNS_CHECK" -> {
                Directive name = lines.get("name");
                if (name != null && !name.word(1).equals(".")) {
                    keys.put("query", Forms.string(name.word(1)));
                }
                String fixedType =
                        "Weir's query has a fixed type; for this one, write a check of :type :udp with :send";
                ifPresent.accept("type", line -> line.differs(fixedType));
            }
            case "UDP_CHECK" -> {
                ifPresent.accept("payload", line -> keys.put("send", hexPayload(line)));
                ifPresent.accept("require_reply", line -> {
                    boolean isHex = String.join("", line.from(1)).matches("\\p{XDigit}+");
                    keys.put("expect", isHex ? hexPayload(line) : Forms.regex("(?s)."));
                });
            }
            case "MISC_CHECK" -> {
                Directive path = checker.last("misc_path").orElseThrow();
                List<String> words = KeepalivedReader.words(path.word(1), false);
                String program = Patterns.remove(path.word(1), "\\s.*").replaceFirst(".*/", "");
                keys.put("command", draft.command(path, program, words));
            }
            default -> {}
        }
    }

    /** Joins a directive's hex strings. In a string of odd length, pads the last digit: "abc" becomes "ab0c". */
    private static String hexPayload(Directive line) {
        return Forms.hex(line.from(1).stream()
                .map(word -> word.length() % 2 == 0 ? word : word.replaceFirst(".$", "0$0"))
                .collect(Collectors.joining()));
    }

    private void addTiming(Directive checker, Map<String, Directive> lines, Map<String, String> keys) {
        boolean isScript = checker.is("MISC_CHECK");
        double interval = value(lines, "delay_loop", 60);
        double timeout = isScript ? value(lines, "misc_timeout", interval) : value(lines, "connect_timeout", 5);
        int defaultRetries = checker.is("DNS_CHECK") ? 3 : 1;
        int retries = (int) value(lines, "retry", isScript ? 0 : defaultRetries);
        if (retries > 0 && value(lines, "delay_before_retry", checker.keyword().endsWith("_GET") ? 3 : 1) < interval) {
            Directive delay = lines.getOrDefault("delay_before_retry", checker);
            delay.differs(
                    "Weir repeats a failed check after the usual interval, so it detects a failed server later; shorten :interval-ms if that matters");
        }
        Directive origin = lines.getOrDefault("connect_timeout", checker);
        draft.addTiming(keys, origin, Math.round(interval * 1000), Math.round(timeout * 1000), 1, retries + 1);
    }
}
