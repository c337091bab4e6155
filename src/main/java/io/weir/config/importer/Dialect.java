// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The programs whose files can be imported. Each constant is named after the program and its systemd unit. */
public enum Dialect {
    KEEPALIVED(
            "(?:@\\S+\\s+)?(?:virtual_server|virtual_server_group|real_server|global_defs|vrrp_(?:instance|script|sync_group))\\b.*"),
    HAPROXY("(?:global|defaults|frontend|backend|listen)(?:\\s[^;{]*)?|(?:bind|default_backend|balance|mode)\\s[^;]*"),
    NGINX(
            "(?:.*[\\s;{}])?(?:stream|http|events|server|upstream\\s+\\S+)\\s*\\{.*|(?:proxy_pass|worker_processes|include|listen)\\s.*;.*");

    private static final int MAX_LINE = 200;

    private final Pattern typical;

    Dialect(String typical) {
        this.typical = Pattern.compile(typical);
    }

    public String program() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Detects which program a file is for, by counting the lines that are typical of each program. */
    static Optional<Dialect> of(List<String> text) {
        List<String> lines = text.stream()
                .map(line -> line.substring(0, Math.min(MAX_LINE, (line + "#").indexOf('#')))
                        .strip())
                .filter(line -> !line.isEmpty())
                .limit(2000)
                .toList();
        Map<Dialect, Long> counts = new EnumMap<>(Dialect.class);
        Stream.of(values())
                .forEach(dialect -> counts.put(
                        dialect,
                        lines.stream()
                                .filter(dialect.typical.asMatchPredicate())
                                .count()));
        return counts.entrySet().stream()
                .filter(count -> count.getValue() > 0)
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .or(() -> Optional.of(KEEPALIVED)
                        .filter(_ -> lines.stream().anyMatch(line -> line.startsWith("include"))));
    }
}
